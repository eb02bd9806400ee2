/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Store: the seam to a task's durable keyed state: one environment a task, in it named tables and a
 * small table of metadata.
 *
 * Invariants
 *  - Between store_begin and store_commit or store_abort there is one write transaction, the
 *    staging area of one or more of the broker's transactions. Reads through this struct see it.
 *    Readers from outside see committed state only.
 *  - Tables are opened before the first store_begin, in a transaction of their own.
 *  - Keys 1 byte to 64 KiB in byte order, values 0 bytes to 16 MiB; metadata is small.
 *  - One writing process and one thread at a time; the caller locks the directory (directory.h).
 *    Another thread reads through store_snapshot.
 *
 * Errors: STATUS_FATAL with ERROR_CORRUPT (does not open, is truncated; any EIO), ERROR_DISK_FULL,
 * ERROR_DENIED; STATUS_RETRY with ERROR_MAP_FULL: abort, store_grow, again.
 */
#ifndef LEAT_STATE_STORE_H
#define LEAT_STATE_STORE_H

#include "base/bytes.h"
#include "base/status.h"

#include <stdbool.h>
#include <stdint.h>

enum {
    STORE_KEY_LIMIT = 64 * 1024 + 256, /* an operator's longest key, and what a timer adds to it */
    STORE_VALUE_LIMIT = 16 * 1024 * 1024,
    STORE_CHANGES_LIMIT = 100000, /* of a transaction, for views that last: see store_get */
    STORE_REVERSE = 1,            /* scan flags; the same values as LEAT_REVERSE and LEAT_PREFIX */
    STORE_PREFIX = 2
};

struct store;
struct store_table;
struct store_cursor;
struct store_held;

struct store_options {
    bool durable;   /* MDB_NOMETASYNC; else MDB_NOSYNC */
    bool read_only; /* from another process, while a writer runs; takes no lock */
    bool tiny_runs; /* For tests: every table uses sorted runs, of a few entries each. */
};

struct store_ops {
    void (*close)(struct store *);
    enum status (*table_open)(struct store *, const char *name, struct store_table **,
                              struct error *);
    enum status (*table_list)(struct store *, char ***names, size_t *count, struct error *);
    enum status (*begin)(struct store *, struct error *);
    enum status (*commit)(struct store *, struct error *);
    void (*abort)(struct store *);
    enum status (*grow)(struct store *, struct error *);
    bool (*nearly_full)(struct store *);
    bool (*rewrites)(struct store *, size_t keys);
    enum status (*refresh)(struct store *, struct error *);
    enum status (*meta_get)(struct store *, const char *name, struct bytes *value, struct error *);
    enum status (*meta_put)(struct store *, const char *name, struct bytes value, struct error *);
    enum status (*get)(struct store_table *, struct bytes key, struct bytes *value, struct error *);
    enum status (*put)(struct store_table *, struct bytes key, struct bytes value, struct error *);
    enum status (*remove)(struct store_table *, struct bytes key, struct error *);
    enum status (*count)(struct store_table *, uint64_t *count, struct error *);
    enum status (*scan)(struct store_table *, struct bytes from, struct bytes to, uint32_t flags,
                        struct store_cursor **, struct error *);
    enum status (*next)(struct store_cursor *, struct bytes *key, struct bytes *value,
                        struct error *);
    void (*cursor_close)(struct store_cursor *);
    enum status (*sync)(struct store *, struct error *); /* NULL: a commit is durable as it is */
    enum status (*append)(struct store_table *, struct bytes key, struct bytes value,
                          struct error *); /* NULL: as put */
    enum status (*copy)(struct store *, const char *directory, struct error *);
    void (*end_views)(struct store *); /* It is called only while `held` is set. */
    enum status (*snapshot)(struct store *, struct store **, struct error *); /* may be NULL */
    int64_t (*read_ahead)(struct store *, int64_t writes, size_t, int64_t);   /* may be NULL */
    void (*release_pages)(struct store *);                                    /* may be NULL */
    enum status (*tables_create)(struct store *, const char *const *names, size_t count,
                                 struct error *); /* may be NULL */
};

