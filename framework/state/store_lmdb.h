/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the files of the LMDB store share. Only store_lmdb*.c may include it.
 *
 * Layout of an environment: one LMDB database a table, under the table's name; two reserved ones,
 * whose names no table may begin with ('='): "=metadata" (name -> value; "=size" is the file's size
 * seen at the begin of the last commit) and "=long" (keys of more than LMDB_SEGMENT bytes, see
 * store_lmdb_long.c). A store with a large table may also have one database for each level of
 * sorted runs (store_lmdb_runs.h). Those are among `tables`, but no caller sees them.
 *
 * Invariants
 *  - A key of at most LMDB_SEGMENT bytes is itself the LMDB key. Any longer key is a *link*: its
 *    first LMDB_SEGMENT bytes and one mark byte. So an LMDB key is a link exactly if it is longer
 *    than a segment.
 *  - `write` is the only transaction alive between two calls. The reader is reset at the end of
 *    each call, except in a read-only store, where it is the snapshot that store_refresh renews.
 *  - In `write`, no view points into "=long": all tables share its pages, and a write moves the
 *    other entries of its page. Such a value is copied, and *held* until its view ends.
 *  - No MDB_cursor outlives the transaction it was opened in, except the ones of the reader.
 */
#ifndef LEAT_STATE_STORE_LMDB_H
#define LEAT_STATE_STORE_LMDB_H

#include "base/lmdb_check.h"
#include "state/store.h"
#include "state/store_limits.h"

#include <lmdb.h>

#include <pthread.h>
#include <sys/types.h>

enum {
    LMDB_SEGMENT = 400,
    LMDB_RESERVED = 2, /* The store needs so many LMDB databases for itself. */
    LMDB_TABLES = STORE_TABLE_LIMIT + LMDB_RESERVED, /* All databases, without the levels. */
    LMDB_LEVELS = 5,
    LMDB_MARK = 0x01
};

#define LMDB_LONG "=long"
#define LMDB_LEVEL "=level" /* A digit follows this prefix. */
#define LMDB_LOCK_FILE "lock.mdb"

struct lmdb_activity {
    int64_t puts, appends, removals, scans;
    int64_t size;  /* of the keys and values that were put */
    int64_t pages; /* of the table's tree, that the puts changed */
};

/** How a table is used, from which store_lmdb_merge.c decides whether it gets sorted runs. */
struct lmdb_usage {
    struct lmdb_activity current; /* since the last commit */
    struct lmdb_activity sample;
    int64_t scan_debt; /* the writes that would make up for the cost of merged scans */
    int64_t watched_pages, watched_size; /* the leaves and `current.size` at lmdb_watch_splits */
    bool buffering;
};

struct lmdb_table {
    struct store_table base;
    char *name;
    MDB_dbi dbi;
    struct lmdb_runs *runs; /* NULL if all entries are in the tree */
    struct lmdb_usage usage;
    long page_faults;         /* of the thread, at the last lmdb_prefetch */
    uint64_t writes;          /* changes, to tell a scan that it must seek again */
    MDB_cursor *cursor;       /* of the write transaction; opened by the first use in it */
    struct lmdb_cursor *idle; /* a scan that was closed, kept for the next one; NULL = none */
    bool at_key;              /* `cursor` stands on `key`, whose value has `value_size` bytes */
    bool misses_key;          /* The table lacks `key`. */
    size_t value_size;
    size_t key_size;
    uint8_t key[LMDB_SEGMENT];
};

struct lmdb_cursor {
    struct store_cursor base;
    struct lmdb_table *table;
    struct lmdb_cursor *previous, *next;
    bool reverse, started, ended;
    bool from_open, to_open;
    uint64_t returned; /* the entries so far */
    struct buffer from, to;
    struct buffer last;      /* the key that the last call returned */
    struct buffer work;      /* where the next one is put together */
    struct store_held *held; /* the value that the last call returned, if it is a copy */
    MDB_cursor *top, *deep;
    bool of_write;              /* `top` and `deep` belong to the write transaction. */
    bool on_direct;             /* `top` is on `last`, unless the next two are outdated. */
    uint64_t writes;            /* table->writes */
    uint64_t version;           /* store->version */
    struct merged_scan *merged; /* of a table with runs; NULL if it must seek */
    uint64_t runs_version;      /* store->runs_version when `merged` was opened */
};

/** What store_lmdb_dirty.c knows of the pages that the open transaction has changed. */
struct lmdb_dirty {
    uint64_t *marks;    /* a bit for each page of memory that was written to */
    size_t marked;      /* the bits that are set */
    size_t unmarked;    /* pages that were changed without a mark */
    size_t first_pages; /* the pages of all tables at the begin */
    size_t uncounted;   /* writes since `page_memory` was updated */
    size_t size;        /* the estimate at that update, in bytes */
};

