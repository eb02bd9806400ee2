/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A hash table of the store keys that the running transaction has changed, with their newest
 * values. It lets the commit send one changelog record for each key. The entries lie in an array in
 * order of their first change, and are found by linear probing.
 */
#include "task/changes.h"

#include "base/hash.h"
#include "base/status.h"

#include <stdlib.h>
#include <string.h>

enum { CHANGES_ARENA_KEEP = 1 << 20, CHANGES_SLOTS_MIN = 64, CHANGES_ALWAYS_KEPT = 512 };

void changes_init(struct changes *changes)
{
    *changes = (struct changes){0};
    arena_init(&changes->arena, CHANGES_ARENA_KEEP);
}

void changes_finish(struct changes *changes)
{
    free(changes->items);
    free(changes->slots);
    arena_finish(&changes->arena);
    *changes = (struct changes){0};
}

void changes_reset(struct changes *changes)
{
    ensure(changes->count <= changes->capacity && (changes->count == 0 || changes->slots != NULL));
    if (changes->capacity > CHANGES_ALWAYS_KEPT && changes->count < changes->capacity / 8) {
        changes_finish(changes);
        changes_init(changes);
    }
    if (changes->count > 0) {
        memset(changes->slots, 0, changes->slot_count * sizeof *changes->slots);
    }
    changes->count = changes->deferred_count = 0;
    arena_reset(&changes->arena);
}

/* Doubles the table. At most half of the slots are used, which keeps searches short. */
static void changes_grow(struct changes *changes)
{
    ensure(changes->count == changes->capacity);
    ensure((changes->slot_count & (changes->slot_count - 1)) == 0);
    size_t slot_count = changes->slot_count == 0 ? CHANGES_SLOTS_MIN : changes->slot_count * 2;
    free(changes->slots);
    changes->slots = memory_allocate(slot_count * sizeof *changes->slots);
    changes->slot_count = slot_count;
    for (size_t i = 0; i < changes->count; i++) {
        size_t slot = changes->items[i].hash & (slot_count - 1);
        while (changes->slots[slot] != 0) {
            slot = (slot + 1) & (slot_count - 1);
        }
        changes->slots[slot] = (uint32_t)i + 1;
    }
    changes->capacity = slot_count / 2;
    changes->items = memory_resize(changes->items, changes->capacity * sizeof *changes->items);
}

/* Finds the slot of the key, or the free one that it would get. */
static inline size_t find_slot(const struct changes *changes, uint32_t table, struct bytes key,
                               uint64_t hash)
{
    size_t slot = hash & (changes->slot_count - 1);
    for (; changes->slots[slot] != 0; slot = (slot + 1) & (changes->slot_count - 1)) {
        const struct change *found = &changes->items[changes->slots[slot] - 1];
        if (found->hash == hash && found->table == table && bytes_equal(found->key, key)) {
            break;
        }
    }
    return slot;
}

struct bytes changes_find_deferred(const struct changes *changes, uint32_t table, struct bytes key)
{
    if (changes->deferred_count == 0) {
        return (struct bytes){0};
    }
    uint64_t hash = hash_table(key.data, key.size) ^ table;
    uint32_t number = changes->slots[find_slot(changes, table, key, hash)];
    return number != 0 && changes->items[number - 1].deferred ? changes->items[number - 1].value
                                                              : (struct bytes){0};
}

void changes_defer(struct changes *changes, size_t index, bool deferred)
{
    changes->deferred_count += (size_t)deferred - changes->items[index].deferred;
    changes->items[index].deferred = deferred;
}

size_t changes_at(struct changes *changes, uint32_t table, struct bytes key)
{
    ensure(key.data != NULL && key.size > 0);
    if (changes->count == changes->capacity) {
        changes_grow(changes);
    }
    uint64_t hash = hash_table(key.data, key.size) ^ table;
    size_t slot = find_slot(changes, table, key, hash);
    if (changes->slots[slot] != 0) {
        return changes->slots[slot] - 1;
    }
    ensure(changes->count < UINT32_MAX);
    changes->items[changes->count] = (struct change){
        .key = {arena_copy(&changes->arena, key.data, key.size), key.size},
        .hash = hash,
        .table = table,
    };
    changes->slots[slot] = (uint32_t)changes->count + 1;
    return changes->count++;
}

void changes_set(struct changes *changes, size_t index, struct bytes value, bool dirty)
{
    ensure(value.data != NULL || value.size == 0);
    ensure(index < changes->count);
    struct change *change = &changes->items[index];
    change->dirty = dirty;
    if (value.data == NULL) {
        change->value = (struct bytes){0};
        return;
    }
    void *memory = (void *)(uintptr_t)change->value.data;
    if (memory == NULL || change->capacity < value.size) {
        change->capacity = value.size;
        memory = arena_take(&changes->arena, value.size);
    }
    if (value.size > 0) {
        memmove(memory, value.data, value.size);
    }
    change->value = (struct bytes){memory, value.size};
}
