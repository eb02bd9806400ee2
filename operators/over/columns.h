/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads one item of the parameter `columns`.
 *
 *   column = ("lag" "(" x ["," n ["," default]] ")" | function "(" x ")" "OVER" frame) "AS" name
 *   frame  = "(ROWS BETWEEN" (n | "UNBOUNDED") "PRECEDING AND" ("CURRENT ROW" | "1 PRECEDING") ")"
 *          | "(RANGE BETWEEN" (interval | "UNBOUNDED") "PRECEDING AND CURRENT ROW)"
 */
#ifndef LEAT_OVER_COLUMNS_H
#define LEAT_OVER_COLUMNS_H

#include "aggregate/exact.h"
#include "aggregate/time_order.h"
#include "base/outline.h"

enum { OVER_COLUMN_LIMIT = 100, OVER_ROW_LIMIT = 100000, OVER_UNBOUNDED = -1 };
/** A RANGE with an interval has this in place of n, so it has a slot for each of its rows. */
enum { OVER_BY_TIME = INT32_MAX };

/** The numbers are part of the signature of stored state. */
enum over_function { OVER_LAG, OVER_COUNT, OVER_SUM, OVER_AVG, OVER_MIN, OVER_MAX, OVER_STDDEV };

struct over_column {
    enum over_function function;
    char *argument;   /* It is NULL for count(*). */
    char *fallback;   /* This is the default of lag, or NULL. */
    int64_t rows;     /* This is n, OVER_UNBOUNDED or OVER_BY_TIME. */
    int64_t range_us; /* This is the interval of OVER_BY_TIME. */
    bool is_range;
    bool has_current; /* The frame ends with the current row. */
    char *name;
    char label[256]; /* Messages begin with it. */
    struct numbers numbers;

    /* over.c writes these. */
    struct time_order times;
    uint8_t place;
    size_t argument_index, fallback_index, name_index; /* These index the node's expressions. */

    /* frames.c writes this. */
};

static inline bool over_column_adds(const struct over_column *column)
{
    return column->function == OVER_SUM || column->function == OVER_AVG ||
           column->function == OVER_STDDEV;
}

/** In init. `*column` is zero at first, and must be finished also after an error. */
leat_status over_column_read(leat_context *ctx, const char *text, struct over_column *column);
void over_column_finish(struct over_column *column);
/** Adds to a hash all that the column's stored state depends on. */
uint32_t over_column_hash(uint32_t hash, const struct over_column *column, struct outline *outline);

#endif
