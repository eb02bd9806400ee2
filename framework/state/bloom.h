/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Bloom filter: tells that a key is certainly not in a set, from two bytes for each key of the set.
 * All bits of a key lie in one word, so a test reads memory once. About one test in 200 answers
 * "perhaps" for a key that was never added.
 */
#ifndef LEAT_STATE_BLOOM_H
#define LEAT_STATE_BLOOM_H

#include "base/bytes.h"
#include "base/hash.h"

enum { BLOOM_KEYS_PER_WORD = 4, BLOOM_BITS_PER_KEY = 5, BLOOM_WORDS_LIMIT = 1 << 24 };

struct bloom {
    uint64_t *words; /* The filter's owner frees these words. */
    uint32_t word_count;
};

/** A key's hash, prepared once for any number of filters. */
struct bloom_key {
    uint32_t place;
    uint64_t bits;
};

static inline uint32_t bloom_word_count(uint64_t capacity)
{
    uint64_t count = capacity / BLOOM_KEYS_PER_WORD + 1;
    return count < BLOOM_WORDS_LIMIT ? (uint32_t)count : BLOOM_WORDS_LIMIT;
}

/** More keys than `capacity` may be added, which makes "perhaps" more frequent. */
static inline struct bloom bloom_create(uint64_t capacity)
{
    uint32_t count = bloom_word_count(capacity);
    return (struct bloom){memory_allocate(count * sizeof(uint64_t)), count};
}

static inline struct bloom_key bloom_key_of(struct bytes key)
{
    uint64_t hash = hash_table(key.data, key.size);
    struct bloom_key prepared = {.place = (uint32_t)(hash >> 32)};
    for (int i = 0; i < BLOOM_BITS_PER_KEY; i++, hash /= 64) {
        prepared.bits |= UINT64_C(1) << hash % 64;
    }
    return prepared;
}

static inline uint64_t *bloom_word(const struct bloom *bloom, struct bloom_key key)
{
    return &bloom->words[(uint64_t)key.place * bloom->word_count >> 32];
}

static inline void bloom_add(const struct bloom *bloom, struct bloom_key key)
{
    *bloom_word(bloom, key) |= key.bits;
}

static inline bool bloom_may_have(const struct bloom *bloom, struct bloom_key key)
{
    return (*bloom_word(bloom, key) & key.bits) == key.bits;
}

#endif
