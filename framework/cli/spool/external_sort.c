/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spool/external_sort.h"

#include <string.h>

enum { RUN_SIZE = 32 << 20 };

/* An item is the size of its key, the key, and the value. */
struct entry {
    uint64_t prefix; /* The first bytes of the key decide most comparisons. */
    uint32_t at, size;
};

struct run {
    struct spool_cursor cursor;
    struct bytes item; /* the next one */
};

struct external_sort {
    struct buffer items, entries; /* of the run in memory */
    struct spool *spool;
    struct run *runs;
    size_t run_count;
    struct run **heap; /* The runs that have items left. It is NULL until the merge begins. */
    size_t heap_count;
};

struct external_sort *external_sort_create(void)
{
    struct external_sort *sort = memory_allocate(sizeof *sort);
    sort->spool = spool_create();
    return sort;
}

void external_sort_destroy(struct external_sort *sort)
{
    if (sort == NULL) {
        return;
    }
    for (size_t i = 0; i < sort->run_count; i++) {
        spool_cursor_finish(&sort->runs[i].cursor);
    }
    buffer_finish(&sort->items);
    buffer_finish(&sort->entries);
    spool_destroy(sort->spool);
    free(sort->runs);
    free((void *)sort->heap);
    free(sort);
}

static struct bytes key_of(const uint8_t *item)
{
    return (struct bytes){item + sizeof(uint32_t), get_u32(item)};
}

/* ---- Runs ---- */

static int compare_entries(const void *a, const void *b, void *items)
{
    const struct entry *one = a;
    const struct entry *other = b;
    if (one->prefix != other->prefix) {
        return one->prefix < other->prefix ? -1 : 1;
    }
    int order = bytes_compare(key_of((const uint8_t *)items + one->at),
                              key_of((const uint8_t *)items + other->at));
    return order != 0 ? order : (one->at > other->at) - (one->at < other->at);
}

/* Most files are in order already. */
static void sort_entries(struct entry *entries, size_t count, void *items)
{
    size_t sorted = 1;
    while (sorted < count && compare_entries(&entries[sorted - 1], &entries[sorted], items) < 0) {
        sorted++;
    }
    if (sorted < count) {
        qsort_r(entries, count, sizeof *entries, compare_entries, items);
    }
}

static enum status write_run(struct external_sort *sort, struct error *error)
{
    struct entry *entries = (void *)sort->entries.data;
    size_t count = sort->entries.size / sizeof *entries;
    if (count == 0) {
        return STATUS_OK;
    }
    sort_entries(entries, count, sort->items.data);
    uint64_t begin = spool_size(sort->spool);
    for (size_t i = 0; i < count; i++) {
        const struct bytes item = {sort->items.data + entries[i].at, entries[i].size};
        TRY(spool_append_item(sort->spool, item, error));
    }
    sort->runs = memory_resize(sort->runs, (sort->run_count + 1) * sizeof *sort->runs);
    sort->runs[sort->run_count++] =
        (struct run){.cursor = {.spool = sort->spool, .at = begin, .end = spool_size(sort->spool)}};
    sort->items.size = sort->entries.size = 0;
    return STATUS_OK;
}

enum status external_sort_add(struct external_sort *sort, struct bytes key, struct bytes value,
                              struct error *error)
{
    size_t size = sizeof(uint32_t) + key.size + value.size;
    ensure(sort->heap == NULL && size < UINT32_MAX - RUN_SIZE);
    if (sort->items.size + sort->entries.size + size > RUN_SIZE) {
        TRY(write_run(sort, error));
    }
    uint8_t prefix[sizeof(uint64_t)] = {0};
    if (key.size > 0) {
        memcpy(prefix, key.data, key.size < sizeof prefix ? key.size : sizeof prefix);
    }
    const struct entry entry = {get_u64(prefix), (uint32_t)sort->items.size, (uint32_t)size};
    buffer_append(&sort->entries, &entry, sizeof entry);
    put_u32(buffer_extend(&sort->items, sizeof(uint32_t)), (uint32_t)key.size);
    buffer_append(&sort->items, key.data, key.size);
    buffer_append(&sort->items, value.data, value.size);
    return STATUS_OK;
}

enum status external_sort_spill(struct external_sort *sort, struct error *error)
{
    TRY(write_run(sort, error));
    buffer_finish(&sort->items);
    buffer_finish(&sort->entries);
    return STATUS_OK;
}

/* ---- The merge ---- */

/* Of equal keys, that of the earlier run was added first. */
static bool comes_before(const struct run *run, const struct run *other)
{
    int order = bytes_compare(key_of(run->item.data), key_of(other->item.data));
    return order != 0 ? order < 0 : run < other;
}

static void sift_down(struct external_sort *sort, size_t at)
{
    struct run **heap = sort->heap;
    for (size_t child = 2 * at + 1; child < sort->heap_count; at = child, child = 2 * at + 1) {
        child += child + 1 < sort->heap_count && comes_before(heap[child + 1], heap[child]);
        if (comes_before(heap[at], heap[child])) {
            return;
        }
        struct run *parent = heap[at];
        heap[at] = heap[child];
        heap[child] = parent;
    }
}

static enum status begin_merge(struct external_sort *sort, struct error *error)
{
    TRY(external_sort_spill(sort, error));
    sort->heap = (struct run **)memory_allocate((sort->run_count + 1) * sizeof(struct run *));
    for (size_t i = 0; i < sort->run_count; i++) {
        TRY(spool_cursor_next(&sort->runs[i].cursor, &sort->runs[i].item, error));
        sort->heap[sort->heap_count++] = &sort->runs[i];
    }
    for (size_t i = sort->heap_count / 2; i > 0; i--) {
        sift_down(sort, i - 1);
    }
    return STATUS_OK;
}

static enum status drop_first(struct external_sort *sort, struct error *error)
{
    enum status status = spool_cursor_next(&sort->heap[0]->cursor, &sort->heap[0]->item, error);
    if (status == STATUS_NOT_FOUND) {
        sort->heap[0] = sort->heap[--sort->heap_count];
    } else {
        TRY(status);
    }
    sift_down(sort, 0);
    return STATUS_OK;
}

enum status external_sort_next(struct external_sort *sort, struct bytes *value, struct error *error)
{
    if (sort->heap == NULL) {
        TRY(begin_merge(sort, error));
    } else if (sort->heap_count > 0) {
        TRY(drop_first(sort, error));
    }
    if (sort->heap_count == 0) {
        return STATUS_NOT_FOUND;
    }
    struct bytes item = sort->heap[0]->item;
    size_t skipped = sizeof(uint32_t) + key_of(item.data).size;
    *value = (struct bytes){(const uint8_t *)item.data + skipped, item.size - skipped};
    return STATUS_OK;
}
