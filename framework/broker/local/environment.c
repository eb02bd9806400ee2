/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/local/environment.h"

#include "base/clock.h"
#include "base/file_system.h"
#include "base/try.h"

#include <errno.h>
#include <string.h>
#include <sys/statvfs.h>

enum {
    FULL_DISK_SIZE = 1 << 20,
    RESIDENT_SIZE = 16 << 20,
    SLOW_LOCK_MS = 500 /* longer: nobody is given up for silence until all had time to renew */
};

/* LMDB answers EIO when a full disk took a part of a write. */
static bool disk_is_full(const struct local_environment *environment)
{
    ensure(environment->directory != NULL);
    struct statvfs facts;
    return statvfs(environment->directory, &facts) == 0 &&
           (uint64_t)facts.f_bavail * facts.f_frsize < FULL_DISK_SIZE;
}

enum status local_failed(struct local_environment *environment, int result, const char *what,
                         struct error *error)
{
    ensure(result != 0);
    const char *place = environment->directory;
    result = result == EIO && disk_is_full(environment) ? ENOSPC : result;
    switch (result) {
    case MDB_NOTFOUND:
        return STATUS_NOT_FOUND;
    case MDB_MAP_FULL:
        return error_set(error, STATUS_RETRY, ERROR_MAP_FULL, "%s: %s: map full", place, what);
    case ENOSPC:
    case EDQUOT:
        return error_set(error, STATUS_FATAL, ERROR_DISK_FULL,
                         "%s: %s: no space left on the disk; free some and start again", place,
                         what);
    case EACCES:
    case EPERM:
    case EROFS:
        return error_set(error, STATUS_FATAL, ERROR_DENIED, "%s: %s: %s", place, what,
                         mdb_strerror(result));
    case EAGAIN:
        return file_system_pid_taken(place, error);
    case MDB_READERS_FULL:
        return error_set(error, STATUS_FATAL, ERROR_LIMIT,
                         "%s: %s: more than %d readers; run fewer workers on one local broker",
                         place, what, LOCAL_READERS);
    case MDB_PANIC:
        atomic_store(&environment->broken, true);
        break;
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_VERSION_MISMATCH:
        return error_set(error, STATUS_FATAL, ERROR_CORRUPT, "%s: %s: %s", place, what,
                         mdb_strerror(result));
    default:
        break;
    }
    return error_set(error, STATUS_FATAL, ERROR_IO, "%s: %s: %s", place, what,
                     mdb_strerror(result));
}

/* No transaction of this process runs while the map moves. Size 0 takes what another process made
 * it. */
static enum status map_resize(struct local_environment *environment, bool grow, struct error *error)
{
    ensure(pthread_rwlock_wrlock(&environment->gate) == 0);
    size_t size = 0;
    MDB_envinfo info;
    if (grow) {
        ensure(mdb_env_info(environment->env, &info) == 0);
        size = info.me_mapsize * 2;
    }
    int result = mdb_env_set_mapsize(environment->env, size);
    ensure(pthread_rwlock_unlock(&environment->gate) == 0);
    if (result != 0) {
        return error_set(error, STATUS_FATAL, ERROR_MAP_FULL,
                         "%s: cannot map %zu bytes: %s; raise the address space limit (ulimit -v)",
                         environment->directory, size, mdb_strerror(result));
    }
    return STATUS_OK;
}

enum status local_note_read(struct local_environment *environment, size_t size, struct error *error)
{
    if (!environment->temporary ||
        atomic_fetch_add(&environment->touched_size, size) + size < RESIDENT_SIZE) {
        return STATUS_OK;
    }
    atomic_store(&environment->touched_size, 0);
    return map_resize(environment, false, error);
}

enum status local_read_begin(struct local_environment *environment, MDB_txn **txn,
                             struct error *error)
{
    for (;;) {
        ensure(pthread_rwlock_rdlock(&environment->gate) == 0);
        int result = *txn != NULL ? mdb_txn_renew(*txn)
                                  : mdb_txn_begin(environment->env, NULL, MDB_RDONLY, txn);
        if (result == 0) {
            return STATUS_OK;
        }
        if (*txn != NULL) {
            mdb_txn_abort(*txn);
            *txn = NULL;
        }
        ensure(pthread_rwlock_unlock(&environment->gate) == 0);
        TRY(result == MDB_MAP_RESIZED ? map_resize(environment, false, error)
                                      : local_failed(environment, result, "begin to read", error));
    }
}

