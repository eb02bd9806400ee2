/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The set of keys that the running transaction has changed in the stores of a task, each with its
 * newest value. The commit sends one changelog record for each key, however often it was written.
 *
 * A value is *deferred* while it is only in this set. The store has an older one, or for a timer
 * none.
 */
#ifndef LEAT_TASK_STORES_CHANGES_H
#define LEAT_TASK_STORES_CHANGES_H

#include "base/arena.h"
#include "base/bytes.h"

struct change {
    struct bytes key, value; /* Both are in the arena. A null value means a removed key. */
    struct bytes before;     /* An abort restores this value. It is set if task->unflushed > 0. */
    size_t capacity;         /* This many bytes are allocated for the value. */
    uint32_t table;
    bool dirty;      /* The transaction has a write to the key that was not undone. */
    bool was_absent; /* The key had no value when the transaction began. */
    bool deferred;   /* The store gets the value at the commit. */
};

/** A search reads an entry only if its hash matches, which saves most cache misses. */
struct change_slot {
    uint32_t hash;
    uint32_t number; /* It is an index into `items` plus 1, or 0 if the slot is free. */
};

struct changes {
    struct change *items; /* The entries are kept and sent in order of their first change. */
    size_t count, capacity;
    struct change_slot *slots;
    size_t slot_count;
    size_t deferred_count;
    struct arena arena;
};

void changes_init(struct changes *changes);
void changes_finish(struct changes *changes);
/** Empties the set. The memory is kept for the next transaction, unless little of it was used.
 *  Otherwise tasks that are busy at different times would all hold their peak memory. */
void changes_reset(struct changes *changes);
/** Returns the index of the key's entry. A new key gets an entry that is not dirty and has a null
 *  value. Unlike a pointer, the index stays valid when the set grows. */
size_t changes_at(struct changes *changes, uint32_t table, struct bytes key);
/** Copies the value into the entry and sets `dirty`. A null value marks the key as removed. */
void changes_set(struct changes *changes, size_t index, struct bytes value, bool dirty);
/** Marks the value of an entry as deferred, or as written to the store. */
void changes_defer(struct changes *changes, size_t index, bool deferred);
/** Returns the entry of a key if it is dirty, or else NULL. */
const struct change *changes_find(const struct changes *changes, uint32_t table, struct bytes key);
/** Returns the value of a key whose entry is deferred. For any other key the result is null. */
struct bytes changes_find_deferred(const struct changes *changes, uint32_t table, struct bytes key);

/** Returns whether the entry must be sent to the changelog. A key that was created and removed in
 *  the same transaction is not sent. That applies to most timers during a backlog. */
static inline bool change_is_logged(const struct change *change)
{
    return change->dirty && !(change->was_absent && change->value.data == NULL);
}

#endif