struct lmdb_store {
    struct store base;
    char *path;
    MDB_env *env;
    int file; /* LMDB's own descriptor of data.mdb */
    bool read_only, durable;
    bool unsynced; /* a commit of a `fast` store is not known to be on disk */
    bool no_lock;  /* read-only without LMDB's lock file: only while no writer lives */
    MDB_txn *write, *reader;
    bool reading; /* the reader is live */
    MDB_dbi metadata, deep;
    struct lmdb_table **tables;
    size_t table_count;
    struct lmdb_cursor *cursors;
    uint64_t version;      /* counts begins, ends and renewals of transactions */
    uint64_t size_stored;  /* what "=size" says, in the last commit */
    uint64_t size_pending; /* what it says in the open transaction */
    size_t puts;           /* of the open transaction */
    struct lmdb_dirty dirty;
    struct lmdb_table *levels[LMDB_LEVELS];
    size_t level_count;
    bool tiny_runs;
    bool manifest_loaded;  /* The `runs` of the tables are those that a read would find. */
    uint64_t runs_version; /* counts merges, and loads of the manifest */
    uint64_t next_run;
    struct error merge_failure; /* It happened after a commit, and the next begin returns it. */
    int64_t readers_checked_us;
    pthread_rwlock_t sharing;    /* between a writer and its snapshot */
    struct lmdb_store *snapshot; /* of a writer, once one was taken; guarded by `sharing` */
    struct lmdb_store *writer;   /* NULL unless this is a snapshot */
};

static inline bool lmdb_has_levels(const struct lmdb_store *store)
{
    return store->level_count == LMDB_LEVELS;
}

/* store_lmdb.c */

/** Fills `error` from an LMDB code other than MDB_NOTFOUND. */
enum status lmdb_failed(const struct lmdb_store *store, int code, const char *what,
                        struct error *error);
/** The transaction to read in: the open one, or the reader, made live. Pair with lmdb_read_end. */
int lmdb_read_begin(struct lmdb_store *store, MDB_txn **txn);
void lmdb_read_end(struct lmdb_store *store);

/** NULL if the store has no such table. */
struct lmdb_table *lmdb_table_find(const struct lmdb_store *store, const char *name);
/** Writes the row "=size". */
int lmdb_put_size(MDB_txn *txn, MDB_dbi metadata, uint64_t size, bool has_runs);

/** These are as in store.h, but for the table's own database alone, without its runs. */
enum status lmdb_tree_get(struct store_table *base, struct bytes key, struct bytes *value,
                          struct error *error);
enum status lmdb_tree_put(struct store_table *base, struct bytes key, struct bytes value,
                          struct error *error);
enum status lmdb_tree_remove(struct store_table *base, struct bytes key, struct error *error);
enum status lmdb_tree_count(struct store_table *base, uint64_t *count, struct error *error);
/** Removes so many entries from `start` on. None may have a long key. */
enum status lmdb_tree_remove_from(struct store_table *base, struct bytes start, uint64_t count,
                                  struct error *error);

extern const struct store_ops lmdb_store_ops;

/* store_lmdb_runs.c and store_lmdb_runs_scan.c have these functions of store.h. */

enum status lmdb_get(struct store_table *base, struct bytes key, struct bytes *value,
                     struct error *error);
enum status lmdb_put(struct store_table *base, struct bytes key, struct bytes value,
                     struct error *error);
enum status lmdb_remove(struct store_table *base, struct bytes key, struct error *error);
enum status lmdb_count(struct store_table *base, uint64_t *count, struct error *error);
enum status lmdb_scan(struct store_table *base, struct bytes from, struct bytes to, uint32_t flags,
                      struct store_cursor **cursor, struct error *error);
enum status lmdb_next(struct store_cursor *base, struct bytes *key, struct bytes *value,
                      struct error *error);
void lmdb_cursor_close(struct store_cursor *base);

/* store_lmdb_manifest.c */

/** Replaces the `runs` of all tables with the stored ones. */
enum status lmdb_manifest_load(struct lmdb_store *store, struct error *error);
static inline enum status lmdb_manifest_require(struct lmdb_store *store, struct error *error)
{
    return store->manifest_loaded ? STATUS_OK : lmdb_manifest_load(store, error);
}
/** Stores the `runs` of all tables in the open transaction. */
enum status lmdb_manifest_save(struct lmdb_store *store, struct error *error);
void lmdb_runs_free(struct lmdb_table *table);

/* store_lmdb_merge.c */

/** Before the caller's transaction commits: begins the merges that are due, and returns whether
 *  the store needs the databases of the levels. */
bool lmdb_merge_plan(struct lmdb_store *store);
/** Takes a step of each merge in the open transaction. Sets `behind` if another transaction
 *  is needed to keep pace with the puts. */
enum status lmdb_merge(struct lmdb_store *store, bool *behind, struct error *error);

/* store_lmdb_open.c */

/** Makes the reader live on the newest commit, taking over a larger map if the writer made one. */
int lmdb_renew(struct lmdb_store *store);
/** LMDB writes a changed page to a new place. The old one would stay in the memory of this process,
 * which then holds a busy store three times. A new map of the same size has none of them. */
