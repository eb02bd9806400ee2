/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Leaders: the n largest numbers that a task has sent to the repartition, for each key and pane,
 * and for each column top(x, n), row_number(x, n) or rank(x, n).
 *
 * A record is *beaten* in such a column if its x is smaller than all n leaders. It is then in no
 * result, so its item goes without x and y, like that of a record whose x is null. A tie is never
 * beaten. The item keeps its timestamp, so the other columns and the count of late records do not
 * change. If the leaders turn out to be late, so is the item, since it arrives after them.
 *
 * This is a cache of fixed size. Whatever it forgets only makes the items larger.
 */
#ifndef LEAT_AGGREGATE_LEADERS_H
#define LEAT_AGGREGATE_LEADERS_H

#include "totals.h"

struct leaders;

/** Returns NULL if no column has leaders, or if memory is short. Release the result with free. */
struct leaders *leaders_create(const struct columns *columns);
/** Forgets all leaders. */
void leaders_clear(struct leaders *leaders);
/** Empties each total in which the record is beaten, and makes it a leader where it is among the n
 *  largest. Unless it is then sent, the caller must call leaders_clear. */
void leaders_enter(struct leaders *leaders, leat_bytes key, int64_t pane, struct total *totals);

#endif
