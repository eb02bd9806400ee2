/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Used: the records of a handle that their reader is done with. Each node of the cluster has a
 * thread that fetches from it. That thread frees its records, just before it allocates the next
 * ones. If another thread did, the two would wait for one lock of the allocator, record by record:
 * docs/architecture.md.
 *
 * Invariants
 *  - The records from a node never take more memory than they did right after its last answer.
 *  - The records from a node that answers no more are freed by the others, after a while.
 */
#ifndef LEAT_BROKER_KAFKA_USED_H
#define LEAT_BROKER_KAFKA_USED_H

#include "base/bytes.h"

#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>

enum { KAFKA_USED_LISTS = 16 }; /* in a larger cluster some nodes share one */

struct kafka_used {
    pthread_mutex_t lock;
    struct buffer lists[KAFKA_USED_LISTS]; /* rd_kafka_message_t *, one after the other */
    atomic_uint answers;
};

void kafka_used_init(struct kafka_used *used);
/** It must be empty, and no other thread may know it any more. */
void kafka_used_finish(struct kafka_used *used);
/** Takes the record. Any thread. */
void kafka_used_add(struct kafka_used *used, rd_kafka_message_t *record);
/** Frees the records from this node. For its thread, when a fetch is answered. */
void kafka_used_answered(struct kafka_used *used, int32_t node);
/** Frees all records. Any thread. */
void kafka_used_free(struct kafka_used *used);

#endif
