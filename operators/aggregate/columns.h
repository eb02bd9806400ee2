/* SPDX-License-Identifier: Apache-2.0 */
/* Columns: what the parameter `columns` asks for: "sum(amount) AS total". */
#ifndef LEAT_AGGREGATE_COLUMNS_H
#define LEAT_AGGREGATE_COLUMNS_H

#include "arguments.h"
#include "numbers.h"

enum column_function {
    COLUMN_COUNT,
    COLUMN_SUM,
    COLUMN_MIN,
    COLUMN_MAX,
    COLUMN_AVG,
    COLUMN_FIRST,
    COLUMN_LAST,
    COLUMN_LIST,
    COLUMN_SET,
    COLUMN_MIN_TEXT,
    COLUMN_MAX_TEXT,
    COLUMN_TOP,
    COLUMN_EARLIEST,
    COLUMN_LATEST,
    COLUMN_STDDEV,
    COLUMN_DISTINCT
};

/** What the store keeps for a column, in this order. */
struct column_parts {
    bool number, count, time, text;
};

enum column_source {
    COLUMN_OF_ARGUMENT,
    COLUMN_OF_RECORD, /* count(), count(*), count(1) and sum(1) */
    COLUMN_OF_VALUE   /* the whole value, for `"function": "sum"` */
};

/** The text of an argument, or NULL, and its index in the arguments. */
struct column_argument {
    const char *text;
    size_t index;
};

struct column {
    char *text; /* It owns the name and the texts of the arguments. */
    enum column_function function;
    struct column_parts parts;
    enum column_source source;
    const char *name;
    size_t name_size;
    struct column_argument argument, filter;
    struct column_argument shown; /* y of top(x, n, y) */
    size_t limit;                 /* n of top, else `list_limit` */
    struct numbers numbers;
    bool released; /* A release accepted it, and read its argument as the name of a member. */
    bool warned_of_cut;
};

struct columns {
    struct column *column;
    size_t count;
    size_t shown; /* A table has one more column than it shows: the number of rows in the group. */
    struct arguments *arguments;
    bool by_record, by_time, distinct; /* Whether any counts records, needs time, or is DISTINCT. */
    bool table;
    bool as_text; /* The result is the number of the first column alone. */
};

/** Reads and checks the parameter. Close them also after a failure. */
leat_status columns_open(leat_context *ctx, struct columns *columns);
void columns_close(struct columns *columns);

/** The name of a function, as it is written. */
const char *column_function_name(enum column_function function);

#endif
