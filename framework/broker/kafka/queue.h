/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queue: what librdkafka has fetched of one changelog. Its records are taken out many at a time.
 * One by one, the reader and the thread that fetches would wait for each other's locks.
 */
#ifndef LEAT_BROKER_KAFKA_QUEUE_H
#define LEAT_BROKER_KAFKA_QUEUE_H

#include "broker/kafka/handle.h"

enum { KAFKA_QUEUE_TAKEN = 256 };

struct kafka_queue {
    rd_kafka_queue_t *fetched;
    rd_kafka_message_t *taken[KAFKA_QUEUE_TAKEN];
    ssize_t next, count; /* of `taken` */
};

struct kafka_queue *kafka_queue_create(rd_kafka_t *rk);
void kafka_queue_destroy(struct kafka_queue *queue);
/** The next record, end or error, which the caller destroys; NULL if none came in time. */
rd_kafka_message_t *kafka_queue_next(struct kafka_queue *queue, int64_t timeout_ms);

#endif
