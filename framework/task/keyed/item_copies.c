/* SPDX-License-Identifier: Apache-2.0 */
#include "task/keyed/item_copies.h"

#include "base/arena.h"

#include <stdlib.h>
#include <string.h>

struct item_copies {
    struct arena bytes;
    struct item_copy *items;
    size_t count, capacity;
};

struct item_copies *item_copies_create(void)
{
    struct item_copies *copies = memory_allocate(sizeof *copies);
    arena_init(&copies->bytes, 0);
    return copies;
}

void item_copies_destroy(struct item_copies *copies)
{
    if (copies != NULL) {
        arena_finish(&copies->bytes);
        free(copies->items);
        free(copies);
    }
}

/* Returns the index of the first item that is not below `key`. */
static size_t lower_bound(const struct item_copies *copies, struct bytes key)
{
    size_t low = 0, high = copies->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (bytes_compare(copies->items[middle].key, key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool is_at(const struct item_copies *copies, size_t at, struct bytes key)
{
    return at < copies->count && bytes_equal(copies->items[at].key, key);
}

void item_copies_put(struct item_copies *copies, struct bytes key, struct bytes value)
{
    if (copies->count == copies->capacity) {
        copies->capacity = 2 * copies->capacity + 16;
        copies->items = memory_resize(copies->items, copies->capacity * sizeof *copies->items);
    }
    size_t at = lower_bound(copies, key);
    size_t old_rest = at + is_at(copies, at, key), new_rest = at + (value.data != NULL);
    memmove(&copies->items[new_rest], &copies->items[old_rest],
            (copies->count - old_rest) * sizeof *copies->items);
    copies->count = copies->count - old_rest + new_rest;
    if (value.data != NULL) {
        copies->items[at] =
            (struct item_copy){{arena_copy(&copies->bytes, key.data, key.size), key.size},
                               {arena_copy(&copies->bytes, value.data, value.size), value.size}};
    }
}

struct bytes item_copies_find(const struct item_copies *copies, struct bytes key)
{
    size_t at = lower_bound(copies, key);
    return is_at(copies, at, key) ? copies->items[at].value : (struct bytes){0};
}

const struct item_copy *item_copies_seek(const struct item_copies *copies, struct bytes from,
                                         struct bytes to, bool reverse)
{
    size_t first = lower_bound(copies, from), end = lower_bound(copies, to);
    return first >= end ? NULL : &copies->items[reverse ? end - 1 : first];
}
