/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Partitioners: which partition of a topic a key belongs to. Kafka leaves that to the writer, and
 * its clients disagree, so topics are only co-partitioned if their writers use the same one.
 */
#ifndef LEAT_RECORD_PARTITIONER_H
#define LEAT_RECORD_PARTITIONER_H

#include "leat/operator.h"

enum leat_partitioner {
    LEAT_PARTITIONER_MURMUR2, /* Java's default, and librdkafka's `murmur2` */
    LEAT_PARTITIONER_CRC32,   /* librdkafka's `consistent`, the hash of its default */
    LEAT_PARTITIONER_FNV1A    /* Sarama's default, and librdkafka's `fnv1a` */
};

/** The names in topology files and options, by value; NULL follows the last. */
extern const char *const leat_partitioner_names[];

/** The partition of `key` among `count` > 0. An empty key is hashed like any other, so it stays in
 * one partition. A null key counts as empty; callers that spread null keys do not call this. */
int32_t leat_key_partition(enum leat_partitioner partitioner, leat_bytes key, int32_t count);

/** MurmurHash2 with the seed of Kafka's Java client. */
uint32_t leat_murmur2(const void *data, size_t size);

#endif
