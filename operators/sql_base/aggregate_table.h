/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The names, arguments and result types of the functions that combine records. The operator
 * `aggregate` and the compiler of jobs in SQL both know a name only through this table.
 */
#ifndef LEAT_SQL_AGGREGATE_TABLE_H
#define LEAT_SQL_AGGREGATE_TABLE_H

enum aggregate_result {
    AGGREGATE_GIVES_INTEGER,
    AGGREGATE_GIVES_DECIMAL,
    AGGREGATE_GIVES_BOOLEAN,
    AGGREGATE_GIVES_SUM,      /* It gives a number of its argument's kind. */
    AGGREGATE_GIVES_ARGUMENT, /* It gives one value of its first argument. */
    AGGREGATE_GIVES_LIST,     /* It lists values of its third argument, or else of its first. */
    AGGREGATE_GIVES_TEXT,     /* It joins such a list with a separator. */
    AGGREGATE_GIVES_ROWS      /* It gives one result for each rank, as ROW_NUMBER does in SQL. */
};

enum aggregate_trait {
    AGGREGATE_KEEPS_NULL = 1,   /* Its list has an item for a record without the argument too. */
    AGGREGATE_NEEDS_STREAM = 2, /* The row of a table cannot be taken out of it again. */
    AGGREGATE_NEEDS_WINDOW = 4
};

/**
 * `arguments` has a letter for each argument, of which the last `optional_count` may be left out.
 *
 *   x  any value                    f  a constant from 0 to 1
 *   n  a number                     c  a constant count
 *   b  a boolean                    s  a constant text
 *   t  a text                       o  a value of a type that has an order
 *   p  a text or a number
 */
struct aggregate_function {
    const char *names;          /* They are separated by blanks. */
    const char *implementation; /* This is its row in aggregate/functions/functions.c. */
    const char *arguments;
    enum aggregate_result result;
    unsigned traits;
    int optional_count;
};

/** Returns NULL for an unknown name. The case of letters does not count. */
const struct aggregate_function *aggregate_table_find(const char *name);
/** Returns the implementation for a call with "DISTINCT" or "ORDER BY", or NULL if the given one
 *  does not take that keyword. */
const char *aggregate_table_variant(const char *implementation, const char *keyword);

#endif
