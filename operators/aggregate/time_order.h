/* SPDX-License-Identifier: Apache-2.0 */
/* How `aggregate`, `over` and `top_n` order the texts of times. */
#ifndef LEAT_AGGREGATE_TIME_ORDER_H
#define LEAT_AGGREGATE_TIME_ORDER_H

#include "leat/json.h"

/** Each sorted expression has one. If it is all zero, a text without an offset is in UTC. */
struct time_order {
    const leat_zone *zone; /* This is the zone of a text without an offset, or NULL. */
    bool is_foreign;       /* A source names another zone than the job, so that zone is unknown. */
    bool had_local, had_instant;
};

/** In init. If the node stores the orders, its state depends on the job's zone. */
struct time_order time_order_open(leat_context *ctx, bool is_stored);
/** Returns whether the text is a time, and sets its instant. */
bool time_order_read(const struct time_order *order, leat_bytes text, int64_t *us);
/** Fails the record if times of an unknown zone meet instants. `json` is any value. */
leat_status time_order_check(struct time_order *order, leat_context *ctx, leat_bytes json);

#endif
