/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka counts: asks for the partition counts of topics beside a commit. rd_kafka_metadata waits
 * for its answer, so a thread calls it.
 */
#ifndef LEAT_BROKER_KAFKA_COUNTS_H
#define LEAT_BROKER_KAFKA_COUNTS_H

#include "broker/kafka/handle.h"

struct kafka_counts *kafka_counts_create(struct broker_kafka *broker);
/** Takes NULL. Waits for a request that is under way. */
void kafka_counts_destroy(struct kafka_counts *counts);
/** These are producer_ask_counts and producer_counts. */
void kafka_counts_ask(struct kafka_counts *counts, const char *const *topics, size_t count);
enum status kafka_counts_take(struct kafka_counts *counts, int32_t *answer, int64_t timeout_ms,
                              struct error *error);

/** The same functions, for a cluster that has no producer. */
extern const struct broker_counter_ops kafka_counter_ops;

#endif
