/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka reader: reads partitions without a group, each into a queue of the caller's choice, through
 * a handle of its own. It serves plain readers, and changelogs that are restored: a group's own
 * consumer has one queue for all, which the records of the inputs share.
 *
 * One owner thread. Records must be destroyed before kafka_handle_close.
 */
#ifndef LEAT_BROKER_KAFKA_READER_H
#define LEAT_BROKER_KAFKA_READER_H

#include "broker/kafka/handle.h"

/** Starts reading at `offset`; what arrives goes to `queue`. */
enum status kafka_reader_start(rd_kafka_topic_t *topic, int32_t partition, int64_t offset,
                               rd_kafka_queue_t *queue, struct error *error);
/** Stops it; what was fetched is dropped, also from the queue. */
void kafka_reader_stop(rd_kafka_topic_t *topic, int32_t partition);

#endif
