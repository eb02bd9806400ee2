/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Samples keys, to detect input that is not partitioned by the key of a node's state: two tasks
 * then use the same key, and each has only some of its state. A task *uses* a key when an operator
 * accesses the key's state, adds or removes its row in a lookup table, or finds no such row.
 *
 * A sample has the keys with the smallest hashes that one task has used in one node. Every task
 * chooses by the same hash, so a key that two tasks share is in both samples or in neither, unless
 * one task has seen far more keys. engine/keys/key_guard.h compares the samples.
 *
 * A sample holds every key whose hash is at most its limit. When it is full, the limit falls by a
 * quarter. So it has the 1,024 smallest hashes and some more, and nothing needs to be sorted.
 *
 * One thread, the owner, changes a sample. Other threads read it between lock and unlock.
 */
#ifndef LEAT_TASK_WARNINGS_KEY_SAMPLE_H
#define LEAT_TASK_WARNINGS_KEY_SAMPLE_H

#include "base/bytes.h"
#include "leat/operator.h"
#include "record/partitioner.h"

enum { KEY_SAMPLE_CAPACITY = 1536, KEY_SAMPLE_PREFIX = 40, KEY_SAMPLE_SIDES = 8 };

/** Samples are saved in this layout, which has no padding. */
struct sampled_key {
    uint64_t hash;
    int64_t first_ms, last_ms; /* The times of the first and last use; see key_sample_reset. */
    /* After key_sample_place, `first_ms` is the partition of the source instead. */
    uint32_t size;    /* This is the size of the whole key, which may exceed `prefix`. */
    uint8_t use;      /* This is the leat_key_use of the latest use. */
    uint8_t sides;    /* Bit I is set if input I used the key. Later inputs share the last bit. */
    uint16_t follows; /* If the key is longer than `prefix`, bit P is set if partitioner P maps
                         the whole key to the sample's partition. */
    uint8_t prefix[KEY_SAMPLE_PREFIX];
};

/** Returns whether the key has not been used since key_sample_make_old. Two old uses do not make a
 *  key shared. */
static inline bool sampled_key_is_old(const struct sampled_key *key)
{
    return key->sides == 0;
}

struct key_sample;

/** Creates an empty sample for the task that reads `partition`, one of `partition_count`. */
struct key_sample *key_sample_create(int32_t partition, int32_t partition_count);
/** Frees the object. NULL is allowed. */
void key_sample_destroy(struct key_sample *sample);

/* ---- The owner ---- */

/** Forgets all keys. If `timed` is set, the sample keeps the times of each key's uses from now
 *  on. */
void key_sample_reset(struct key_sample *sample, bool timed);
/** Records a use of `key` if its hash is within the limit. `input` is the index of the node's input
 *  that delivered the record. A null or empty key is ignored. */
void key_sample_add(struct key_sample *sample, leat_bytes key, leat_key_use use, uint32_t input,
                    int64_t time_ms);
/** For a sample of a table's rows: notes that a row of `key` has come from this partition of the
 *  source, and returns the one that its first row came from. A key that is not sampled gives
 *  `partition`. */
int32_t key_sample_place(struct key_sample *sample, leat_bytes key, int32_t partition);
/** Returns the largest hash that is sampled. */
uint64_t key_sample_limit(const struct key_sample *sample);
/** Appends the limit and the keys to `out`, in the byte order of this machine. */
void key_sample_encode(const struct key_sample *sample, struct buffer *out);
/** Fills an empty sample from the output of key_sample_encode. Keys whose last lookup found nothing
 *  are kept only if `with_misses` is set. Returns false, and leaves the sample empty, if `encoded`
 *  is malformed. */
bool key_sample_decode(struct key_sample *sample, struct bytes encoded, bool with_misses);
/** Marks each key as old, until its next use. */
void key_sample_make_old(struct key_sample *sample);

/* ---- Any thread ---- */

/** Returns whether a sample with this limit takes the key. */
bool key_sample_is_within(leat_bytes key, uint64_t limit);
/** Returns a number that grows with every change. */
uint64_t key_sample_version(const struct key_sample *sample);
/** Locks the sample and returns its keys. They stay as they are until key_sample_unlock. */
const struct sampled_key *key_sample_lock(struct key_sample *sample, size_t *count);
void key_sample_unlock(struct key_sample *sample);
/** Returns whether the partitioner would have written this key of the sample to the sample's
 *  partition. */
bool key_sample_follows(const struct key_sample *sample, const struct sampled_key *key,
                        enum leat_partitioner partitioner);

#endif
