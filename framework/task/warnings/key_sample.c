/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Samples the keys that one task uses in one stateful node. If two tasks use the same key, the
 * input is not partitioned by that key and its state is split. engine/keys/key_guard.h compares the
 * samples to find that.
 *
 * A sample holds every key whose hash is at most a limit, so all tasks choose the same keys. The
 * limit falls whenever the sample is full. Only the task's thread, the *owner*, changes a sample.
 */
#include "task/warnings/key_sample.h"

#include "base/status.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { SLOT_COUNT = 4096 };

_Static_assert(sizeof(struct sampled_key) == 32 + KEY_SAMPLE_PREFIX, "the layout has no padding");

/* The owner reads without the lock, and takes it for every change. */
struct key_sample {
    uint64_t limit; /* the largest hash that is sampled */
    bool timed;
    struct sampled_key *keys;
    size_t count, capacity;
    int32_t partition, partition_count;
    atomic_ullong version;
    pthread_mutex_t lock;
    uint16_t slots[SLOT_COUNT]; /* Open addressing: 0 is free, else the index of a key plus 1. */
};

struct key_sample *key_sample_create(int32_t partition, int32_t partition_count)
{
    ensure(partition >= 0 && partition < partition_count);
    struct key_sample *sample = memory_allocate(sizeof *sample);
    sample->limit = UINT64_MAX;
    sample->partition = partition;
    sample->partition_count = partition_count;
    ensure(pthread_mutex_init(&sample->lock, NULL) == 0);
    return sample;
}

void key_sample_destroy(struct key_sample *sample)
{
    if (sample != NULL) {
        pthread_mutex_destroy(&sample->lock);
        free(sample->keys);
        free(sample);
    }
}

/* ---- The table ---- */

/* Mixes a word into a hash, using both halves of the product. With the lower half alone, a change
   in the word's last byte would reach only one byte, which the next word could cancel. */