struct store {
    const struct store_ops *ops;
    struct store_held *held;     /* values that the store has copied to keep their views valid */
    void (*closing)(void *self); /* It is called first in store_close; may be NULL. */
    void *closing_self;
    /* About how many bytes its changed pages take in memory. A commit does not lower that, since
       the memory is kept for the next transaction. The store updates it every few writes. */
    size_t page_memory;
};
struct store_table {
    struct store *store;
};
struct store_cursor {
    struct store *store;
};

/** Opens the environment in an existing directory, after a check of its size and meta pages.
 *  Another open in this process of the same directory is a bug. read_only: STATUS_NOT_FOUND if
 *  nothing is there. */
enum status store_lmdb_open(const char *directory, const struct store_options *options,
                            struct store **store, struct error *error);

/** Aborts an open transaction; takes NULL. A `fast` store is synced when it has commits that
 * store_sync has not seen; a failure of that is logged. Close cursors before. */
static inline void store_close(struct store *store)
{
    if (store != NULL && store->closing != NULL) {
        store->closing(store->closing_self);
    }
    if (store != NULL) {
        store->ops->close(store);
    }
}
/** Gives one other thread the newest commit of a writer's store, as a read_only store that ends
 * with store_close. There is one snapshot at a time. The writer waits for its end before it closes
 * the store, adds a table or changes the map, and no snapshot begins while the writer waits. The
 * caller must keep the store from closing during this call. */
static inline enum status store_snapshot(struct store *store, struct store **snapshot,
                                         struct error *error)
{
    ensure(store->ops->snapshot != NULL);
    return store->ops->snapshot(store, snapshot, error);
}
/** Before so many writes at random places, asks the system to read the store into its cache, if
 * that is quicker than page by page and there is memory for so many `stores` of its size. One call
 * does a part: begin with `from` 0, and go on with the result until it is STORE_READ_AHEAD_DONE. */
enum { STORE_READ_AHEAD_DONE = -1 };
static inline int64_t store_read_ahead(struct store *store, int64_t writes, size_t stores,
                                       int64_t from)
{
    return store->ops->read_ahead == NULL ? STORE_READ_AHEAD_DONE
                                          : store->ops->read_ahead(store, writes, stores, from);
}
/** Opens a table, and creates it if missing (read_only: STATUS_NOT_FOUND). It lives until
 *  store_close; the same name gives the same table. Not inside a transaction. */
static inline enum status store_table_open(struct store *store, const char *name,
                                           struct store_table **table, struct error *error)
{
    return store->ops->table_open(store, name, table, error);
}
/** Creates those of the tables that are missing with one sync, where store_table_open takes one for
 * each. The names must differ. Not inside a transaction; read_only: does nothing. */
static inline enum status store_tables_create(struct store *store, const char *const *names,
                                              size_t count, struct error *error)
{
    return store->ops->tables_create == NULL
               ? STATUS_OK
               : store->ops->tables_create(store, names, count, error);
}
/** Names of all tables in byte order; free each and the array. */
static inline enum status store_table_list(struct store *store, char ***names, size_t *count,
                                           struct error *error)
{
    return store->ops->table_list(store, names, count, error);
}
static inline enum status store_begin(struct store *store, struct error *error)
{
    return store->ops->begin(store, error);
}
/** On any error the transaction is gone. Nothing of it is kept, or after ERROR_MEMORY perhaps
 * all. */
static inline enum status store_commit(struct store *store, struct error *error)
{
    return store->ops->commit(store, error);
}
/** Aborts the open transaction, if there is one. */
static inline void store_abort(struct store *store)
{
    store->ops->abort(store);
}
/** Puts all commits on disk, after which directory_clear_boot may be called. Not inside a
 *  transaction, not read_only. */
static inline enum status store_sync(struct store *store, struct error *error)
{
    return store->ops->sync == NULL ? STATUS_OK : store->ops->sync(store, error);
}
/** Frees the `page_memory`, which takes about as long as an open. Not inside a transaction. It ends
 *  all views. */
static inline void store_release_pages(struct store *store)
{
    if (store->ops->release_pages != NULL) {
        store->ops->release_pages(store);
    }
    store->page_memory = 0;
}
/** Doubles the map. Not inside a transaction. */
static inline enum status store_grow(struct store *store, struct error *error)
{
    return store->ops->grow(store, error);
}
/** Whether less than a quarter of the map is free. Then call store_grow between transactions. */
static inline bool store_nearly_full(struct store *store)
{
    return store->ops->nearly_full(store);
}
/** In a transaction: whether a commit of so many changed keys may write most of a large store anew.
 * Then more changes would add little to its cost, and to the memory until then. */
