/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Used: records that a consumer has released, but not freed yet. librdkafka's thread allocates
 * each record while it parses a fetch response. Freeing one meanwhile takes the same lock of
 * glibc's malloc, and the two threads would wake each other through the kernel for most records.
 */
#ifndef LEAT_BROKER_KAFKA_USED_H
#define LEAT_BROKER_KAFKA_USED_H

#include "base/bytes.h"
#include "broker/broker.h"

/** All zero is empty. */
struct kafka_used {
    struct buffer records; /* pointers */
    int64_t size;          /* of their memory */
};

/** Takes the record's handle. It frees all records unless they have less than `limit` bytes. */
void kafka_used_add(struct kafka_used *used, const struct broker_record *record, int64_t limit);
/** Frees the records. A handle cannot be destroyed while one of its records lives. */
void kafka_used_free(struct kafka_used *used);
void kafka_used_finish(struct kafka_used *used);

#endif
