/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Dirty pages: estimates the memory of a write transaction, which LMDB does not tell.
 *
 * LMDB copies a page to the heap when it first changes it. So the different addresses at which
 * entries lie after a write count the changed pages, whether the keys are random or in order. To
 * these come the pages that splits have added, and the branches above them.
 */
#include "state/store_lmdb.h"

#include <string.h>

enum {
    PAGE_SIZE_BITS = 12,
    MARK_WORDS = 2048, /* Addresses share a mark if they lie a multiple of 512 MiB apart. */
    COUNT_EVERY = 32,  /* writes, or pages of large values */
    LONG_KEY_PAGES = 3
};

/* In units of 1 << PAGE_SIZE_BITS, whatever the size of LMDB's pages is. */
struct pages {
    size_t all, branches;
    size_t scale; /* units in a page of LMDB */
};

static struct pages count_pages(const struct lmdb_store *store)
{
    struct pages pages = {.scale = 1};
    for (size_t i = 0; i <= store->table_count; i++) {
        MDB_dbi dbi = i < store->table_count ? store->tables[i]->dbi : store->deep;
        MDB_stat stat;
        if (mdb_stat(store->write, dbi, &stat) == 0) { /* If this fails, the commit fails too. */
            pages.scale = stat.ms_psize >> PAGE_SIZE_BITS;
            pages.branches += pages.scale * stat.ms_branch_pages;
            pages.all += pages.scale * (stat.ms_leaf_pages + stat.ms_overflow_pages);
        }
    }
    pages.all += pages.branches;
    return pages;
}

void lmdb_dirty_begin(struct lmdb_store *store)
{
    uint64_t *marks = store->dirty.marks;
    if (marks == NULL) {
        marks = memory_allocate(MARK_WORDS * sizeof *marks);
    } else {
        memset(marks, 0, MARK_WORDS * sizeof *marks);
    }
    store->dirty = (struct lmdb_dirty){.marks = marks, .first_pages = count_pages(store).all};
}

void lmdb_dirty_count(struct lmdb_store *store)
{
    struct lmdb_dirty *dirty = &store->dirty;
    const struct pages now = count_pages(store);
    /* The copies are not aligned, so about every fifth shares its mark with a neighbour. */
    size_t changed = (dirty->marked + dirty->marked / 4 + dirty->unmarked) * now.scale;
    size_t added = now.all > dirty->first_pages ? now.all - dirty->first_pages : 0;
    size_t pages = changed + added + (changed < now.branches ? changed : now.branches);
    /* A table that becomes empty gives up its page, whose copy stays until the commit. */
    size_t most = now.all > dirty->marked ? now.all : dirty->marked;
    size_t size = (pages < most ? pages : most) << PAGE_SIZE_BITS;
    store->base.page_memory = size > store->base.page_memory ? size : store->base.page_memory;
    dirty->size = size;
    dirty->uncounted = 0;
}

static void mark(struct lmdb_dirty *dirty, uintptr_t page)
{
    uint64_t *word = &dirty->marks[page / 64 % MARK_WORDS];
    uint64_t bit = UINT64_C(1) << page % 64;
    dirty->marked += (*word & bit) == 0;
    *word |= bit;
}

void lmdb_dirty_note(struct lmdb_store *store, MDB_cursor *cursor, size_t size)
{
    struct lmdb_dirty *dirty = &store->dirty;
    MDB_val key;
    MDB_val value;
    dirty->uncounted += 1 + (size >> PAGE_SIZE_BITS);
    if (cursor == NULL) {
        dirty->unmarked += LONG_KEY_PAGES + (size >> PAGE_SIZE_BITS);
    } else if (mdb_cursor_get(cursor, &key, size < LMDB_SEGMENT ? NULL : &value, MDB_GET_CURRENT) ==
               0) {
        mark(dirty, (uintptr_t)key.mv_data >> PAGE_SIZE_BITS);
        /* A large value has pages of its own. */
        for (size_t at = 0; size >= LMDB_SEGMENT && at < size; at += 1 << PAGE_SIZE_BITS) {
            mark(dirty, ((uintptr_t)value.mv_data + at) >> PAGE_SIZE_BITS);
        }
    }
    if (dirty->uncounted >= COUNT_EVERY) {
        lmdb_dirty_count(store);
    }
}
