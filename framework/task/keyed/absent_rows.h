/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets a step through a broadcast table pass over the rows that are *absent* at its time, because
 * they are deleted by then or not yet written. This is only a cache of the store.
 *
 * It has the names of all rows, each with a span of time in which the row is known to be absent.
 */
#ifndef LEAT_TASK_KEYED_ABSENT_ROWS_H
#define LEAT_TASK_KEYED_ABSENT_ROWS_H

#include "leat/operator.h"

/** Both times belong to the span. It is empty if `first_ms` is the later one. */
struct absence {
    int64_t first_ms, last_ms;
};

#define NO_ABSENCE ((struct absence){INT64_MAX, INT64_MIN})

/** All zero is an empty set. */
struct absent_rows {
    struct absent_row *root;
    size_t size; /* This counts the bytes of all rows. */
};

void absent_rows_clear(struct absent_rows *rows);
/** Adds the name if it is new, and gives it the span. */
void absent_rows_set(struct absent_rows *rows, leat_bytes name, struct absence absence);
void absent_rows_remove(struct absent_rows *rows, leat_bytes name);
/** Returns the first name after `after` whose span does not have the time, or null. A null `after`
 *  is before all names. The result lasts until that name is removed. */
leat_bytes absent_rows_next(const struct absent_rows *rows, leat_bytes after, int64_t time_ms);

#endif
