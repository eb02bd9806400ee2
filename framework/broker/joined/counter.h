/* SPDX-License-Identifier: Apache-2.0 */
/* Joined counter: producer_ask_counts and producer_counts for topics on several clusters. */
#ifndef LEAT_BROKER_JOINED_COUNTER_H
#define LEAT_BROKER_JOINED_COUNTER_H

#include "broker/joined/clusters.h"

struct joined_counter *joined_counter_create(const struct joined *joined);
void joined_counter_destroy(struct joined_counter *counter);
void joined_counter_ask(struct joined_counter *counter, const char *const *topics, size_t count);
enum status joined_counter_take(struct joined_counter *counter, int32_t *counts, int64_t timeout_ms,
                                struct error *error);

#endif
