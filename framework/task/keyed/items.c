/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The store key of an item is made of the size of the record's key in 4 bytes, that key, the
 * generation in 8 bytes, the collection's number in 1 byte, and the name. The name of a list's item
 * is its index in 8 bytes, which counts on as items are dropped.
 *
 * A work item holds all its writes in memory, so that they can be undone. It therefore removes only
 * a limited number of items, and leaves the others as garbage for later work items.
 */
#include "task/keyed/items.h"

#include "task/keyed/item_copies.h"

#include <string.h>

enum { PREFIX_SIZE = 4 + 8 + 1, INDEX_SIZE = 8, REMOVALS_AT_ONCE = 1000 };
enum { OWN_NAME_SIZE = 9 }; /* Leat's own names add at most so many bytes to a user's. */

_Static_assert(TASK_KEY_LIMIT + PREFIX_SIZE + OWN_NAME_SIZE + 1 <= STORE_KEY_LIMIT,
               "every key fits");

/* These name the buffers of store keys. A key lasts until the next one is made in its buffer. */
enum key_buffer { LOW, HIGH };

static struct bytes make_key(enum key_buffer which, struct key_state *key, uint64_t generation,
                             uint32_t collection, leat_bytes name)
{
    size_t name_size = name.data == NULL ? 0 : name.size;
    size_t size = PREFIX_SIZE + key->key.size + name_size;
    key->item_keys[which].size = 0;
    uint8_t *data = buffer_extend(&key->item_keys[which], size + 1);
    put_u32(data, (uint32_t)key->key.size);
    uint8_t *rest = (uint8_t *)memcpy(data + 4, key->key.data, key->key.size) + key->key.size;
    put_u64(rest, generation);
    rest[8] = (uint8_t)collection;
    if (name_size > 0) {
        memcpy(rest + 9, name.data, name_size);
    }
    data[size] = 0; /* With this byte it is the next possible key. */
    return (struct bytes){data, size};
}

leat_bytes items_record_key(leat_bytes stored)
{
    struct bytes_reader rest = {stored.data, stored.size};
    leat_bytes key = {.size = bytes_read_u32(&rest)};
    key.data = bytes_read(&rest, key.size);
    return rest.bad ? (leat_bytes){0} : key;
}

static struct bytes name_key(enum key_buffer which, struct key_state *key, uint32_t collection,
                             leat_bytes name)
{
    return make_key(which, key, key->generation, collection, name);
}

static struct bytes index_key(enum key_buffer which, struct key_state *key, uint32_t list,
                              int64_t index)
{
    uint8_t name[INDEX_SIZE];
    put_u64(name, (uint64_t)index);
    return name_key(which, key, list, (leat_bytes){name, sizeof name});
}

static struct bytes read_item(struct key_state *key, struct bytes name)
{
    if (key->copies != NULL) {
        return item_copies_find(key->copies, name);
    }
    struct bytes value;
    return task_read(key->instance->task, key_table(key, ITEM_STORE), name, &value) == STATUS_OK
               ? value
               : (struct bytes){0};
}

/* `name` may lie in the buffer LOW, so this leaves that buffer alone. */
__attribute__((cold, noinline)) static void write_copy(struct key_state *key, struct bytes name,
                                                       struct bytes value)
{
    if (key->copies == NULL) {
        key->copies = item_copies_create();
        struct bytes end = name_key(HIGH, key, COLLECTIONS, (leat_bytes){0});
        struct buffer from = {0};
        buffer_append(&from, end.data, end.size - 1);
        for (leat_bytes found, held; key_seek(key, ITEM_STORE, (struct bytes){from.data, from.size},
                                              end, 0, 0, &found, &held);) {
            item_copies_put(key->copies, (struct bytes){found.data, found.size},
                            (struct bytes){held.data, held.size});
            from.size = 0;
            buffer_append(&from, found.data, found.size);
            buffer_append(&from, "", 1);
        }
        buffer_finish(&from);
    }
    item_copies_put(key->copies, name, value);
}

static void write_item(struct key_state *key, struct bytes name, struct bytes value)
{
    if (key_is_queried(key)) {
        write_copy(key, name, value);
    } else {
        (void)task_write(key->instance->task, key_table(key, ITEM_STORE), name, value);
    }
}

void items_discard_changes(struct key_state *key)
{
    item_copies_destroy(key->copies);
    key->copies = NULL;
}

static struct collection *change_collection(struct key_state *key, uint32_t number)
{
    key->used |= UINT64_C(1) << number;
    return &key->collections[number];
}

/* ---- Maps ---- */

struct bytes items_find(struct key_state *key, uint32_t map, leat_bytes name)
{
    return key->collections[map].count == 0 ? (struct bytes){0}
                                            : read_item(key, name_key(LOW, key, map, name));
}

