/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The set of keys that the running transaction has changed in the stores of a task, each with its
 * newest value. The commit sends one changelog record for each key, however often it was written.
 *
 * A value is *deferred* while it is only in this set, and the store still has an older one.
 */
#ifndef LEAT_TASK_CHANGES_H
#define LEAT_TASK_CHANGES_H

#include "base/arena.h"
#include "base/bytes.h"

struct change {
    struct bytes key, value; /* in the arena; value.data NULL = removed */
    struct bytes before;     /* the committed value, if earlier transactions are not flushed yet */
    size_t capacity;         /* of the value's memory */
    uint64_t hash;
    uint32_t table;
    bool dirty;      /* false: every write to it in this transaction was undone */
    bool was_absent; /* The key had no value when the transaction began. */
    bool deferred;   /* The store has the key, but with an older value. */
};

struct changes {
    struct change *items; /* in order of first change: the order they are sent in */
    size_t count, capacity;
    uint32_t *slots; /* open addressing; 0 = free, else index + 1 */
    size_t slot_count;
    size_t deferred_count;
    struct arena arena;
};

void changes_init(struct changes *changes);
void changes_finish(struct changes *changes);
/** Empties the set. It keeps its memory for the next transaction, unless this one used little of
 *  it. Many tasks that get their records in turns would otherwise each keep their peak. */
void changes_reset(struct changes *changes);
/** Returns the index of the key's entry. A new key gets an entry that is not dirty and has a null
 *  value. It is an index because the entries may move. */
size_t changes_at(struct changes *changes, uint32_t table, struct bytes key);
/** Copies the value (data NULL = removed) and sets `dirty`. */
void changes_set(struct changes *changes, size_t index, struct bytes value, bool dirty);
/** Marks the value of an entry as deferred, or as written to the store. */
void changes_defer(struct changes *changes, size_t index, bool deferred);
/** Returns the value of a key whose entry is deferred. For any other key its data are NULL. */
struct bytes changes_find_deferred(const struct changes *changes, uint32_t table, struct bytes key);

/** Returns whether the changelog needs the entry. It does not for a key that has come and gone, as
 *  most timers do under a backlog. */
static inline bool change_is_logged(const struct change *change)
{
    return change->dirty && !(change->was_absent && change->value.data == NULL);
}

#endif
