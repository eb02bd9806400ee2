/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes single keys of a table, in its sorted runs and its tree (store_lmdb_runs.h). A
   key's *holder* is the newest run that has the key, or else the tree. */
#include "state/store_lmdb_runs.h"

#include "base/try.h"

static enum status get_from(struct lmdb_table *table, int holder, struct bytes key,
                            struct bytes *value, struct error *error)
{
    if (holder == HOLDER_TREE) {
        return lmdb_tree_get(&table->base, key, value, error);
    }
    const struct run *run = &table->runs->items[holder];
    struct run_key space;
    return lmdb_tree_get(run_database(table, run), run_key(&space, run->number, key), value, error);
}

/* Lowers `*index` to the newest run below it that has the key. STATUS_NOT_FOUND: there is none. */
static enum status search_runs(struct lmdb_table *table, int *index, struct bytes key,
                               struct bytes *value, struct error *error)
{
    if (key.size > RUN_KEY_LIMIT) {
        return STATUS_NOT_FOUND;
    }
    const struct bloom_key hashed = bloom_key_of(key);
    for (int i = *index - 1; i >= 0; i--) {
        const struct run *run = &table->runs->items[i];
        if (!run->filter.complete) {
            TRY(lmdb_extend_run_filter(table, i, error));
        }
        if (key_filter_excludes(&run->filter, hashed)) {
            continue;
        }
        enum status status = get_from(table, i, key, value, error);
        if (status != STATUS_NOT_FOUND) {
            *index = i;
            return status;
        }
    }
    return STATUS_NOT_FOUND;
}

static enum status search_tree(struct lmdb_table *table, struct bytes key, struct bytes *value,
                               struct error *error)
{
    if (key_filter_excludes(&table->runs->tree_filter, bloom_key_of(key))) {
        return STATUS_NOT_FOUND;
    }
    enum status status = lmdb_tree_get(&table->base, key, value, error);
    if (status == STATUS_NOT_FOUND) {
        TRY(lmdb_extend_tree_filter(table, error));
    }
    return status;
}

/* Sets the `holder` of the table's runs to where the key's value is, and gets the value if any. */
static enum status look_up(struct lmdb_table *table, struct bytes key, struct bytes *value,
                           struct error *error)
{
    struct lmdb_runs *runs = table->runs;
    if (bytes_equal(key, (struct bytes){runs->looked_up.data, runs->looked_up.size})) {
        return runs->holder == HOLDER_NONE ? STATUS_OK
                                           : get_from(table, runs->holder, key, value, error);
    }
    runs->looked_up.size = 0;
    runs->holder = runs->count;
    enum status status = search_runs(table, &runs->holder, key, value, error);
    if (status == STATUS_NOT_FOUND) {
        status = search_tree(table, key, value, error);
        runs->holder = status == STATUS_OK ? HOLDER_TREE : HOLDER_NONE;
    }
    TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    buffer_append(&runs->looked_up, key.data, key.size);
    return STATUS_OK;
}

enum status lmdb_get(struct store_table *base, struct bytes key, struct bytes *value,
                     struct error *error)
{
    struct lmdb_table *table = (struct lmdb_table *)base;
    struct lmdb_store *store = lmdb_store_of(table);
    TRY(lmdb_manifest_require(store, error));
    if (table->runs == NULL) {
        return lmdb_tree_get(base, key, value, error);
    }
    TRY(look_up(table, key, value, error));
    if (table->runs->holder >= 0 && store->write != NULL) {
        lmdb_hold(&store->base.held, value); /* A write to another table may move the entry. */
    }
    return table->runs->holder == HOLDER_NONE ? STATUS_NOT_FOUND : STATUS_OK;
}

/* Finds the key's `holder` before a write, and counts the key by whether it will exist. */
static enum status begin_write(struct lmdb_table *table, struct bytes key, bool will_exist,
                               struct error *error)
{
    struct lmdb_runs *runs = table->runs;
    struct bytes old;
    TRY(look_up(table, key, &old, error));
    runs->keys += will_exist;
    runs->keys -= runs->holder != HOLDER_NONE;
    runs->looked_up.size = 0;
    lmdb_cursors_note_write(table, key);
    return STATUS_OK;
}

/* Prepares a write to the tree: deletes the key from all runs, where it would hide the result. */
static enum status clear_runs(struct lmdb_table *table, struct bytes key, bool will_exist,
                              struct error *error)
{
    TRY(begin_write(table, key, will_exist, error));
    enum status status = STATUS_OK;
    for (int index = table->runs->holder; index >= 0 && status == STATUS_OK;) {
        struct run *run = &table->runs->items[index];
        struct run_key space;
        struct bytes old;
        TRY(lmdb_tree_remove(run_database(table, run), run_key(&space, run->number, key), error));
        run->entries--;
        status = search_runs(table, &index, key, &old, error);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status put_into_run(struct lmdb_table *table, struct bytes key, struct bytes value,
                                struct error *error)
{
    if (table->runs == NULL) {
        uint64_t keys = 0;
        TRY(lmdb_tree_count(&table->base, &keys, error));
        table->runs = memory_allocate(sizeof *table->runs);
        table->runs->keys = keys;
    }
    struct lmdb_runs *runs = table->runs;
    TRY(begin_write(table, key, true, error));
    if (runs->count == 0 || runs->items[runs->count - 1].role != RUN_OPEN) {
        (void)lmdb_run_insert(table, runs->count, 0, RUN_OPEN);
    }
    struct run *open = &runs->items[runs->count - 1];
    struct run_key space;
    open->entries += runs->holder != runs->count - 1;
    open->capacity = open->entries;
    return lmdb_tree_put(run_database(table, open), run_key(&space, open->number, key), value,
                         error);
}

enum status lmdb_put(struct store_table *base, struct bytes key, struct bytes value,
                     struct error *error)
{
    struct lmdb_table *table = (struct lmdb_table *)base;
    struct lmdb_activity *activity = &table->usage.current;
    activity->puts++;
    activity->size += (int64_t)(key.size + value.size);
    if (table->usage.buffering && lmdb_has_levels(lmdb_store_of(table)) &&
        key.size <= RUN_KEY_LIMIT && key.size + value.size <= RUN_ENTRY_LIMIT) {
        return put_into_run(table, key, value, error);
    }
    if (table->runs != NULL) {
        TRY(clear_runs(table, key, true, error));
        key_filter_add(&table->runs->tree_filter, key);
    }
    const struct lmdb_dirty *dirty = &lmdb_store_of(table)->dirty;
    size_t marked = dirty->marked;
    enum status status = lmdb_tree_put(base, key, value, error);
    activity->pages += (int64_t)(dirty->marked - marked);
    if (activity->puts % WATCH_PUTS == 1) {
        lmdb_watch_splits(table);
    }
    return status;
}

enum status lmdb_remove(struct store_table *base, struct bytes key, struct error *error)
{
    struct lmdb_table *table = (struct lmdb_table *)base;
    table->usage.current.removals++;
    if (table->runs != NULL) {
        TRY(clear_runs(table, key, false, error));
    }
    return lmdb_tree_remove(base, key, error);
}

enum status lmdb_count(struct store_table *base, uint64_t *count, struct error *error)
{
    const struct lmdb_table *table = (struct lmdb_table *)base;
    TRY(lmdb_manifest_require(lmdb_store_of(table), error));
    if (table->runs == NULL) {
        return lmdb_tree_count(base, count, error);
    }
    *count = table->runs->keys;
    return STATUS_OK;
}
