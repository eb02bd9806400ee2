/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the position of a name among the fields or columns of a wide row, without a search through
 * all of them. The caller keeps the names and compares them, so it decides whether case counts.
 */
#ifndef LEAT_RECORD_NAME_INDEX_H
#define LEAT_RECORD_NAME_INDEX_H

#include "leat/operator.h"

#include <string.h>

/** Names that differ only in the case of ASCII letters have the same hash. It is never stored. */
static inline uint32_t leat_name_hash(leat_bytes name)
{
    const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15), case_bits = UINT64_C(0x2020202020202020);
    const unsigned char *at = name.data;
    uint64_t hash = name.size, chunk = 0;
    for (size_t i = 0; i + 8 < name.size; i += 8) {
        memcpy(&chunk, at + i, 8);
        hash = (hash ^ hash >> 32 ^ (chunk | case_bits)) * odd;
    }
    if (name.size >= 8) {
        memcpy(&chunk, at + name.size - 8, 8);
    }
    for (size_t i = 0; name.size < 8 && i < name.size; i++) {
        chunk = chunk << 8 | at[i];
    }
    hash = (hash ^ hash >> 32 ^ (chunk | case_bits)) * odd;
    return (uint32_t)((hash ^ hash >> 32) * odd >> 32);
}

/** A hash table in the caller's memory. Each slot has a position plus 1, or 0 if it is free. */
struct leat_name_index {
    uint32_t *slots;
    uint32_t mask;
};

/** Returns how many slots an index of so many names needs. They must begin as 0. */
static inline size_t leat_name_index_slots(size_t count)
{
    size_t slots = 4;
    while (slots < 2 * count) {
        slots *= 2;
    }
    return slots;
}

static inline struct leat_name_index leat_name_index_of(uint32_t *slots, size_t count)
{
    return (struct leat_name_index){slots, (uint32_t)leat_name_index_slots(count) - 1};
}

static inline void leat_name_index_add(struct leat_name_index index, leat_bytes name,
                                       size_t position)
{
    uint32_t slot = leat_name_hash(name);
    while (index.slots[slot & index.mask] != 0) {
        slot++;
    }
    index.slots[slot & index.mask] = (uint32_t)position + 1;
}

/** Gives the next position that may have the name, and returns false after the last. `*search`
 *  begins as the name's hash. Equal names come in the order in which they were added. */
static inline bool leat_name_index_next(struct leat_name_index index, uint32_t *search,
                                        size_t *position)
{
    uint32_t slot = index.slots[(*search)++ & index.mask];
    *position = (size_t)slot - 1;
    return slot != 0;
}

#endif
