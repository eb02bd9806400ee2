/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sliding windows. A key is a group (groups.h) whose rows are its records of the last `size`. They
 * come in order of time, since a sorter precedes the node. So they form a queue, and a record
 * takes the oldest ones out before it joins. A row is stored as its totals and its timestamp.
 *
 * A *short* window has its rows in the group's own value (short_rows.h), so a record makes one read
 * and one write. A *long* one has each row under the key and its number, and has counted values
 * (entries.h), so a record costs the same however many rows there are. A window becomes long when
 * its rows no longer fit, and short again when they take a third of that room.
 *
 * One timer for each key removes all that is left when the key has been idle for `size`.
 */
#ifndef LEAT_AGGREGATE_SLIDING_H
#define LEAT_AGGREGATE_SLIDING_H

#include "aggregate/groups.h"

leat_status sliding_process(const struct windows *windows, leat_context *ctx,
                            struct arrivals *arrivals);
leat_status sliding_timer(const struct windows *windows, leat_context *ctx,
                          const leat_timer *timer);
/** Makes a group that was loaded ready for group_result, which then gives that of its last record.
 *  Sets `*open` to whether the next record may still have that one in its window. */
leat_status sliding_prepare_read(struct group *group, bool *open);

#endif
