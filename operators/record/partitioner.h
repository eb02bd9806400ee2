/* SPDX-License-Identifier: Apache-2.0 */
/* The hashes by which Kafka's clients choose the partition of a key. */
#ifndef LEAT_RECORD_PARTITIONER_H
#define LEAT_RECORD_PARTITIONER_H

#include <stddef.h>
#include <stdint.h>

/** murmur2 with the seed of Kafka's Java client. */
uint32_t leat_murmur2(const void *data, size_t size);

#endif
