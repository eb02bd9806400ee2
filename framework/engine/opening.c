/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opening: R1 and R2. Locks a task's directory, checks its store, and moves aside what cannot be
 * trusted.
 *
 * Invariants
 *  O1. No store is opened without its directory's lock.
 *  O2. A `fast` store is written only while the boot-id marker is on the disk.
 *  O3. What is moved aside stays on the disk until the self-check passed (selfcheck.c). A sound
 *      store that its changelog does not continue is synced and kept so that it can be read again.
 */
#include "base/log.h"
#include "engine/parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LOCK_PAUSE_US = 15000 }; /* between two tries to lock a directory that another holds */

/* ---- R1, R2: directory and store ---- */

static enum status open_directory(struct worker *worker, struct grant *grant, struct error *error)
{
    ensure(grant->directory == NULL && grant->task->stateful);
    if (worker->now.us < grant->lock_next_us) {
        return STATUS_RETRY;
    }
    char *path =
        memory_format("%s/%s/%s/%s", worker->config->state.directory, worker->config->application,
                      worker->config->instance, grant->task->name);
    pid_t holder = 0;
    enum status status = directory_lock(path, &grant->directory, &holder, error);
    free(path);
    if (status != STATUS_RETRY) {
        return status;
    }
    grant->lock_next_us = worker->now.us + LOCK_PAUSE_US;
    if (grant->locked_since_us == 0) {
        grant->locked_since_us = worker->now.us;
    }
    int64_t waited_ms = (worker->now.us - grant->locked_since_us) / 1000;
    if (holder == getpid() || waited_ms < worker->config->broker.session_timeout_ms) {
        return STATUS_RETRY;
    }
    return error_set(error, STATUS_FATAL, ERROR_LOCKED,
                     "the state of task %s is in use by process %ld: two processes share instance "
                     "\"%s\" and its state directory",
                     grant->task->name, (long)holder, worker->config->instance);
}

static enum status move_aside(struct worker *worker, struct grant *grant, const char *why,
                              struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->directory != NULL);
    task_close_instances(task);
    task_detach_store(task);
    log_warn("recovery", "store moved aside, the changelog will rebuild it: %s task=%s", why,
             task->name);
    recorder_error(worker->report, RECENT_RESTORED, GRAPH_NONE, now_wall_ms(&worker->now), why);
    enum status status = directory_move_aside(grant->directory, error);
    task->suspect = false;
    return status;
}

static enum status keep_aside(struct worker *worker, struct grant *grant, struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->directory != NULL && task->store != NULL);
    grant->stray = false;
    enum status status = store_sync(task->store, error);
    status = status == STATUS_OK ? directory_clear_boot(grant->directory, error) : status;
    if (status != STATUS_OK) {
        return move_aside(worker, grant, error->text, error);
    }
    task_close_instances(task);
    task_detach_store(task);
    return directory_keep(grant->directory, error);
}

static void describe_layout(const struct task *task, struct buffer *layout)
{
    ensure(layout->size == 0 && task->stateful);
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        if (instance->plugin->store_count > 0 || instance->plugin->descriptor.timer != NULL) {
            buffer_format(layout, "%s:%s", instance->graph_node->name,
                          instance->plugin->descriptor.name);
            for (uint32_t s = 0; s < instance->plugin->store_count; s++) {
                buffer_format(layout, "/%s", instance->plugin->stores[s].name);
            }
            buffer_append_text(layout, " ");
        }
    }
}

/* Whether the nodes are the same, and some have further stores behind their old ones. A new version
   of an operator does that, and nothing that the user had is affected. */
static bool only_gained_stores(struct bytes stored, const char *layout)
{
    const char *old = (const char *)stored.data;
    for (size_t i = 0; i < stored.size; i++, layout++) {
        if (old[i] == ' ' && *layout == '/') {
            layout += strcspn(layout, " ");
        }
        if (*layout == 0 || *layout != old[i]) {
            return false;
        }
    }
    return *layout == 0;
}

/* STATUS_NOT_FOUND: the layout is to be written. ERROR_CORRUPT: it changed, and the store lacks
   what the changelog holds of a node that may have come back. */
static enum status compare_layout(const struct task *task, struct buffer *layout,
                                  struct error *error)
{
    ensure(task->store != NULL && layout->size > 0);
    struct bytes stored;
    struct bytes incomplete;
    enum status status = store_meta_get(task->store, "layout", &stored, error);
    if (status != STATUS_OK || bytes_equal(stored, (struct bytes){layout->data, layout->size})) {
        return status;
    }
    if (!only_gained_stores(stored, buffer_text(layout))) {
        log_warn(
            "recovery",
            "the stateful nodes changed from \"%.*s\" to \"%s\": new ones start empty, the data of "
            "those gone stay unused task=%s",
            (int)stored.size, (const char *)stored.data, buffer_text(layout), task->name);
    }
    status = store_meta_get(task->store, GRANT_INCOMPLETE, &incomplete, error);
    return status == STATUS_OK
               ? error_set(error, STATUS_RETRY, ERROR_CORRUPT,
                           "it was restored without nodes that its changelog has data of, and the "
                           "nodes changed")
               : status;
}