void local_read_pause(struct local_environment *environment, MDB_txn *txn)
{
    mdb_txn_reset(txn);
    ensure(pthread_rwlock_unlock(&environment->gate) == 0);
}

void local_read_end(struct local_environment *environment, MDB_txn *txn)
{
    (void)mdb_txn_commit(txn); /* an abort would close the databases that were opened in it */
    ensure(pthread_rwlock_unlock(&environment->gate) == 0);
}

/* One try under the lock; the caller repeats it after MAP_RESIZED or MAP_FULL. */
static enum status write_once(struct local_environment *environment, int64_t waited_ms,
                              local_work *work, void *argument, int *result, struct error *error)
{
    ensure(waited_ms >= 0);
    MDB_txn *txn = NULL;
    *result = mdb_txn_begin(environment->env, NULL, 0, &txn);
    if (*result == MDB_MAP_RESIZED) {
        return STATUS_RETRY;
    }
    if (*result != 0) {
        return local_failed(environment, *result, "begin to write", error);
    }
    enum status status = STATUS_OK;
    if (waited_ms > SLOW_LOCK_MS && environment->facts != 0) {
        /* Everybody's renewals may have queued behind the same holder. */
        uint64_t until = (uint64_t)clock_system_ms() + 2 * 1000;
        status = local_fact_put(environment, txn, "grace", until, error);
    }
    if (status == STATUS_OK) {
        status = work(environment, txn, argument, error);
    }
    if (status != STATUS_OK) {
        mdb_txn_abort(txn);
        return status;
    }
    *result = mdb_txn_commit(txn);
    return *result == 0 ? STATUS_OK : local_failed(environment, *result, "commit", error);
}

enum status local_write(struct local_environment *environment, int64_t timeout_ms, local_work *work,
                        void *argument, struct error *error)
{
    ensure(!environment->read_only);
    struct error own;
    error = error == NULL ? &own : error;
    for (;;) {
        if (atomic_load(&environment->broken)) {
            return error_set(error, STATUS_FATAL, ERROR_IO,
                             "%s: an earlier write failed badly; restart the program",
                             environment->directory);
        }
        int64_t waited_ms = 0;
        error->code = ERROR_NONE;
        TRY(local_lock_take(&environment->lock, timeout_ms, &waited_ms, error));
        int result = 0;
        ensure(pthread_rwlock_rdlock(&environment->gate) == 0);
        enum status status = write_once(environment, waited_ms, work, argument, &result, error);
        ensure(pthread_rwlock_unlock(&environment->gate) == 0);
        bool full = status == STATUS_RETRY && error->code == ERROR_MAP_FULL;
        bool resized = result == MDB_MAP_RESIZED;
        if (status == STATUS_OK) {
            local_lock_announce(&environment->lock);
        }
        local_lock_release(&environment->lock);
        if (!full && !resized) {
            return status;
        }
        TRY(map_resize(environment, full, error));
    }
}

enum status local_fact(struct local_environment *environment, MDB_txn *txn, const char *name,
                       uint64_t fallback, uint64_t *number, struct error *error)
{
    ensure(*name != 0);
    MDB_val key = local_val(name, strlen(name));
    MDB_val value;
    int result = mdb_get(txn, environment->facts, &key, &value);
    *number = fallback;
    if (result == MDB_NOTFOUND) {
        return STATUS_OK;
    }
    if (result != 0) {
        return local_failed(environment, result, "read a fact", error);
    }
    if (value.mv_size != 8) {
        return error_set(error, STATUS_FATAL, ERROR_CORRUPT, "%s: fact %s has %zu bytes",
                         environment->directory, name, value.mv_size);
    }
    *number = get_u64(value.mv_data);
    return STATUS_OK;
}

enum status local_fact_put(struct local_environment *environment, MDB_txn *txn, const char *name,
                           uint64_t number, struct error *error)
{
    ensure(*name != 0 && environment->facts != 0);
    uint8_t bytes[8];
    put_u64(bytes, number);
    MDB_val key = local_val(name, strlen(name));
    MDB_val value = local_val(bytes, sizeof bytes);
    int result = mdb_put(txn, environment->facts, &key, &value, 0);
    return result == 0 ? STATUS_OK : local_failed(environment, result, "write a fact", error);
}
