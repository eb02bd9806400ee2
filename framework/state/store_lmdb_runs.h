/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sorted runs: how a large table takes random keys without writing a page for each of them.
 *
 * A table's entries normally lie in its own LMDB database, its *tree*. While the table is
 * *buffering*, the puts of a transaction go into a *run* instead: a range of keys in a database
 * that all tables share, each key with the run's number in front. So they fill a few adjacent
 * pages. New runs have *level* 0, and each level has a database. Sixteen runs of a level are merged
 * into one of the next. When the runs hold a third as many entries as the tree, the oldest are
 * merged into the tree, where each page then takes about a dozen entries at once. The *manifest*
 * lists the runs of all tables.
 *
 * Runs and manifest change in the same LMDB transactions as all else. So they need no recovery,
 * and a reader in another thread or process sees each commit at once.
 *
 * Invariants
 *  - A table's runs are listed from the oldest to the newest, and the tree is older than all. The
 *    newest that has a key has its value.
 *  - There are no tombstones: a removal deletes the key from each run and from the tree. Scans thus
 *    never pass over deleted keys, and expiry, which goes in key order, stays cheap.
 *  - A merge takes adjacent runs, and moves their entries to the place just before them. It may
 *    therefore pause after any key.
 *  - Whether a table is buffering, and which filters it has, affects speed alone.
 */
#ifndef LEAT_STATE_STORE_LMDB_RUNS_H
#define LEAT_STATE_STORE_LMDB_RUNS_H

#include "state/bloom.h"
#include "state/store_lmdb.h"

#include <string.h>

enum {
    RUN_NUMBER_SIZE = 5,
    RUN_KEY_LIMIT = LMDB_SEGMENT - RUN_NUMBER_SIZE,
    RUN_ENTRY_LIMIT = 512, /* A larger entry costs more in merges than a page of the tree does. */
    HOLDER_TREE = -1,      /* A *holder* is the index of a run, or one of these. */
    HOLDER_NONE = -2
};

/** These numbers are stored. */
enum run_role {
    RUN_IDLE,
    RUN_OPEN,      /* It takes the table's puts. Only the newest run can be open. */
    RUN_TARGET,    /* It is being filled from the runs that follow it. */
    RUN_TO_TARGET, /* It is being merged into the target before it. */
    RUN_TO_TREE    /* It is being merged into the tree. */
};

/** The Bloom filter of a run or a tree. It must get each key that is written there. */
struct key_filter {
    struct bloom bloom;
    bool complete;
    struct buffer from;   /* Until it is complete, it has the keys below this one. */
    uint64_t added;       /* the different keys in it, roughly */
    size_t reserved_size; /* its part of the limit for the filters of trees */
};

struct run {
    uint64_t number;
    uint64_t entries;
    uint64_t capacity; /* the most entries that it had, or will have as a target */
    uint8_t level;
    enum run_role role;
    struct key_filter filter;
};

struct lmdb_runs {
    struct run *items;
    int count;
    uint64_t keys; /* the different keys of runs and tree together */
    struct key_filter tree_filter;
    /* The result of the last lookup, since a put usually follows a get of its key. */
    struct buffer looked_up;
    int holder;
    /* How many entries may be merged now: out of each level but the last, and into the tree. */
    int64_t allowance[LMDB_LEVELS];
};

/** Space for a key as a level's database has it. */
struct run_key {
    uint8_t bytes[LMDB_SEGMENT];
};

static inline struct bytes run_key(struct run_key *space, uint64_t number, struct bytes key)
{
    ensure(key.size <= RUN_KEY_LIMIT);
    put_u64(space->bytes, number << (64 - 8 * RUN_NUMBER_SIZE));
    if (key.size > 0) {
        memcpy(space->bytes + RUN_NUMBER_SIZE, key.data, key.size);
    }
    return (struct bytes){space->bytes, RUN_NUMBER_SIZE + key.size};
}

static inline struct lmdb_store *lmdb_store_of(const struct lmdb_table *table)
{
    return (struct lmdb_store *)table->base.store;
}

/** The database that holds the entries of a run of `table`. */
static inline struct store_table *run_database(const struct lmdb_table *table,
                                               const struct run *run)
{
    return &lmdb_store_of(table)->levels[run->level]->base;
}

/* store_lmdb_filters.c */

static inline void key_filter_add(struct key_filter *filter, struct bytes key)
{
    if (filter->bloom.words != NULL) {
        const struct bloom_key hashed = bloom_key_of(key);
        filter->added += !bloom_may_have(&filter->bloom, hashed);
        bloom_add(&filter->bloom, hashed);
    }
}

static inline bool key_filter_excludes(const struct key_filter *filter, struct bloom_key key)
{
    return filter->complete && !bloom_may_have(&filter->bloom, key);
}

void key_filter_clear(struct key_filter *filter);
/** Call it before a search in a run whose filter is not complete. */
enum status lmdb_extend_run_filter(struct lmdb_table *table, int index, struct error *error);
/** Call it after a search in the tree has found nothing. */
enum status lmdb_extend_tree_filter(struct lmdb_table *table, struct error *error);

/* store_lmdb_manifest.c */

/** Adds an empty run at `index`. The table must have its `runs`. */
struct run *lmdb_run_insert(struct lmdb_table *table, int index, int level, enum run_role role);
/** Takes the empty runs off the list, and frees the table's `runs` with the last. */
void lmdb_runs_prune(struct lmdb_table *table);

/* store_lmdb_merge.c */

enum { WATCH_PUTS = 64 };
/** Makes the table buffer at once if its puts split many pages. Call it after the first put of a
 *  transaction, and after each WATCH_PUTS more. */
void lmdb_watch_splits(struct lmdb_table *table);

/* store_lmdb_runs_scan.c */

/** One input of a merged scan. */
struct run_input {
    struct store_cursor *cursor;
    size_t number_size; /* RUN_NUMBER_SIZE, or 0 for the tree */
    struct bytes key;   /* its next key; null at its end */
    bool taken;         /* `key` was returned, so the cursor must advance. */
    uint64_t taken_count;
};

/** A scan over several holders that returns each key once, with its newest value. */
struct merged_scan {
    bool reverse;
    int count;
    struct run_input inputs[];
};

/** Scans the holders from `first` up to, but without, `end`. The bounds are those of store_scan. */
struct merged_scan *merged_scan_open(struct lmdb_table *table, int first, int end,
                                     struct bytes from, struct bytes to, bool reverse);
/** `value` may be NULL. The key lives until the next call, and the value until any write. */
enum status merged_scan_next(struct merged_scan *scan, struct bytes *key, struct bytes *value,
                             struct error *error);
/** Takes the address of the pointer, as AUTO gives it, and sets that to NULL. */
void merged_scan_close(struct merged_scan **scan);
/** Makes the table's cursors that have `key` still ahead of them seek again. */
void lmdb_cursors_note_write(const struct lmdb_table *table, struct bytes key);

#endif
