/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/queue.h"

#include "base/bytes.h"

#include <stdlib.h>

struct kafka_queue *kafka_queue_create(rd_kafka_t *rk)
{
    ensure(rk != NULL);
    struct kafka_queue *queue = memory_allocate(sizeof *queue);
    queue->fetched = rd_kafka_queue_new(rk);
    return queue;
}

void kafka_queue_destroy(struct kafka_queue *queue)
{
    if (queue == NULL) {
        return;
    }
    while (queue->next < queue->count) {
        rd_kafka_message_destroy(queue->taken[queue->next++]);
    }
    rd_kafka_queue_destroy(queue->fetched);
    free(queue);
}

rd_kafka_message_t *kafka_queue_next(struct kafka_queue *queue, int64_t timeout_ms)
{
    ensure(timeout_ms >= 0);
    if (queue->next >= queue->count) { /* with a time-out it would wait until it has so many */
        queue->next = 0;
        queue->count =
            rd_kafka_consume_batch_queue(queue->fetched, 0, queue->taken, KAFKA_QUEUE_TAKEN);
    }
    return queue->next < queue->count
               ? queue->taken[queue->next++]
               : rd_kafka_consume_queue(queue->fetched, kafka_timeout(timeout_ms));
}
