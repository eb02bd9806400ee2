/* SPDX-License-Identifier: Apache-2.0 */
#include "index.h"

#include <stdlib.h>

enum { HELD, LEAVING, GONE };
enum { LEAST_CAPACITY = 256, BYTES_PER_RECORD = 32 };

struct index_entry {
    uint32_t hash, next;
    uint64_t block : INDEX_BLOCK_BITS, offset : INDEX_OFFSET_BITS, state : 2;
};

/* There is one head for two entries. */
enum { BYTES_PER_ENTRY = sizeof(struct index_entry) + sizeof(uint32_t) / 2 };
_Static_assert(BYTES_PER_ENTRY * 3 / 2 < BYTES_PER_RECORD, "a rebuilt index is within the bound");

void index_free(struct index *index)
{
    *index->task_total -= index_count(index);
    free(index->entries);
    free(index->heads);
}

static uint32_t *head_of(const struct index *index, uint32_t hash)
{
    return &index->heads[(uint64_t)hash * index->head_count >> 32];
}

static void append(struct index *index, struct index_entry entry)
{
    uint32_t *head = head_of(index, entry.hash);
    entry.next = *head;
    index->entries[index->count] = entry;
    *head = ++index->count;
}

static void drop_last(struct index *index)
{
    const struct index_entry *last = &index->entries[--index->count];
    *head_of(index, last->hash) = last->next;
}

static bool resize_entries(struct index *index, uint32_t capacity)
{
    struct index_entry *entries = realloc(index->entries, capacity * sizeof *entries);
    if (entries != NULL) {
        index->entries = entries;
        index->capacity = capacity;
    }
    return entries != NULL;
}

/* Drops the entries that are gone, and leaves room for half as many again as remain. It works in
   place, since a copy would exceed the bound on memory. */
static bool rebuild(struct index *index)
{
    uint32_t wanted = index_count(index) + index_count(index) / 2, old_count = index->count;
    uint32_t capacity = wanted < LEAST_CAPACITY ? LEAST_CAPACITY : wanted;
    uint32_t head_count = wanted / 2 < LEAST_CAPACITY / 2 ? LEAST_CAPACITY / 2 : wanted / 2;
    uint32_t *heads = calloc(head_count, sizeof *heads);
    if (heads == NULL || (capacity > index->capacity && !resize_entries(index, capacity))) {
        free(heads);
        return false;
    }
    free(index->heads);
    index->heads = heads;
    index->head_count = head_count;
    index->count = index->gone = 0;
    for (uint32_t i = 0; i < old_count; i++) {
        if (index->entries[i].state != GONE) {
            append(index, index->entries[i]);
        }
    }
    if (capacity < index->capacity) {
        (void)resize_entries(index, capacity);
    }
    return true;
}

uint64_t index_next_block(const struct index *index)
{
    return index->count == 0 ? 0 : (uint64_t)index->entries[index->count - 1].block + 1;
}

bool index_add(struct index *index, uint32_t hash, struct index_place place)
{
    if (index->count == index->capacity && !rebuild(index)) {
        return false;
    }
    append(index, (struct index_entry){
                      .hash = hash,
                      .block = place.block & ((UINT64_C(1) << INDEX_BLOCK_BITS) - 1),
                      .offset = (uint16_t)place.offset,
                  });
    index->added++;
    ++*index->task_total;
    return true;
}

/* The position of the first entry of this block or a later one. */
static uint32_t first_of(const struct index *index, uint64_t block)
{
    uint32_t low = 0, high = index->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (index->entries[middle].block < block) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void index_remove_block(struct index *index, uint64_t block)
{
    for (uint32_t i = first_of(index, block), end = first_of(index, block + 1); i < end; i++) {
        if (index->entries[i].state == HELD) {
            index->entries[i].state = LEAVING;
        }
    }
    if (index->leaving_to == 0 || block < index->leaving_from) {
        index->leaving_from = block;
    }
    if (block >= index->leaving_to) {
        index->leaving_to = block + 1;
    }
}

static void settle_removals(struct index *index, bool keep)
{
    uint32_t end = first_of(index, index->leaving_to);
    for (uint32_t i = first_of(index, index->leaving_from); i < end; i++) {
        if (index->entries[i].state == LEAVING) {
            index->entries[i].state = keep ? GONE : HELD;
            index->gone += keep;
            *index->task_total -= keep;
        }
    }
    index->leaving_to = 0;
}

void index_keep_added(struct index *index, uint32_t count)
{
    for (; index->added > count; index->added--) {
        drop_last(index);
        --*index->task_total;
    }
}

void index_settle(struct index *index, bool keep)
{
    if (index->leaving_to != 0) {
        settle_removals(index, keep);
    }
    index_keep_added(index, keep ? index->added : 0);
    index->added = 0;
    for (; index->gone > 0 && index->entries[index->count - 1].state == GONE; index->gone--) {
        drop_last(index);
    }
    if (index->capacity > LEAST_CAPACITY &&
        (size_t)index->capacity * BYTES_PER_ENTRY > (size_t)index_count(index) * BYTES_PER_RECORD) {
        (void)rebuild(index); /* Without memory, the larger table stays in use. */
    }
}

bool index_next(const struct index *index, uint32_t hash, uint32_t *cursor,
                struct index_place *place)
{
    if (index->count == 0) {
        return false;
    }
    uint32_t number = *cursor == 0 ? *head_of(index, hash) : index->entries[*cursor - 1].next;
    for (; number != 0; number = index->entries[number - 1].next) {
        const struct index_entry *entry = &index->entries[number - 1];
        if (entry->hash == hash && entry->state == HELD) {
            *cursor = number;
            *place = (struct index_place){entry->block, entry->offset};
            return true;
        }
    }
    return false;
}