void lmdb_map_anew(struct lmdb_store *store);
/** See store_release_pages. */
void lmdb_release_pages(struct store *store);
/** Gives a reader's snapshot back: the next read takes the newest commit. */
enum status lmdb_release_snapshot(struct lmdb_store *store, struct error *error);
/** See store_copy. */
enum status lmdb_copy(struct store *store, const char *directory, struct error *error);
/** A reader learns of the tables that the writer made since. */
int lmdb_find_new_tables(struct lmdb_store *store);
/** Opens the database of a table as mdb_dbi_open does, with a faster comparison of keys. */
int lmdb_open_database(MDB_txn *txn, const char *name, unsigned flags, MDB_dbi *dbi);
struct lmdb_table *lmdb_table_add(struct lmdb_store *store, const char *name, MDB_dbi dbi);
/** Closes the environment and frees the store; no transaction is open but the reader. */
void lmdb_finish(struct lmdb_store *store);

/* store_lmdb_dirty.c */

/** A write transaction has begun. */
void lmdb_dirty_begin(struct lmdb_store *store);
/** Notes a put or removal that has left `cursor` on its page. A long key has none: then `size` is
 *  that of key and value. */
void lmdb_dirty_note(struct lmdb_store *store, MDB_cursor *cursor, size_t size);
/** Updates `page_memory`, in a write transaction. */
void lmdb_dirty_count(struct lmdb_store *store);

/* store_lmdb_ahead.c */

/** See store_read_ahead. */
int64_t lmdb_read_ahead(struct store *store, int64_t writes, size_t stores, int64_t from);

/* store_lmdb_prefetch.c */

enum { PREFETCH_EVERY = 32, LONG_SCAN = 128 }; /* entries */
enum { PREFETCH_LEAVES = 64 };

struct lmdb_leaves {
    size_t count, page_size;
    uint64_t numbers[PREFETCH_LEAVES];
};

/** The pages in which the last commit has left the entries from that key on, in their order. */
struct lmdb_leaves lmdb_leaves_from(struct lmdb_table *table, struct bytes from);
/** Begins to read the leaves of the table's own database from that key on. Work in key order calls
 *  it after each PREFETCH_EVERY entries. False: the store seems cached, so nothing is read. */
bool lmdb_prefetch(struct lmdb_table *table, struct bytes from);

/* store_lmdb_snapshot.c */

void lmdb_sharing_init(struct lmdb_store *store);
/** Waits until the writer's snapshot has ended, and lets none begin until lmdb_unlock_sharing. */
void lmdb_exclude_snapshot(struct lmdb_store *store);
void lmdb_unlock_sharing(struct lmdb_store *store);
/** See store_snapshot. */
enum status lmdb_snapshot(struct store *base, struct store **out, struct error *error);
void lmdb_snapshot_end(struct lmdb_store *snapshot);

/* store_lmdb_long.c */

int lmdb_long_get(struct lmdb_table *table, MDB_txn *txn, struct bytes key, MDB_val *value);
int lmdb_long_put(struct lmdb_table *table, struct bytes key, MDB_val value);
int lmdb_long_remove(struct lmdb_table *table, struct bytes key);
/** Keys of `table` less its LMDB entries: what its long keys add to the count. */
int lmdb_long_surplus(struct lmdb_table *table, MDB_txn *txn, int64_t *surplus);
/** The first key of the walk beyond `key`, or at it if `inclusive`; from the very end if `open`.
 * The found key is put into cursor->work. `key` may not lie in there. Sets cursor->on_direct. */
int lmdb_long_seek(struct lmdb_cursor *cursor, struct bytes key, bool open, bool inclusive,
                   MDB_val *value);
/** The key at cursor->top with its value, or the nearest key under it when it is a link. */
int lmdb_long_enter(struct lmdb_cursor *cursor, MDB_val key, MDB_val *value);

/** Points `value` to a copy of it, which is put in front of the list. */
void lmdb_long_hold(struct store_held **list, MDB_val *value);
static inline void lmdb_hold(struct store_held **list, struct bytes *value)
{
    MDB_val held = {value->size, (void *)(uintptr_t)value->data};
    lmdb_long_hold(list, &held);
    value->data = held.mv_data;
}
/** Moves the copies of one list to another. */
void lmdb_long_hand_over(struct store_held **from, struct store_held **to);
/** Frees the copies of a list. */
void lmdb_long_release(struct store_held **list);

/* store_lmdb_scan.c scans a table's own database, without its runs. */

struct store_cursor *lmdb_tree_scan(struct store_table *base, struct bytes from, struct bytes to,
                                    uint32_t flags);
enum status lmdb_tree_next(struct store_cursor *base, struct bytes *key, struct bytes *value,
                           struct error *error);
/** Reads the value of the key that was returned last once more. That key must still exist. */
enum status lmdb_tree_value(struct store_cursor *base, struct bytes *value, struct error *error);
void lmdb_tree_cursor_close(struct store_cursor *base);
/** Takes NULL. */
void lmdb_cursor_free(struct lmdb_cursor *cursor);
/** Before the write transaction ends: its MDB_cursors go with it; the scans seek again if used. */
void lmdb_cursors_detach(struct lmdb_store *store);

#endif
