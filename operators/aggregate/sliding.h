/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sliding windows. A key is a group (groups.h) whose rows are its records of the last `size`. They
 * come in order of time, since a sorter precedes the node. So they form a queue: each is stored
 * under K and its number, and a record takes the oldest ones out before it joins.
 *
 * One timer for each key removes all that is left when the key has been quiet for `size`.
 */
#ifndef LEAT_AGGREGATE_SLIDING_H
#define LEAT_AGGREGATE_SLIDING_H

#include "windows.h"

leat_status sliding_process(const struct windows *windows, leat_context *ctx,
                            struct arrivals *arrivals);
leat_status sliding_timer(const struct windows *windows, leat_context *ctx,
                          const leat_timer *timer);

#endif
