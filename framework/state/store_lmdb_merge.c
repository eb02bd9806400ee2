/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides at each commit which tables are buffering, and merges their sorted runs
 * (store_lmdb_runs.h).
 *
 * Each put earns the merges of its table an *allowance* of entries. So they keep pace with the
 * input, and no commit takes much longer than its own puts did. A *step* is the part of a merge in
 * one LMDB transaction. It changes a page or two of each run however little it moves, so the
 * allowance is saved up until a step is worth that.
 */
#include "base/bounds.h"
#include "base/try.h"
#include "state/store_lmdb_runs.h"

enum {
    /* A merge has the number of the level that it reads, or this one if it writes to the tree. */
    INTO_TREE = LMDB_LEVELS - 1,
    PAGE_SIZE = 4096,
    LARGE_TABLE_PAGES = 512,
    MOST_RUN_ENTRIES = 2 << 20, /* This limit for one table bounds the memory of its filters. */
    SAMPLE_PUTS = 128,
    /* What runs cost, against which the pages that puts change in the tree are weighed. */
    COMMIT_PAGES = 2,
    PUTS_PER_PAGE = 3, /* So many puts take as much CPU time in runs as one changed page does. */
    WRITE_FACTOR = 10, /* Each byte of a put is written about so often. */
    SCAN_WRITES = 8,   /* A merged scan takes the time that so many writes save. */
    SCAN_REMOVAL_LIMIT = 4096,
    LEAST_STEP_MEMORY = 1 << 20,
    MOST_STEP_MEMORY = 8 << 20
};

struct run_sizes {
    uint64_t least_run; /* A run with fewer entries stays open for the next transaction. */
    int fan_in;
    uint64_t tree_ratio;           /* The runs may hold one entry for so many of the tree. */
    int64_t least_step, most_step; /* entries */
};

static const struct run_sizes *sizes_of(const struct lmdb_table *table)
{
    static const struct run_sizes usual = {32, 16, 3, 2048, INT64_MAX};
    static const struct run_sizes tiny = {2, 2, 1, 2, 5};
    return lmdb_store_of(table)->tiny_runs ? &tiny : &usual;
}

/* ---- Which tables are buffering ---- */

static int64_t leaf_pages(const MDB_stat *tree)
{
    return (int64_t)(tree->ms_leaf_pages * tree->ms_psize / PAGE_SIZE);
}

/* A restore leaves full pages, so each new key splits one. If the table waited for its commit to
   begin buffering, a few per cent more keys would double its size. */
void lmdb_watch_splits(struct lmdb_table *table)
{
    const struct lmdb_store *store = lmdb_store_of(table);
    struct lmdb_usage *usage = &table->usage;
    MDB_stat tree;
    if (!lmdb_has_levels(store) || mdb_stat(store->write, table->dbi, &tree) != 0) {
        return;
    }
    int64_t pages = leaf_pages(&tree);
    int64_t splits = pages - usage->watched_pages;
    if (usage->current.puts > 1 && pages >= LARGE_TABLE_PAGES &&
        usage->scan_debt < SCAN_REMOVAL_LIMIT / 4 && splits > WATCH_PUTS / 2 &&
        splits * PAGE_SIZE > (usage->current.size - usage->watched_size) * WRITE_FACTOR) {
        usage->buffering = true;
    }
    usage->watched_pages = pages;
    usage->watched_size = usage->current.size;
}

/* Adds the transaction to the table's sample. True: the sample is complete, and its puts changed
   so many pages of the tree that runs would have been cheaper. */
static bool puts_are_scattered(struct lmdb_usage *usage)
{
    struct lmdb_activity *sample = &usage->sample;
    sample->puts += usage->current.puts;
    sample->size += usage->current.size;
    sample->pages += larger(usage->current.pages - COMMIT_PAGES, 0);
    if (sample->puts < SAMPLE_PUTS) {
        return false;
    }
    bool scattered = sample->pages * PUTS_PER_PAGE > sample->puts &&
                     sample->pages * PAGE_SIZE > sample->size * WRITE_FACTOR;
    *sample = (struct lmdb_activity){0};
    return scattered;
}

/* Scans often come in bursts, as when a window closes. Their *debt*, which is the number of writes
   that would make up for the cost of merged scans, is therefore remembered for as many writes as
   the table has entries. The limits at which buffering begins and ends lie apart, since each end
   rewrites the tree. */
