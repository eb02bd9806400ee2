/* SPDX-License-Identifier: Apache-2.0 */
#include "record/partitioner.h"

const char *const leat_partitioner_names[] = {"murmur2", "crc32", "fnv1a", NULL};

uint32_t leat_murmur2(const void *data, size_t size)
{
    const uint32_t m = 0x5bd1e995;
    const uint8_t *at = data;
    uint32_t h = 0x9747b28cu ^ (uint32_t)size;
    size_t left = size;
    for (; left >= 4; at += 4, left -= 4) {
        uint32_t k =
            (uint32_t)at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
        k *= m;
        k ^= k >> 24;
        k *= m;
        h = (h * m) ^ k;
    }
    if (left >= 3) {
        h ^= (uint32_t)at[2] << 16;
    }
    if (left >= 2) {
        h ^= (uint32_t)at[1] << 8;
    }
    if (left >= 1) {
        h = (h ^ at[0]) * m;
    }
    h ^= h >> 13;
    h *= m;
    return h ^ (h >> 15);
}

/* The CRC-32 of zlib, four bits at a time. Plugins link this library, so it cannot need zlib. */
static uint32_t crc32(const uint8_t *data, size_t size)
{
    static const uint32_t table[16] = {0x00000000, 0x1db71064, 0x3b6e20c8, 0x26d930ac,
                                       0x76dc4190, 0x6b6b51f4, 0x4db26158, 0x5005713c,
                                       0xedb88320, 0xf00f9344, 0xd6d6a3e8, 0xcb61b38c,
                                       0x9b64c2b0, 0x86d3d2d4, 0xa00ae278, 0xbdbdf21c};
    uint32_t crc = UINT32_MAX;
    for (size_t i = 0; i < size; i++) {
        crc ^= data[i];
        crc = (crc >> 4) ^ table[crc & 15];
        crc = (crc >> 4) ^ table[crc & 15];
    }
    return ~crc;
}

/* Sarama reads the hash as a signed number and drops the sign, and librdkafka follows it. */
static uint32_t fnv1a(const uint8_t *data, size_t size)
{
    uint32_t hash = 0x811c9dc5;
    for (size_t i = 0; i < size; i++) {
        hash = (hash ^ data[i]) * 0x01000193;
    }
    return hash > INT32_MAX ? ~hash + 1 : hash;
}

int32_t leat_key_partition(enum leat_partitioner partitioner, leat_bytes key, int32_t count)
{
    uint32_t hash;
    if (partitioner == LEAT_PARTITIONER_MURMUR2) {
        hash = leat_murmur2(key.data, key.size) & INT32_MAX;
    } else if (partitioner == LEAT_PARTITIONER_CRC32) {
        hash = crc32(key.data, key.size);
    } else {
        hash = fnv1a(key.data, key.size);
    }
    return (int32_t)(hash % (uint32_t)count);
}
