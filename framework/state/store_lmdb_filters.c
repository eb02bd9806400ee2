/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Bloom filters of a table with sorted runs. store_lmdb_runs.h defines *run* and *tree*. A
 * lookup skips a run whose filter excludes the key. The tree has a filter too, so that the lookup
 * of a new key needs no read from the disk when the store is larger than the memory.
 *
 * Filters are not stored, and only the writer has them. Each lookup that would have used a filter
 * adds a *piece* of a few keys to it, until it is complete. So a start does not stall, and a tree
 * whose lookups always succeed gets no filter.
 */
#include "base/try.h"
#include "state/store_lmdb_runs.h"

#include <stdatomic.h>

enum {
    RUN_PIECE = LONG_SCAN,
    TREE_PIECE = 32,
    UNCACHED_TREE_PIECE = 256,    /* With prefetching, this piece costs about one read. */
    TREE_FILTERS_LIMIT = 32 << 20 /* bytes for the process; further trees go without a filter */
};

static atomic_size_t tree_filters_size;

void key_filter_clear(struct key_filter *filter)
{
    atomic_fetch_sub(&tree_filters_size, filter->reserved_size);
    free(filter->bloom.words);
    buffer_finish(&filter->from);
    *filter = (struct key_filter){0};
}

static enum status extend(struct lmdb_table *table, int holder, struct key_filter *filter,
                          int key_count, struct error *error)
{
    const struct bytes from = {filter->from.data, filter->from.size};
    AUTO(merged_scan_close)
    struct merged_scan *scan =
        merged_scan_open(table, holder, holder + 1, from, (struct bytes){0}, false);
    struct bytes key = {0};
    for (int i = 0; i < key_count; i++) {
        enum status status = merged_scan_next(scan, &key, NULL, error);
        if (status != STATUS_OK) {
            filter->complete = status == STATUS_NOT_FOUND;
            return filter->complete ? STATUS_OK : status;
        }
        key_filter_add(filter, key);
    }
    filter->from.size = 0;
    buffer_append(&filter->from, key.data, key.size);
    return STATUS_OK;
}

enum status lmdb_extend_run_filter(struct lmdb_table *table, int index, struct error *error)
{
    struct run *run = &table->runs->items[index];
    if (run->role == RUN_OPEN || lmdb_store_of(table)->read_only) {
        return STATUS_OK;
    }
    if (run->filter.bloom.words == NULL) {
        run->filter.bloom = bloom_create(run->capacity);
    }
    return extend(table, index, &run->filter, RUN_PIECE, error);
}

/* The tree's filter begins with twelve bits for each key. It is built again when added keys have
   lowered that to six bits, with which about one new key in twelve is searched in vain. */
enum status lmdb_extend_tree_filter(struct lmdb_table *table, struct error *error)
{
    struct key_filter *filter = &table->runs->tree_filter;
    if (filter->added * 6 > filter->reserved_size * 8) {
        key_filter_clear(filter);
    }
    if (filter->complete || lmdb_store_of(table)->read_only) {
        return STATUS_OK;
    }
    if (filter->bloom.words == NULL) {
        uint64_t capacity = table->runs->keys / 4 * 3;
        size_t size = bloom_word_count(capacity) * sizeof(uint64_t);
        if (atomic_fetch_add(&tree_filters_size, size) + size > TREE_FILTERS_LIMIT) {
            atomic_fetch_sub(&tree_filters_size, size);
            return STATUS_OK;
        }
        *filter = (struct key_filter){.bloom = bloom_create(capacity), .reserved_size = size};
    }
    bool uncached = lmdb_prefetch(table, (struct bytes){filter->from.data, filter->from.size});
    return extend(table, HOLDER_TREE, filter, uncached ? UNCACHED_TREE_PIECE : TREE_PIECE, error);
}
