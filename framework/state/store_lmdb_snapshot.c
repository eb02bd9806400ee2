/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Snapshots: how another thread reads the environment that a writer has open. LMDB forbids a second
 * open in one process, so a snapshot is a read_only store with the writer's environment, and with
 * a transaction and tables of its own. It is kept for the next use, because a transaction has room
 * for all LMDB_TABLES databases.
 *
 * Invariant: a snapshot holds the writer's `sharing` for reading, from its begin to its end.
 */
#include "state/store_lmdb.h"

#include <stdlib.h>

/* A plain lock would let a busy reader take it again and again before a worker wakes up. */
void lmdb_sharing_init(struct lmdb_store *store)
{
    pthread_rwlockattr_t attributes;
    ensure(pthread_rwlockattr_init(&attributes) == 0);
    ensure(pthread_rwlockattr_setkind_np(&attributes,
                                         PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP) == 0);
    ensure(pthread_rwlock_init(&store->sharing, &attributes) == 0);
    ensure(pthread_rwlockattr_destroy(&attributes) == 0);
}

void lmdb_exclude_snapshot(struct lmdb_store *store)
{
    ensure(pthread_rwlock_wrlock(&store->sharing) == 0);
}

void lmdb_unlock_sharing(struct lmdb_store *store)
{
    ensure(pthread_rwlock_unlock(&store->sharing) == 0);
}

static struct lmdb_store *make_snapshot(struct lmdb_store *writer)
{
    struct lmdb_store *snapshot = memory_allocate(sizeof *snapshot);
    *snapshot = (struct lmdb_store){.base.ops = &lmdb_store_ops,
                                    .path = memory_text(writer->path),
                                    .env = writer->env,
                                    .file = writer->file,
                                    .read_only = true,
                                    .metadata = writer->metadata,
                                    .deep = writer->deep,
                                    .writer = writer};
    lmdb_sharing_init(snapshot);
    return snapshot;
}

enum status lmdb_snapshot(struct store *base, struct store **out, struct error *error)
{
    struct lmdb_store *writer = (struct lmdb_store *)base;
    ensure(!writer->read_only && pthread_rwlock_rdlock(&writer->sharing) == 0);
    if (writer->snapshot == NULL) {
        writer->snapshot = make_snapshot(writer);
    }
    struct lmdb_store *snapshot = writer->snapshot;
    ensure(!snapshot->reading);
    while (snapshot->table_count < writer->table_count) {
        const struct lmdb_table *table = writer->tables[snapshot->table_count];
        (void)lmdb_table_add(snapshot, table->name, table->dbi);
    }
    int code = snapshot->reader == NULL
                   ? mdb_txn_begin(snapshot->env, NULL, MDB_RDONLY, &snapshot->reader)
                   : mdb_txn_renew(snapshot->reader);
    if (code != 0) {
        enum status status = lmdb_failed(snapshot, code, "reading", error);
        lmdb_unlock_sharing(writer);
        return status;
    }
    snapshot->reading = true;
    snapshot->manifest_loaded = false;
    snapshot->version++;
    *out = &snapshot->base;
    return STATUS_OK;
}

void lmdb_snapshot_end(struct lmdb_store *snapshot)
{
    ensure(snapshot->reading);
    mdb_txn_reset(snapshot->reader);
    snapshot->reading = false;
    lmdb_unlock_sharing(snapshot->writer);
}