static inline uint64_t mix(uint64_t hash, uint64_t word)
{
    unsigned __int128 product = (unsigned __int128)(hash ^ word) * 0x9fb21c651e98df25U;
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

/* Hashes a key that is not empty. This runs for every record of a stateful node, so for speed the
   last word overlaps the one before instead of being padded. Saved samples contain these hashes, so
   changing the function needs a new file format. */
static inline uint64_t hash_key(const uint8_t *key, size_t size)
{
    uint64_t hash = size * 0x9e3779b97f4a7c15U;
    uint64_t word;
    if (size >= 8) {
        for (size_t at = 0; at + 8 < size; at += 8) {
            memcpy(&word, key + at, 8);
            hash = mix(hash, word);
        }
        memcpy(&word, key + size - 8, 8);
    } else if (size >= 4) {
        uint32_t halves[2];
        memcpy(&halves[0], key, 4);
        memcpy(&halves[1], key + size - 4, 4);
        word = (uint64_t)halves[0] << 32 | halves[1];
    } else {
        word = (uint64_t)key[0] << 16 | (uint64_t)key[size / 2] << 8 | key[size - 1];
    }
    /* One round leaves the low bits, which choose the slot, alike for keys that end in a number. */
    return mix(mix(hash, word), 0);
}

/* Finds the slot of the key, or the free one that it would get. */
static inline uint16_t *find_slot(struct key_sample *sample, uint64_t hash)
{
    size_t at = hash % SLOT_COUNT;
    while (sample->slots[at] != 0 && sample->keys[sample->slots[at] - 1].hash != hash) {
        at = (at + 1) % SLOT_COUNT;
    }
    return &sample->slots[at];
}

static void begin_change(struct key_sample *sample)
{
    pthread_mutex_lock(&sample->lock);
}

static void end_change(struct key_sample *sample)
{
    atomic_fetch_add_explicit(&sample->version, 1, memory_order_relaxed);
    pthread_mutex_unlock(&sample->lock);
}

/* Lowers the limit by a quarter, and drops the keys whose hash exceeds it. */
static void lower_limit(struct key_sample *sample)
{
    size_t count = sample->count;
    sample->limit = sample->limit / 4 * 3;
    sample->count = 0;
    memset(sample->slots, 0, sizeof sample->slots);
    for (size_t i = 0; i < count; i++) {
        if (sample->keys[i].hash <= sample->limit) {
            sample->keys[sample->count++] = sample->keys[i];
            *find_slot(sample, sample->keys[i].hash) = (uint16_t)sample->count;
        }
    }
}

/* Adds a key at its free slot, and lowers the limit if the sample is then full. */
static void insert(struct key_sample *sample, uint16_t *slot, const struct sampled_key *key)
{
    ensure(*slot == 0 && sample->count < KEY_SAMPLE_CAPACITY);
    if (sample->count == sample->capacity) {
        sample->capacity = sample->capacity == 0 ? KEY_SAMPLE_CAPACITY / 64 : sample->capacity * 4;
        sample->keys = memory_resize(sample->keys, sample->capacity * sizeof *sample->keys);
    }
    sample->keys[sample->count++] = *key;
    *slot = (uint16_t)sample->count;
    while (sample->count == KEY_SAMPLE_CAPACITY) {
        lower_limit(sample);
    }
}

void key_sample_reset(struct key_sample *sample, bool timed)
{
    sample->timed = timed;
    if (sample->count == 0 && sample->limit == UINT64_MAX) {
        return;
    }
    begin_change(sample);
    sample->limit = UINT64_MAX;
    sample->count = 0;
    memset(sample->slots, 0, sizeof sample->slots);
    end_change(sample);
}

/* ---- Uses of keys ---- */

static bool maps_to_own_partition(const struct key_sample *sample, leat_bytes key, int partitioner)
{
    return leat_key_partition((enum leat_partitioner)partitioner, key, sample->partition_count) ==
           sample->partition;
}

bool key_sample_follows(const struct key_sample *sample, const struct sampled_key *key,
                        enum leat_partitioner partitioner)
{
    return key->size > KEY_SAMPLE_PREFIX
               ? (key->follows >> partitioner & 1) != 0
               : maps_to_own_partition(sample, (leat_bytes){key->prefix, key->size},
                                       (int)partitioner);
}

/* Adds a new key. Only a prefix of a long key is kept, so the partitioners are applied now. */
static void add_key(struct key_sample *sample, uint16_t *slot, leat_bytes key,
                    struct sampled_key *added)
{
    added->size = key.size < UINT32_MAX ? (uint32_t)key.size : UINT32_MAX;
    memcpy(added->prefix, key.data, key.size < KEY_SAMPLE_PREFIX ? key.size : KEY_SAMPLE_PREFIX);
    for (int p = 0; key.size > KEY_SAMPLE_PREFIX && leat_partitioner_names[p] != NULL; p++) {
        added->follows |= (uint16_t)((unsigned)maps_to_own_partition(sample, key, p) << p);
    }
    insert(sample, slot, added);
}

/* Returns the bit of a use in `sides`. A timer has no input, so a missed lookup always counts for
   the first input, and a row never does. */
static inline uint8_t side_of(leat_key_use use, uint32_t input)
{
    if (use != LEAT_KEY_STATE) {
        input = use == LEAT_KEY_MISSED ? 0 : input == 0 ? 1 : input;
    }
    return (uint8_t)(1U << (input < KEY_SAMPLE_SIDES ? input : KEY_SAMPLE_SIDES - 1));
}

/* Adds a sampled key, or updates its last use. It is not inlined, so that the common path saves no
   registers. */
__attribute__((noinline)) static void record_use(struct key_sample *sample, leat_bytes key,
                                                 leat_key_use use, uint32_t input, int64_t time_ms)
{
    if (use < LEAT_KEY_STATE || use > LEAT_KEY_MISSED) {
        return;
    }
    uint64_t hash = hash_key(key.data, key.size);
    uint16_t *slot = find_slot(sample, hash);
    uint8_t side = side_of(use, input);
    begin_change(sample);
    if (*slot == 0) {
        struct sampled_key added = {.hash = hash,
                                    .first_ms = time_ms,
                                    .last_ms = time_ms,
                                    .use = (uint8_t)use,
                                    .sides = side};
        add_key(sample, slot, key, &added);
    } else {
        struct sampled_key *known = &sample->keys[*slot - 1];
        known->last_ms = time_ms;
        known->use = (uint8_t)use;
        known->sides |= side;
    }
    end_change(sample);
}

void key_sample_add(struct key_sample *sample, leat_bytes key, leat_key_use use, uint32_t input,
                    int64_t time_ms)
{
    if (key.data == NULL || key.size == 0) {
        return;
    }
    uint64_t hash = hash_key(key.data, key.size);
    if (hash > sample->limit) {
        return;
    }
    uint16_t slot = *find_slot(sample, hash);
    if (slot == 0 || sample->keys[slot - 1].use != use || sample->timed ||
        (sample->keys[slot - 1].sides & side_of(use, input)) == 0) {
        record_use(sample, key, use, input, time_ms);
    }
}

uint64_t key_sample_limit(const struct key_sample *sample)
{
    return sample->limit;
}

bool key_sample_is_within(leat_bytes key, uint64_t limit)
{
    return key.size > 0 && hash_key(key.data, key.size) <= limit;
}

int32_t key_sample_place(struct key_sample *sample, leat_bytes key, int32_t partition)
{
    uint64_t hash = key.size == 0 ? 0 : hash_key(key.data, key.size);
    if (key.size == 0 || hash > sample->limit) {
        return partition;
    }
    uint16_t slot = *find_slot(sample, hash);
    if (slot == 0) {
        record_use(sample, key, LEAT_KEY_ROW, 0, partition);
        return partition;
    }
    const struct sampled_key *known = &sample->keys[slot - 1];
    bool is_same = known->size == key.size &&
                   memcmp(known->prefix, key.data,
                          key.size < KEY_SAMPLE_PREFIX ? key.size : KEY_SAMPLE_PREFIX) == 0;
    return is_same ? (int32_t)known->first_ms : partition;
}

/* ---- Saving ---- */

void key_sample_encode(const struct key_sample *sample, struct buffer *out)
{
    buffer_append(out, &sample->limit, sizeof sample->limit);
    if (sample->count > 0) {
        buffer_append(out, sample->keys, sample->count * sizeof *sample->keys);
    }
}

bool key_sample_decode(struct key_sample *sample, struct bytes encoded, bool with_misses)
{
    ensure(sample->count == 0);
    const uint8_t *at = encoded.data;
    struct sampled_key key;
    if (encoded.size % sizeof key != sizeof sample->limit ||
        encoded.size / sizeof key >= KEY_SAMPLE_CAPACITY) {
        return false;
    }
    begin_change(sample);
    memcpy(&sample->limit, at, sizeof sample->limit);
    for (size_t offset = sizeof sample->limit; offset < encoded.size; offset += sizeof key) {
        memcpy(&key, at + offset, sizeof key);
        uint16_t *slot = find_slot(sample, key.hash);
        if (*slot == 0 && (with_misses || key.use != LEAT_KEY_MISSED)) {
            insert(sample, slot, &key);
        }
    }
    end_change(sample);
    return true;
}

void key_sample_make_old(struct key_sample *sample)
{
    begin_change(sample);
    for (size_t i = 0; i < sample->count; i++) {
        sample->keys[i].sides = 0;
    }
    end_change(sample);
}

/* ---- Other threads ---- */

uint64_t key_sample_version(const struct key_sample *sample)
{
    return atomic_load_explicit(&sample->version, memory_order_relaxed);
}

const struct sampled_key *key_sample_lock(struct key_sample *sample, size_t *count)
{
    pthread_mutex_lock(&sample->lock);
    *count = sample->count;
    return sample->keys;
}

void key_sample_unlock(struct key_sample *sample)
{
    pthread_mutex_unlock(&sample->lock);
}
