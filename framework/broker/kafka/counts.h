/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka counts: asks for the partition counts of topics beside a commit. rd_kafka_metadata waits
 * for its answer, so a thread calls it.
 */
#ifndef LEAT_BROKER_KAFKA_COUNTS_H
#define LEAT_BROKER_KAFKA_COUNTS_H

#include "broker/kafka/handle.h"

/** A producer uses these too. `destroy` takes NULL, and waits for a request that is under way. */
extern const struct broker_counter_ops kafka_counter_ops;

#endif