static bool should_buffer(struct lmdb_usage *usage, const MDB_stat *tree)
{
    const struct lmdb_activity *current = &usage->current;
    int64_t pages = leaf_pages(tree);
    int64_t debt =
        usage->scan_debt + current->scans * SCAN_WRITES - current->puts - current->removals;
    usage->scan_debt = smaller(larger(debt, 0), (int64_t)tree->ms_entries + SCAN_REMOVAL_LIMIT);
    if (usage->buffering) {
        return usage->scan_debt < SCAN_REMOVAL_LIMIT && pages >= LARGE_TABLE_PAGES / 2 &&
               current->puts < 2 * pages * PUTS_PER_PAGE;
    }
    return puts_are_scattered(usage) && usage->scan_debt == 0 && pages >= LARGE_TABLE_PAGES;
}

/* ---- Beginning merges ---- */

/* A span is a sequence of adjacent runs. */
struct span {
    int first, end;
    uint64_t entries;
};

/* Returns the first span whose runs have that role. A negative `level` stands for any. */
static struct span find_runs(const struct lmdb_runs *runs, enum run_role role, int level)
{
    struct span span = {0};
    for (int i = 0; i < runs->count; i++) {
        const struct run *run = &runs->items[i];
        if (run->role == role && (level < 0 || run->level == level)) {
            span.first = span.end == 0 ? i : span.first;
            span.end = i + 1;
            span.entries += run->entries;
        } else if (span.end > 0) {
            break;
        }
    }
    return span;
}

static struct span find_sources(const struct lmdb_runs *runs, int merge)
{
    return merge == INTO_TREE ? find_runs(runs, RUN_TO_TREE, -1)
                              : find_runs(runs, RUN_TO_TARGET, merge);
}

static void begin_level_merge(struct lmdb_table *table, int level)
{
    struct lmdb_runs *runs = table->runs;
    const struct span idle = find_runs(runs, RUN_IDLE, level);
    if (idle.end - idle.first < sizes_of(table)->fan_in || find_sources(runs, level).end > 0) {
        return;
    }
    for (int i = idle.first; i < idle.end; i++) {
        runs->items[i].role = RUN_TO_TARGET;
    }
    struct run *target = lmdb_run_insert(table, idle.first, level + 1, RUN_TARGET);
    target->capacity = idle.entries;
    target->filter = (struct key_filter){.bloom = bloom_create(idle.entries), .complete = true};
}

/* A buffering table keeps its newest runs out of this merge. They are many and small, and would add
   their pages to each step. */
static void begin_tree_merge(const struct lmdb_table *table, const MDB_stat *tree)
{
    const struct lmdb_runs *runs = table->runs;
    const struct run_sizes *sizes = sizes_of(table);
    const struct span idle = find_runs(runs, RUN_IDLE, -1);
    const struct span last_level = find_runs(runs, RUN_IDLE, LMDB_LEVELS - 1);
    bool due = !table->usage.buffering || idle.entries * sizes->tree_ratio >= tree->ms_entries ||
               idle.entries >= MOST_RUN_ENTRIES ||
               last_level.end - last_level.first >= sizes->fan_in;
    if (!due || idle.first > 0) {
        return;
    }
    uint64_t left = idle.entries;
    uint64_t kept = table->usage.buffering ? idle.entries / 16 : 0;
    for (int i = 0; i < idle.end && left > kept; i++) {
        runs->items[i].role = RUN_TO_TREE;
        left -= runs->items[i].entries;
    }
}

/* The merge into the tree writes the most, so it is spread over most of the time until the next
   such merge. Once a table has stopped buffering, its runs only slow it down, so any use of the
   table speeds up their merge. */
static void grant_allowance(const struct lmdb_table *table)
{
    const struct lmdb_activity *current = &table->usage.current;
    int64_t step = sizes_of(table)->least_step;
    for (int merge = 0; merge < LMDB_LEVELS; merge++) {
        int64_t earned = !table->usage.buffering ? step + 4 * (current->puts + current->scans)
                         : merge == INTO_TREE    ? current->puts + (current->puts + 7) / 8
                                                 : 4 * current->puts;
        int64_t *allowance = &table->runs->allowance[merge];
        *allowance = smaller(*allowance, 2 * step) + earned;
    }
}

static void plan_table(struct lmdb_table *table, const MDB_stat *tree)
{
    struct run *newest = &table->runs->items[table->runs->count - 1];
    if (newest->role == RUN_OPEN &&
        (newest->entries >= sizes_of(table)->least_run || !table->usage.buffering)) {
        newest->role = RUN_IDLE;
    }
    begin_tree_merge(table, tree);
    for (int level = 0; level < INTO_TREE && table->usage.buffering; level++) {
        begin_level_merge(table, level);
    }
    grant_allowance(table);
}

