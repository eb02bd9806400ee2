/* SPDX-License-Identifier: Apache-2.0 */
/* The implementations of the aggregate functions. A new one has a row in functions.c, a file beside
 * that, and its names and types in sql_base/aggregate_table.c. */
#ifndef LEAT_AGGREGATE_FUNCTIONS_H
#define LEAT_AGGREGATE_FUNCTIONS_H

#include "aggregate/column.h"

/** NULL if there is no function of that name, in any case of letters. */
const struct function *functions_find(const char *name);

/** What a name adds to its function. */
enum {
    SPELLING_KEEPS_NULL = 1, /* The list has an item for a record without the argument too. */
    SPELLING_JOINS = 2       /* The list is written as one text, with a separator. */
};

/** What the name in a call stands for. */
struct spelling {
    const struct function *function; /* It is NULL for an unknown name. */
    unsigned options;
    bool is_alias;
};

struct spelling functions_read_name(const char *name);
/** The function with "DISTINCT" or "ORDER BY" in its call, or NULL if it does not take that. */
const struct function *functions_with(const struct function *function, const char *keyword);
/** The function of a bare field in a table: it gives the value of the last row that came. */
extern const struct function functions_field_of_row;

#endif
