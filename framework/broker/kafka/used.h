/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Used: the records of a handle that their reader is done with. They are freed by a thread that
 * fetches, just before it allocates the next ones. If the reader freed them, the two threads would
 * wait for one lock of the allocator, record by record: docs/decisions/0026.
 *
 * Invariant: the list is emptied before the records of a fetch are allocated. So the records of a
 * handle never take more memory than they did right after its last fetch.
 */
#ifndef LEAT_BROKER_KAFKA_USED_H
#define LEAT_BROKER_KAFKA_USED_H

#include "base/bytes.h"

#include <librdkafka/rdkafka.h>
#include <pthread.h>

struct kafka_used {
    pthread_mutex_t lock;
    struct buffer records; /* rd_kafka_message_t *, one after the other */
};

void kafka_used_init(struct kafka_used *used);
/** It must be empty, and no other thread may know it any more. */
void kafka_used_finish(struct kafka_used *used);
/** Takes the record. Any thread. */
void kafka_used_add(struct kafka_used *used, rd_kafka_message_t *record);
/** Frees all that were added. Any thread. */
void kafka_used_free(struct kafka_used *used);

#endif
