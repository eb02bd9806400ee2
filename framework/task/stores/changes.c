/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A hash table of the store keys that the running transaction has changed, with their newest
 * values. It lets the commit send one changelog record for each key. The entries lie in an array in
 * order of their first change, and are found by linear probing.
 */
#include "task/stores/changes.h"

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
    struct change_slot *slots = memory_allocate(slot_count * sizeof *slots);
    for (size_t i = 0; i < changes->slot_count; i++) {
        if (changes->slots[i].number == 0) {
            continue;
        }
        size_t slot = changes->slots[i].hash & (slot_count - 1);
        while (slots[slot].number != 0) {
            slot = (slot + 1) & (slot_count - 1);
        }
        slots[slot] = changes->slots[i];
    }
    free(changes->slots);
    changes->slots = slots;
    changes->slot_count = slot_count;
    changes->capacity = slot_count / 2;
    changes->items = memory_resize(changes->items, changes->capacity * sizeof *changes->items);
}

static uint32_t hash_of(uint32_t table, struct bytes key)
{
    return (uint32_t)hash_table(key.data, key.size) ^ table;
}

/* Finds the slot of the key, or the free one that it would get. */
static inline struct change_slot *find_slot(const struct changes *changes, uint32_t table,
                                            struct bytes key, uint32_t hash)
{
    for (size_t at = hash;; at++) {
        struct change_slot *slot = &changes->slots[at & (changes->slot_count - 1)];
        if (slot->number == 0) {
            return slot;
        }
        const struct change *found = &changes->items[slot->number - 1];
        if (slot->hash == hash && found->table == table && bytes_equal(found->key, key)) {
            return slot;
        }
    }
}

const struct change *changes_find(const struct changes *changes, uint32_t table, struct bytes key)
{
    uint32_t number =
        changes->count == 0 ? 0 : find_slot(changes, table, key, hash_of(table, key))->number;
    return number != 0 && changes->items[number - 1].dirty ? &changes->items[number - 1] : NULL;
}

struct bytes changes_find_deferred(const struct changes *changes, uint32_t table, struct bytes key)
{
    const struct change *change =
        changes->deferred_count == 0 ? NULL : changes_find(changes, table, key);
    return change != NULL && change->deferred ? change->value : (struct bytes){0};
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
    uint32_t hash = hash_of(table, key);
    struct change_slot *slot = find_slot(changes, table, key, hash);
    if (slot->number != 0) {
        return slot->number - 1;
    }
    ensure(changes->count < UINT32_MAX);
    changes->items[changes->count] = (struct change){
        .key = {arena_copy(&changes->arena, key.data, key.size), key.size},
        .table = table,
    };
    *slot = (struct change_slot){hash, (uint32_t)changes->count + 1};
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
