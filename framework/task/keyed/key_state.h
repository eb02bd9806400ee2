/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Loads and stores what a keyed operator (leat/keyed.h) keeps for one key. It is private to keyed/.
 *
 *   head        a key's one entry in the store "keyed_state": its struct, its first timers and the
 *               sizes of its collections
 *   collection  a map, a list, or one of Leat's maps for timers and for expiring entries
 *   item        an entry of a collection, in the store "keyed_items"
 *   generation  a number in the keys of all items of a key. Raising it clears the collections.
 *   garbage     items of an earlier generation, or before the first item of a list
 *
 * Invariants
 *  - A key has a head exactly if its struct is not zero, or it has a timer, an expiry, an item or
 *    garbage.
 *  - Memory holds one key, and only during a work item. So nothing is lost by an undo.
 *
 * docs/internals/stored-formats.md has the bytes.
 */
#ifndef LEAT_TASK_KEYED_KEY_STATE_H
#define LEAT_TASK_KEYED_KEY_STATE_H

#include "task/keyed/absent_rows.h"
#include "task/keyed/layouts.h"

/** The numbers of the collections. They are stored. */
enum {
    COLLECTIONS_OF_KIND = 16,
    FIRST_MAP = 0,
    FIRST_LIST = 16,
    TIMER_MAP = 32,
    EXPIRY_BY_NAME = 33,
    EXPIRY_BY_TIME = 34,
    LOCAL_PERIODS = 35,
    COLLECTIONS = 36
};

enum { HEAD_TIMERS = 8, KEY_TIMER_SIZE = 21 };

struct key_timer {
    uint32_t id;
    int64_t time_ms;
    int64_t interval_ms; /* This is 0 unless it is periodic, and negative for local_periods.h. */
    bool by_record;      /* A record has set it for this time, and not a timer. */
    bool by_clock;       /* Its time is that of the wall clock. */
    bool by_load;        /* It is periodic, and the initial load has chosen its period. */
};

/** In each of these times, INT64_MAX means none. */
struct key_expiry {
    int64_t key_ms;   /* The key is cleared at this time. */
    int64_t entry_ms; /* No entry of a map expires before this time. */
    int64_t timer_ms; /* The task has a timer of TIMER_EXPIRY for this time. */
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
    struct buffer item_keys[2]; /* Any call may build store keys here. A range needs two. */

    /* timers.c writes these. */
    struct key_timer timers[HEAD_TIMERS];
    uint32_t timer_count;

    /* expiry.c writes these. The times count only with `expires`. */
    bool expires;
    struct key_expiry expiry;

    /* items.c writes these. */
    uint64_t used; /* One bit is set for each collection whose numbers may not be 0. */
    struct collection collections[COLLECTIONS];
    uint64_t generation;
    bool has_garbage;
    struct item_copies *copies; /* These replace the store once a query has changed an item. */

    /* broadcast.c writes these. They belong to no key. */
    struct absent_rows absent; /* It is empty until a step has met many absent rows. */
    int64_t steps_to_wait;     /* So many such steps pass after `absent` has grown too large. */

    /* key_state.c writes the rest. */
    struct layouts layouts;
    uint32_t layout;   /* This index is not the last one while the key needs `upgrade`. */
    struct buffer old; /* Its struct is then here, and `state` is zero. */
    uint8_t *head_key, *stored;
    size_t stored_size; /* This is 0 if the key has no head. */
    uint64_t load_count;
};

void key_state_init(struct key_state *key, struct instance *instance);
void key_state_finish(struct key_state *key);
/** Reads the layouts from the task's store. Returns false if that has failed the work item. */
bool key_state_open(struct key_state *key);
/** Loads a key, which must outlive the callback. Returns false if the work item has failed. */
bool key_state_load(struct key_state *key, leat_bytes name);
/** Returns whether the loaded key has a lower `state_format` than the operator. */
static inline bool key_needs_upgrade(const struct key_state *key)
{
    return key->layout + 1 != key->layouts.count;
}
/** Zeroes the struct, which then has the operator's own layout. */
void key_state_zero(struct key_state *key);
/** Returns whether a query of the state runs, whose changes of the key are discarded. */
static inline bool key_is_queried(const struct key_state *key)
{
    return key->instance->phase == INSTANCE_READING;
}
/** Stores the head if it has changed, or removes it. */
void key_state_save(struct key_state *key);
/** Finds the first key with a head from `from` on and below `to`. Null bounds are open. With
 *  `after` set it skips `from` itself. The result is null at the end, and is lent to the
 *  callback. */
leat_bytes key_state_find(struct key_state *key, leat_bytes from, bool after, leat_bytes to);

void key_timer_encode(const struct key_timer *timer, uint8_t bytes[KEY_TIMER_SIZE]);
struct key_timer key_timer_decode(const uint8_t bytes[KEY_TIMER_SIZE]);

/** Returns the index in task->tables of one of the operator's stores. */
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