void items_put(struct key_state *key, uint32_t map, leat_bytes name, struct bytes value)
{
    struct bytes stored = name_key(LOW, key, map, name);
    struct collection *collection = change_collection(key, map);
    struct bytes old = collection->count == 0 ? (struct bytes){0} : read_item(key, stored);
    if ((old.data == NULL) != (value.data == NULL) || !bytes_equal(old, value)) {
        collection->count += (value.data != NULL) - (old.data != NULL);
        write_item(key, stored, value);
    }
}

bool items_step(struct key_state *key, uint32_t map, bool reverse, leat_entry *entry)
{
    if (key->collections[map].count == 0) {
        return false;
    }
    const leat_bytes none = {0};
    leat_bytes name = entry->name;
    /* No stored name is longer than this, so a longer one has the same neighbours. */
    size_t longest = TASK_KEY_LIMIT + OWN_NAME_SIZE - key->key.size;
    name.size = name.size < longest ? name.size : longest;
    struct bytes from = name_key(LOW, key, map, reverse ? none : name);
    struct bytes to = reverse && name.data != NULL ? name_key(HIGH, key, map, name)
                                                   : name_key(HIGH, key, map + 1, none);
    from.size += !reverse && name.data != NULL;
    size_t skipped = PREFIX_SIZE + key->key.size;
    if (key->copies == NULL) {
        return key_seek(key, ITEM_STORE, from, to, reverse ? STORE_REVERSE : 0, skipped,
                        &entry->name, &entry->value);
    }
    const struct item_copy *copy = item_copies_seek(key->copies, from, to, reverse);
    if (copy != NULL) {
        entry->name = loans_lend(key->instance, (const uint8_t *)copy->key.data + skipped,
                                 copy->key.size - skipped);
        entry->value = (leat_bytes){copy->value.data, copy->value.size};
    }
    return copy != NULL;
}

/* ---- Lists ---- */

struct bytes items_at(struct key_state *key, uint32_t list, int64_t index)
{
    const struct collection *collection = &key->collections[list];
    return index < 0 || index >= collection->count
               ? (struct bytes){0}
               : read_item(key, index_key(LOW, key, list, collection->first + index));
}

void items_push(struct key_state *key, uint32_t list, struct bytes value)
{
    struct collection *collection = change_collection(key, list);
    write_item(key, index_key(LOW, key, list, collection->first + collection->count), value);
    collection->count += 1;
}

/* Large items count too, since the undo list keeps their values. */
bool items_may_remove(const struct key_state *key, int64_t count)
{
    enum { UNDO_SIZE_LIMIT = 4 << 20 };
    const struct task *task = key->instance->task;
    return !key_is_queried(key) && count + (int64_t)task_write_count(task) <= REMOVALS_AT_ONCE &&
           task->arena.total < UNDO_SIZE_LIMIT;
}

void items_drop(struct key_state *key, uint32_t list, int64_t count)
{
    struct collection *collection = change_collection(key, list);
    count = larger(smaller(count, collection->count), 0);
    int64_t end = collection->first + count;
    for (; collection->first < end && items_may_remove(key, end - collection->first);
         collection->first++) {
        write_item(key, index_key(LOW, key, list, collection->first), (struct bytes){0});
    }
    key->has_garbage |= collection->first < end;
    collection->first = end;
    collection->count -= count;
}

/* ---- Clearing ---- */

/* Removes the items in [from, to) as far as the work item may. Returns whether none is left. */
static bool remove_range(struct key_state *key, struct bytes from, struct bytes to)
{
    leat_bytes found;
    while (key_seek(key, ITEM_STORE, from, to, 0, 0, &found, NULL)) {
        if (!items_may_remove(key, 1)) {
            return false;
        }
        from = (struct bytes){found.data, found.size};
        write_item(key, from, (struct bytes){0});
    }
    return true;
}

static bool remove_earlier_generations(struct key_state *key)
{
    return key->generation == 0 || remove_range(key, make_key(LOW, key, 0, 0, (leat_bytes){0}),
                                                name_key(HIGH, key, 0, (leat_bytes){0}));
}

void items_clear(struct key_state *key)
{
    if (key->used == 0) {
        return;
    }
    memset(key->collections, 0, sizeof key->collections);
    key->used = 0;
    key->generation += 1;
    key->has_garbage = !remove_earlier_generations(key);
}

void items_remove_garbage(struct key_state *key)
{
    bool done = remove_earlier_generations(key);
    for (uint32_t list = FIRST_LIST; done && list < FIRST_LIST + COLLECTIONS_OF_KIND; list++) {
        int64_t first = key->collections[list].first;
        done = first == 0 ||
               remove_range(key, index_key(LOW, key, list, 0), index_key(HIGH, key, list, first));
    }
    key->has_garbage = !done;
}
