/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changes: the keys that the running transaction changed in the stores of a task, each with its
 * newest value. There is one entry for each key.
 */
#ifndef LEAT_TASK_CHANGES_H
#define LEAT_TASK_CHANGES_H

#include "base/arena.h"
#include "base/bytes.h"

struct change {
    struct bytes key, value; /* in the arena; value.data NULL = removed */
    struct bytes before;     /* the committed value; noted only while the store lags */
    size_t capacity;         /* of the memory behind value */
    uint64_t hash;
    uint32_t table;
    bool dirty; /* false: every write to it in this transaction was undone */
};

struct changes {
    struct change *items; /* in order of first change: the order they are sent in */
    size_t count, capacity;
    uint32_t *slots; /* open addressing; 0 = free, else index + 1 */
    size_t slot_count;
    struct arena arena;
};

void changes_init(struct changes *changes);
void changes_finish(struct changes *changes);
void changes_reset(struct changes *changes);
/** The entry of a key, made when new (then not dirty, value null). Index, since items may move. */
size_t changes_at(struct changes *changes, uint32_t table, struct bytes key);
/** Copies the value (data NULL = removed) and sets `dirty`. */
void changes_set(struct changes *changes, size_t index, struct bytes value, bool dirty);

#endif
