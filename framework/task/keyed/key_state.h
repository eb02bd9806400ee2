/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Loads and stores what a keyed operator (leat/keyed.h) keeps for one key. It is private to keyed/.
 *
 *   head        a key's one entry in the store "keyed_state": its struct, its first timers and the
 *               sizes of its collections
 *   collection  a map, a list, or the map of the timers that the head has no room for
 *   item        an entry of a collection, in the store "keyed_items"
 *   generation  a number in the keys of all items of a key. Raising it clears the collections.
 *   garbage     items of an earlier generation, or before the first item of a list
 *
 * Invariants
 *  - A key has a head exactly if its struct is not zero, or it has a timer, an item or garbage.
 *  - Memory holds one key, and only during a work item. So nothing is lost by an undo.
 *
 * docs/internals/stored-formats.md has the bytes.
 */
#ifndef LEAT_TASK_KEYED_KEY_STATE_H
#define LEAT_TASK_KEYED_KEY_STATE_H

#include "task/task.h"

/** These index the stores that plugin/descriptor.c gives a keyed operator. */
enum { HEAD_STORE, ITEM_STORE };

/** The numbers of the collections. They are stored. */
enum { COLLECTIONS_OF_KIND = 16, FIRST_MAP = 0, FIRST_LIST = 16, TIMER_MAP = 32, COLLECTIONS = 33 };

enum { HEAD_TIMERS = 8, KEY_TIMER_SIZE = 21 };

struct key_timer {
    uint32_t id;
    int64_t time_ms;
    int64_t interval_ms; /* This is 0 unless the timer is periodic. */
    bool by_record;      /* A record has set it for this time, and not a timer. */
};

struct collection {
    int64_t first; /* This is the stored index of the oldest item of a list. */
    int64_t count;
};

struct key_state {
    struct instance *instance;
    leat_bytes key; /* It is null while no key is loaded. */
    uint8_t *state; /* This is the operator's struct, with room for the rest of the head. */
    size_t state_size;

    /* timers.c writes these. */
    struct key_timer timers[HEAD_TIMERS];
    uint32_t timer_count;

    /* items.c writes these. */
    uint64_t used; /* One bit is set for each collection whose numbers may not be 0. */
    struct collection collections[COLLECTIONS];
    uint64_t generation;
    bool has_garbage;
    struct buffer item_keys[2]; /* These hold store keys, of which a range needs two. */

    /* The rest is private to key_state.c. */
    uint8_t *head_key, *stored;
    size_t stored_size; /* This is 0 if the key has no head. */
    uint64_t load_count;
};

void key_state_init(struct key_state *key, struct instance *instance);
void key_state_finish(struct key_state *key);
/** Loads a key, which must outlive the callback. Returns false if the work item has failed. */
bool key_state_load(struct key_state *key, leat_bytes name);
/** Stores the head if it has changed, or removes it. */
void key_state_save(struct key_state *key);
/** Finds the first key with a head from `from` on and below `to`. Null bounds are open. With
 *  `after` set it skips `from` itself. The result is null at the end, and is lent to the
 *  callback. */
leat_bytes key_state_find(struct key_state *key, leat_bytes from, bool after, leat_bytes to);

void key_timer_encode(const struct key_timer *timer, uint8_t bytes[KEY_TIMER_SIZE]);
struct key_timer key_timer_decode(const uint8_t bytes[KEY_TIMER_SIZE]);

/** Returns the index in task->tables of HEAD_STORE or ITEM_STORE. */
static inline uint32_t key_table(const struct key_state *key, uint32_t store)
{
    return key->instance->stores[store].table;
}
/** Returns whether the running work item has failed. */
bool key_has_failed(const struct key_state *key);
/** Fails the running work item with STATUS_BAD_RECORD or STATUS_FATAL. */
#define KEY_FAIL(key, status, ...)                                                                 \
    ((void)task_fail((key)->instance->task, (key)->instance->node, status, ERROR_OPERATOR,         \
                     __VA_ARGS__))

/** Finds the first entry of a store in [from, to), or with STORE_REVERSE the last. Its key and its
 *  value are lent to the callback, less the first `skipped` bytes of the key. `value` may be NULL.
 *  Returns false if there is none, or if the store has failed. */
bool key_seek(struct key_state *key, uint32_t store, struct bytes from, struct bytes to,
              uint32_t flags, size_t skipped, leat_bytes *name, leat_bytes *value);

/** Returns the record's key within the store key of a head, or null if that is damaged. */
leat_bytes key_state_record_key(leat_bytes stored);

#endif
