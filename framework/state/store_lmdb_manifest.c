/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The manifest: the list of each table's sorted runs (store_lmdb_runs.h), in memory and in the
 * metadata row "=runs". docs/internals/stored-formats.md has the layout of that row.
 */
#include "base/try.h"
#include "state/store_lmdb_runs.h"

static char manifest_name[] = "=runs";

void lmdb_runs_free(struct lmdb_table *table)
{
    struct lmdb_runs *runs = table->runs;
    if (runs == NULL) {
        return;
    }
    for (int i = 0; i < runs->count; i++) {
        key_filter_clear(&runs->items[i].filter);
    }
    key_filter_clear(&runs->tree_filter);
    free(runs->items);
    buffer_finish(&runs->looked_up);
    free(runs);
    table->runs = NULL;
}

static struct run *insert(struct lmdb_runs *runs, int index, struct run run)
{
    runs->items = memory_resize(runs->items, (size_t)(runs->count + 1) * sizeof run);
    struct run *place = &runs->items[index];
    memmove(place + 1, place, (size_t)(runs->count - index) * sizeof run);
    *place = run;
    runs->count++;
    runs->looked_up.size = 0;
    return place;
}

struct run *lmdb_run_insert(struct lmdb_table *table, int index, int level, enum run_role role)
{
    uint64_t number = lmdb_store_of(table)->next_run++;
    return insert(table->runs, index,
                  (struct run){.number = number, .level = (uint8_t)level, .role = role});
}

/* Whether a run that is being merged into the target at `index` still has entries. */
static bool has_sources(const struct lmdb_runs *runs, int index)
{
    for (int i = index + 1; i < runs->count && runs->items[i].role == RUN_TO_TARGET; i++) {
        if (runs->items[i].entries > 0) {
            return true;
        }
    }
    return false;
}

void lmdb_runs_prune(struct lmdb_table *table)
{
    struct lmdb_runs *runs = table->runs;
    int kept = 0;
    for (int i = 0; i < runs->count; i++) {
        struct run *run = &runs->items[i];
        if (run->role == RUN_TARGET && !has_sources(runs, i)) {
            run->role = RUN_IDLE;
        }
        if (run->entries > 0 || run->role == RUN_TARGET) {
            runs->items[kept++] = *run;
        } else {
            key_filter_clear(&run->filter);
        }
    }
    runs->count = kept;
    runs->looked_up.size = 0;
    if (kept == 0) {
        lmdb_runs_free(table);
    }
}

/* ---- Writing ---- */

static void encode_table(struct buffer *out, const struct lmdb_table *table)
{
    const struct lmdb_runs *runs = table->runs;
    buffer_append(out, table->name, strlen(table->name) + 1);
    put_u64(buffer_extend(out, 8), runs->keys);
    put_u32(buffer_extend(out, 4), (uint32_t)runs->count);
    for (int i = 0; i < runs->count; i++) {
        const struct run *run = &runs->items[i];
        put_u64(buffer_extend(out, 8), run->number);
        put_u64(buffer_extend(out, 8), run->entries);
        put_u64(buffer_extend(out, 8), run->capacity);
        buffer_append(out, (uint8_t[]){run->level, (uint8_t)run->role}, 2);
    }
}

enum status lmdb_manifest_save(struct lmdb_store *store, struct error *error)
{
    AUTO(buffer_finish) struct buffer out = {0};
    for (size_t i = 0; i < store->table_count; i++) {
        if (store->tables[i]->runs != NULL) {
            encode_table(&out, store->tables[i]);
        }
    }
    MDB_val name = {sizeof manifest_name - 1, manifest_name};
    MDB_val value = {out.size, out.data};
    int code = out.size > 0 ? mdb_put(store->write, store->metadata, &name, &value, 0)
                            : mdb_del(store->write, store->metadata, &name, NULL);
    if (code == 0) {
        code = lmdb_put_size(store->write, store->metadata, store->size_pending, out.size > 0);
    }
    return code == 0 || code == MDB_NOTFOUND ? STATUS_OK
                                             : lmdb_failed(store, code, "committing", error);
}

/* ---- Reading ---- */

/* Whether a run may follow the ones that were read. Merges rely on this order of roles. */
static bool may_follow(const struct lmdb_runs *runs, const struct run *run)
{
    const struct run *older = runs->count == 0 ? NULL : &runs->items[runs->count - 1];
    switch (run->role) {
    case RUN_IDLE:
    case RUN_OPEN:
        return true;
    case RUN_TARGET:
        return run->level > 0;
    case RUN_TO_TARGET:
        return older != NULL && (older->role == RUN_TARGET || older->role == RUN_TO_TARGET);
    case RUN_TO_TREE:
        return older == NULL || older->role == RUN_TO_TREE;
    }
    return false;
}

/* Reads the runs of one table. False: the manifest is damaged. */
static bool decode_table(struct lmdb_store *store, struct bytes_reader *reader)
{
    const char *name = (const char *)reader->at;
    (void)bytes_read(reader, strnlen(name, reader->left) + 1);
    struct lmdb_table *table = reader->bad || name[0] == '=' ? NULL : lmdb_table_find(store, name);
    if (table == NULL || table->runs != NULL) {
        return false;
    }
    table->runs = memory_allocate(sizeof *table->runs);
    table->runs->keys = bytes_read_u64(reader);
    table->usage.buffering = true;
    for (uint32_t left = bytes_read_u32(reader); left > 0; left--) {
        struct run run = {.number = bytes_read_u64(reader)};
        run.entries = bytes_read_u64(reader);
        run.capacity = bytes_read_u64(reader);
        run.level = *bytes_read(reader, 1);
        run.role = *bytes_read(reader, 1);
        if (reader->bad || run.level >= LMDB_LEVELS || !may_follow(table->runs, &run) ||
            (run.number | run.entries | run.capacity) >> (8 * RUN_NUMBER_SIZE) != 0) {
            return false;
        }
        store->next_run = run.number < store->next_run ? store->next_run : run.number + 1;
        (void)insert(table->runs, table->runs->count, run);
    }
    return table->runs->count > 0;
}

/* The Bloom filters are dropped too. A filter that was built in an aborted transaction lacks the
   keys that this transaction had removed. */
enum status lmdb_manifest_load(struct lmdb_store *store, struct error *error)
{
    for (size_t i = 0; i < store->table_count; i++) {
        lmdb_runs_free(store->tables[i]);
    }
    MDB_txn *txn = NULL;
    MDB_val name = {sizeof manifest_name - 1, manifest_name};
    MDB_val value = {0};
    int code = lmdb_read_begin(store, &txn);
    if (code == 0) {
        code = mdb_get(txn, store->metadata, &name, &value);
        struct bytes_reader reader = {.at = value.mv_data, .left = value.mv_size};
        while (code == 0 && reader.left > 0) {
            code = lmdb_has_levels(store) && decode_table(store, &reader) ? 0 : MDB_CORRUPTED;
        }
        lmdb_read_end(store);
    }
    if (code != 0 && code != MDB_NOTFOUND) {
        return lmdb_failed(store, code, "reading the list of sorted runs", error);
    }
    store->manifest_loaded = true;
    store->runs_version++;
    return STATUS_OK;
}
