/* SPDX-License-Identifier: Apache-2.0 */
/* Columns: what the parameter `columns` asks for: "sum(amount) AS total". */
#ifndef LEAT_AGGREGATE_COLUMNS_H
#define LEAT_AGGREGATE_COLUMNS_H

#include "../base/fields.h"
#include "numbers.h"

enum column_function {
    COLUMN_COUNT,
    COLUMN_SUM,
    COLUMN_MIN,
    COLUMN_MAX,
    COLUMN_AVG,
    COLUMN_FIRST,
    COLUMN_LAST,
    COLUMN_LIST
};

struct column {
    char *text; /* owns field and name */
    enum column_function function;
    const char *field, *name; /* The field is the argument as it is written. */
    bool by_record;           /* count(), count(*), count(1) and sum(1) read no field. */
    struct numbers numbers;
    struct field_watch watch;
    size_t list_limit;
    bool warned_of_cut;
};

struct columns {
    struct column *column;
    leat_json_field *fields; /* to look for in a value: one a column */
    size_t count;
    bool by_record, by_field, by_time; /* whether any counts records, reads a field, or time */
};

/** Reads the parameter; `instead` when it is empty. After a failure there is nothing to close. */
leat_status columns_open(leat_context *ctx, const char *instead, struct columns *columns);
void columns_close(struct columns *columns);

/** The name of a function, as it is written. */
const char *column_function_name(enum column_function function);

#endif
