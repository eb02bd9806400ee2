/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Refill: makes librdkafka fetch again in time. Before version 2.2 a broker's thread that found the
 * queue of fetched records full looks at it again after a second, unless something else wakes it.
 * A drain then stands still, or needs a queue for a whole second. So whoever reads the queue wakes
 * the thread each time that it has taken half of what the queue can hold.
 */
#ifndef LEAT_BROKER_KAFKA_REFILL_H
#define LEAT_BROKER_KAFKA_REFILL_H

#include "broker/kafka/handle.h"

struct kafka_refill {
    int64_t taken; /* bytes, since the threads were last woken */
};

/** Call it for what leaves a queue of `queue_size` bytes. True: wake those who fill it. */
bool kafka_refill_due(struct kafka_refill *refill, const rd_kafka_message_t *record,
                      int64_t queue_size);
/** Wakes the threads of the partitions' leaders. Does not wait. */
void kafka_refill_wake(rd_kafka_t *rk, rd_kafka_topic_partition_list_t *partitions);

#endif