static enum status write_layout(struct task *task, struct error *error)
{
    ensure(task->store != NULL && !task->writing);
    struct buffer layout = {0};
    describe_layout(task, &layout);
    enum status status = compare_layout(task, &layout, error);
    if (status == STATUS_NOT_FOUND) {
        uint8_t partition[4];
        put_u32(partition, (uint32_t)task->partition);
        status = store_begin(task->store, error);
        if (status == STATUS_OK) {
            status = store_meta_put(task->store, "layout", (struct bytes){layout.data, layout.size},
                                    error);
        }
        if (status == STATUS_OK) {
            status = store_meta_put(task->store, "partition", (struct bytes){partition, 4}, error);
        }
        if (status == STATUS_OK) {
            status = store_commit(task->store, error);
        } else {
            store_abort(task->store);
        }
    }
    buffer_finish(&layout);
    return status;
}

static enum status attach(struct worker *worker, struct grant *grant, struct error *error)
{
    struct task *task = grant->task;
    ensure(task->store == NULL && grant->directory != NULL);
    bool fast = worker->config->state.fast;
    struct store_options options = {.durable = !fast};
    struct store *store = NULL;
    enum status status = fast ? directory_mark_boot(grant->directory, error) : STATUS_OK;
    if (status == STATUS_OK) {
        status =
            worker->options.store_open(directory_path(grant->directory), &options, &store, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    status = task_attach_store(task, store, error);
    status = status == STATUS_OK ? grant_load_position(grant, error) : status;
    if (status == STATUS_OK && !fast) {
        /* It may have been `fast` before: what that left unsynced is synced once. */
        status = store_sync(task->store, error);
        status = status == STATUS_OK ? directory_clear_boot(grant->directory, error) : status;
    }
    if (status == STATUS_OK && task->grow) {
        status = store_grow(task->store, error);
        task->grow = false;
    }
    status = status == STATUS_OK ? write_layout(task, error) : status;
    if (status != STATUS_OK && error->code == ERROR_MAP_FULL) {
        task_detach_store(task); /* opened again it is grown first */
        task->grow = true;
    }
    return status;
}

/* Half of an order is no order to go on from: the restore begins again with an empty store. */
static enum status begin_anew(struct worker *worker, struct grant *grant, struct error *error)
{
    ensure(grant_half_built(grant) && grant->directory != NULL);
    log_info("recovery", "the store was left half built, it is built anew task=%s",
             grant->task->name);
    task_detach_store(grant->task);
    enum status status = directory_empty(grant->directory, error);
    return status == STATUS_OK ? attach(worker, grant, error) : status;
}

static enum status open_store(struct worker *worker, struct grant *grant, struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->directory != NULL && grant->state == GRANT_OPENING);
    enum status status = STATUS_OK;
    if (task->suspect) {
        status = move_aside(worker, grant, "it cannot be trusted", error);
    } else if (grant->stray) {
        status = keep_aside(worker, grant, error);
    } else if (task->store == NULL && directory_boot_changed(directory_path(grant->directory))) {
        status = move_aside(worker, grant,
                            "the machine went down while it was written without syncing", error);
    }
    if (status == STATUS_OK && task->store == NULL) {
        status = attach(worker, grant, error);
        if (status != STATUS_OK && error->code == ERROR_CORRUPT) {
            char why[sizeof error->text];
            memcpy(why, error->text, sizeof why);
            status = move_aside(worker, grant, why, error);
            status = status == STATUS_OK ? attach(worker, grant, error) : status;
        }
    }
    if (status == STATUS_OK && task->store != NULL && grant_half_built(grant)) {
        status = begin_anew(worker, grant, error);
    }
    if (status == STATUS_OK && task->store != NULL && task->grow) {
        status = store_grow(task->store, error);
        task->grow = false;
    }
    return status;
}

enum status opening_step(struct worker *worker, struct grant *grant, struct error *error)
{
    ensure(grant->state == GRANT_OPENING);
    enum status status = STATUS_OK;
    if (grant->task->stateful) {
        status = grant->directory == NULL ? open_directory(worker, grant, error) : STATUS_OK;
        if (status == STATUS_RETRY) {
            return STATUS_OK; /* held: looked at again in the next step, nothing waits for it */
        }
        status = status == STATUS_OK ? open_store(worker, grant, error) : status;
    }
    if (status == STATUS_OK) {
        grant_set_state(grant, GRANT_FETCHING);
    }
    return status;
}