bool lmdb_merge_plan(struct lmdb_store *store)
{
    bool needs_levels = false;
    for (size_t i = 0; i < store->table_count; i++) {
        struct lmdb_table *table = store->tables[i];
        MDB_stat tree;
        if (table->runs != NULL) {
            lmdb_runs_prune(table);
        }
        if (table->name[0] == '=' || mdb_stat(store->write, table->dbi, &tree) != 0) {
            continue; /* The commit will report the error. */
        }
        table->usage.buffering = store->tiny_runs || should_buffer(&table->usage, &tree);
        bool restored = table->usage.current.appends > 0 && leaf_pages(&tree) >= LARGE_TABLE_PAGES;
        needs_levels = needs_levels || table->usage.buffering || restored;
        if (table->runs != NULL) {
            plan_table(table, &tree);
        }
        table->usage.current = (struct lmdb_activity){0};
    }
    return needs_levels;
}

/* ---- Steps ---- */

/* `target` is NULL for the tree. The value is copied, since a write may free the page of a view. */
static enum status write_entry(struct lmdb_table *table, struct run *target, struct bytes key,
                               struct bytes value, struct error *error)
{
    uint8_t copy[RUN_ENTRY_LIMIT];
    value.data = memcpy(copy, value.data, value.size);
    key_filter_add(target == NULL ? &table->runs->tree_filter : &target->filter, key);
    if (target == NULL) {
        return lmdb_tree_put(&table->base, key, value, error);
    }
    struct run_key space;
    target->entries++;
    return lmdb_tree_put(run_database(table, target), run_key(&space, target->number, key), value,
                         error);
}

/* Deletes what the scan has taken from its runs, of which `run` is the first. */
static enum status delete_taken(struct lmdb_table *table, struct run *run,
                                const struct merged_scan *scan, struct error *error)
{
    for (int i = 0; i < scan->count; i++, run++) {
        const struct run_input *input = &scan->inputs[i];
        if (input->taken_count > run->entries ||
            (input->key.data == NULL && input->taken_count < run->entries)) {
            return lmdb_failed(lmdb_store_of(table), MDB_CORRUPTED, "merging", error);
        }
        struct run_key space;
        struct bytes start = run_key(&space, run->number, (struct bytes){0});
        TRY(lmdb_tree_remove_from(run_database(table, run), start, input->taken_count, error));
        run->entries -= input->taken_count;
    }
    return STATUS_OK;
}

/* Moves the smallest keys of the sources, until the allowance is used up or the transaction takes
   `memory` bytes. */
static enum status step(struct lmdb_table *table, int merge, struct span sources, size_t memory,
                        struct error *error)
{
    struct run *first = &table->runs->items[sources.first];
    int64_t *allowance = &table->runs->allowance[merge];
    int64_t rest = larger(*allowance - sizes_of(table)->most_step, 0);
    const struct bytes all = {0};
    AUTO(merged_scan_close)
    struct merged_scan *scan = merged_scan_open(table, sources.first, sources.end, all, all, false);
    do {
        struct bytes key;
        struct bytes value;
        enum status status = merged_scan_next(scan, &key, &value, error);
        if (status == STATUS_NOT_FOUND) {
            break;
        }
        TRY(status);
        if (merge == INTO_TREE && *allowance % PREFETCH_EVERY == 0) {
            (void)lmdb_prefetch(table, key);
        }
        TRY(write_entry(table, merge == INTO_TREE ? NULL : first - 1, key, value, error));
    } while (--*allowance > rest && lmdb_store_of(table)->dirty.size < memory);
    return delete_taken(table, first, scan, error);
}

static enum status merge_table(struct lmdb_table *table, size_t memory, bool *behind,
                               struct error *error)
{
    const struct lmdb_runs *runs = table->runs;
    int64_t least = sizes_of(table)->least_step;
    for (int merge = 0; merge < LMDB_LEVELS; merge++) {
        const struct span sources = find_sources(runs, merge);
        if (sources.entries > 0 && lmdb_store_of(table)->dirty.size < memory &&
            runs->allowance[merge] >= smaller(least, (int64_t)sources.entries)) {
            TRY(step(table, merge, sources, memory, error));
        }
        *behind = *behind ||
                  (runs->allowance[merge] > 2 * least && find_sources(runs, merge).entries > 0);
    }
    lmdb_runs_prune(table);
    return STATUS_OK;
}

/* Steps may use the memory that LMDB has kept from earlier transactions. They leave a margin, since
   a step ends only after it has passed its limit, and the limit would otherwise creep up. */
enum status lmdb_merge(struct lmdb_store *store, bool *behind, struct error *error)
{
    int64_t kept = (int64_t)store->base.page_memory / 2;
    size_t memory = (size_t)smaller(larger(kept, LEAST_STEP_MEMORY), MOST_STEP_MEMORY);
    store->runs_version++;
    for (size_t i = 0; i < store->table_count; i++) {
        if (store->tables[i]->runs != NULL) {
            TRY(merge_table(store->tables[i], memory, behind, error));
        }
    }
    return STATUS_OK;
}