static inline bool store_rewrites(struct store *store, size_t keys)
{
    return store->ops->rewrites(store, keys);
}
/** read_only: gives back the snapshot that the first read took, which keeps the writer from reusing
 * pages. The next read sees the newest commit. Open cursors must be closed. */
static inline enum status store_refresh(struct store *store, struct error *error)
{
    return store->ops->refresh(store, error);
}
/** read_only: copies the newest commit into `directory`, also while a writer runs, as a store that
 * goes on from there. A store that was there is replaced at once or not at all; ERROR_LOCKED if it
 * is in use. Open cursors must be closed. */
static inline enum status store_copy(struct store *store, const char *directory,
                                     struct error *error)
{
    return store->ops->copy(store, directory, error);
}
/** STATUS_NOT_FOUND if absent. The view lives until the next write or the end of the transaction;
 * outside a transaction, until the next call on the store. */
static inline enum status store_meta_get(struct store *store, const char *name, struct bytes *value,
                                         struct error *error)
{
    return store->ops->meta_get(store, name, value, error);
}
/** Inside a transaction. */
static inline enum status store_meta_put(struct store *store, const char *name, struct bytes value,
                                         struct error *error)
{
    return store->ops->meta_put(store, name, value, error);
}
/** STATUS_NOT_FOUND if absent. Reads see the open transaction, or the newest commit when none is
 * open. The view lives until the next write to the table, or the end of the transaction; outside
 * one, until the next call on the store. In a transaction that changes many more keys than
 * STORE_CHANGES_LIMIT it lives until the next write to any table: LMDB then writes changed pages
 * out, and gives their memory back. */
static inline enum status store_get(struct store_table *table, struct bytes key,
                                    struct bytes *value, struct error *error)
{
    return table->store->ops->get(table, key, value, error);
}
/** Ends all views but those of open cursors, and frees what the store has copied for them. Call it
 * regularly in a transaction that reads much. Takes NULL. */
static inline void store_end_views(struct store *store)
{
    if (store != NULL && store->held != NULL) {
        store->ops->end_views(store);
    }
}
/** Inside a transaction. Sizes are the caller's to check (STORE_KEY_LIMIT, STORE_VALUE_LIMIT).
 * `key` and `value` may not be views into this store. */
static inline enum status store_put(struct store_table *table, struct bytes key, struct bytes value,
                                    struct error *error)
{
    return table->store->ops->put(table, key, value, error);
}
/** As store_put, faster and in less space, for a key that is larger than all in the table. */
static inline enum status store_append(struct store_table *table, struct bytes key,
                                       struct bytes value, struct error *error)
{
    const struct store_ops *ops = table->store->ops;
    return (ops->append == NULL ? ops->put : ops->append)(table, key, value, error);
}
/** Inside a transaction. STATUS_OK also if absent. */
static inline enum status store_remove(struct store_table *table, struct bytes key,
                                       struct error *error)
{
    return table->store->ops->remove(table, key, error);
}
static inline enum status store_count(struct store_table *table, uint64_t *count,
                                      struct error *error)
{
    return table->store->ops->count(table, count, error);
}
/** Byte order over [from, to), null = open end; STORE_REVERSE from the largest down; STORE_PREFIX:
 *  `from` is the prefix. Copies the bounds. Stays valid across writes and sees those ahead of it;
 *  must be closed before the transaction ends. */
static inline enum status store_scan(struct store_table *table, struct bytes from, struct bytes to,
                                     uint32_t flags, struct store_cursor **cursor,
                                     struct error *error)
{
    return table->store->ops->scan(table, from, to, flags, cursor, error);
}
/** STATUS_NOT_FOUND at the end. Views as store_get's, and until the next call on this cursor. */
static inline enum status store_next(struct store_cursor *cursor, struct bytes *key,
                                     struct bytes *value, struct error *error)
{
    return cursor->store->ops->next(cursor, key, value, error);
}
/** Takes NULL. */
static inline void store_cursor_close(struct store_cursor *cursor)
{
    if (cursor != NULL) {
        cursor->store->ops->cursor_close(cursor);
    }
}

#endif
