/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sliding windows. A key is a group (groups.h) whose rows are its records of the last `size`. They
 * come in order of time, since a sorter precedes the node. So they form a queue: each is stored
 * under the key and its number, and a record takes the oldest ones out before it joins.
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
