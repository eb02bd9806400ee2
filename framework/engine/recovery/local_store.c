/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/local_store.h"

#include "base/log.h"
#include "base/try.h"
#include "base/wording.h"
#include "engine/recovery/standby.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LOCK_PAUSE_US = 15000 }; /* between two tries to lock a directory that another holds */

struct local_store {
    struct environment *env;
    struct task *task;
    struct checkpoint *checkpoint;
    struct directory *directory;
    int64_t locked_since_us; /* Another process has held the lock since then, or it is 0. */
    int64_t next_lock_us;
    bool diverged;
};

struct local_store *local_store_create(struct environment *env, struct task *task,
                                       struct checkpoint *checkpoint)
{
    struct local_store *local = memory_allocate(sizeof *local);
    *local = (struct local_store){env, task, checkpoint};
    return local;
}

struct directory *local_store_directory(const struct local_store *local)
{
    return local->directory;
}

/* While a `fast` store is written, its directory holds the machine's boot id. Once the store is
   synced that is removed, and a crash of the machine costs nothing. */
static enum status sync_store(struct local_store *local, struct error *error)
{
    TRY(store_sync(local->task->store, error));
    return directory_clear_boot(local->directory, error);
}

void local_store_destroy(struct local_store *local)
{
    struct error error;
    if (local->task->store != NULL && !local->task->corrupt) {
        task_abort_store(local->task);
        if (sync_store(local, &error) != STATUS_OK) {
            log_warn("task", "%s", error.text);
        }
    }
    task_detach_store(local->task);
    directory_unlock(local->directory);
    free(local);
}

/* Another worker of this process gives the lock back when it learns of the rebalance, and a
   follower when it has finished its build. Another process that holds it for longer than a session
   timeout never will. Only that time counts, since a worker is unnamed while it unlocks. */
static enum status lock_directory(struct local_store *local, struct error *error)
{
    const struct environment *env = local->env;
    const struct config *config = env->config;
    if (env->now_us < local->next_lock_us) {
        return STATUS_RETRY;
    }
    AUTO_FREE char *path = memory_format("%s/%s/%s/%s", config->state.directory,
                                         config->application, config->instance, local->task->name);
    pid_t holder = 0;
    enum status status = directory_lock(path, &local->directory, &holder, error);
    local->next_lock_us = status == STATUS_RETRY ? env->now_us + LOCK_PAUSE_US : 0;
    if (status != STATUS_RETRY || holder == getpid()) {
        local->locked_since_us = 0;
        return status;
    }
    local->locked_since_us = local->locked_since_us == 0 ? env->now_us : local->locked_since_us;
    if (env->now_us - local->locked_since_us < config->broker.session_timeout_ms * 1000) {
        return STATUS_RETRY;
    }
    AUTO_FREE char *other = directory_describe_holder(holder);
    return error_set(error, STATUS_FATAL, ERROR_LOCKED,
                     "the state of task %s is in use by %s: two processes share instance "
                     "\"%s\" and its state directory",
                     local->task->name, other, config->instance);
}

/* ---- Between a worker and a follower ---- */

static struct standby_task *find_standby(const struct local_store *local)
{
    return standby_find(local->env->options.standby, local->task->sub_index,
                        local->task->partition);
}

void local_store_hand_over(struct local_store *local)
{
    struct task *task = local->task;
    ensure(!task->writing);
    bool sound = task->store != NULL && !task->corrupt && !task->grow && !local->diverged;
    if (sound && standby_leave_store(local->env->options.standby, find_standby(local),
                                     (struct handed_store){local->directory, task->store})) {
        local->directory = NULL;
        task->store = NULL;
    }
}

/* After an error R2 opens the store anew, or moves it aside. */
void local_store_receive(struct local_store *local)
{
    struct handed_store handed =
        standby_take_store(local->env->options.standby, find_standby(local));
    if (handed.directory == NULL) {
        return;
    }
    struct error error;
    local->directory = handed.directory;
    if (task_attach_store(local->task, handed.store, &error) != STATUS_OK ||
        checkpoint_load(local->checkpoint, &error) != STATUS_OK) {
        task_detach_store(local->task);
        task_note_store_error(local->task, error.code);
    }
}

/* ---- Making way for an empty store ---- */

static enum status move_aside(struct local_store *local, const char *why, struct error *error)
{
    task_close_instances(local->task);
    task_detach_store(local->task);
    log_warn("recovery", "store moved aside, the changelog will rebuild it: %s task=%s", why,
             local->task->name);
    recorder_error(local->env->recorder, RECENT_RESTORED, GRAPH_NONE, env_wall_ms(local->env), why);
    return directory_move_aside(local->directory, error);
}

static enum status keep_aside(struct local_store *local, struct error *error)
{
    local->diverged = false;
    if (sync_store(local, error) != STATUS_OK) {
        return move_aside(local, error->text, error);
    }
    task_close_instances(local->task);
    task_detach_store(local->task);
    return directory_keep(local->directory, error);
}

/* Only a complete state is worth keeping without its changelog. */
void local_store_set_aside(struct local_store *local)
{
    struct error ignored;
    task_abort(local->task);
    local->diverged = checkpoint_load(local->checkpoint, &ignored) == STATUS_OK &&
                      checkpoint_content(local->checkpoint) == CONTENT_COMPLETE &&
                      checkpoint_offset(local->checkpoint) > 0;
    if (!local->diverged) {
        task_note_store_error(local->task, ERROR_CORRUPT);
    }
}

/* ---- The layout: which stateful nodes the store was made for ---- */

static void describe_layout(const struct task *task, struct buffer *layout)
{
    ensure(layout->size == 0 && task->stateful);
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        if (instance->plugin->store_count > 0 || instance->graph_node->has_timers) {
            buffer_format(layout, "%s:%s", instance->graph_node->name,
                          instance->plugin->descriptor.name);
            for (uint32_t s = 0; s < instance->plugin->store_count; s++) {
                buffer_format(layout, "/%s", instance->plugin->stores[s].name);
            }
            buffer_append_text(layout, " ");
        }
    }
}

/* Whether the nodes are the same, and some have further stores after their old ones. A new version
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

/* A job in SQL knows neither the nodes nor their stores, so it is told which views start empty. */
static void warn_of_new_views(const struct task *task, struct bytes stored, const char *layout)
{
    AUTO_FREE char *old = memory_format(" %.*s", (int)stored.size, (const char *)stored.data);
    for (const char *at = layout; *at != 0; at += strcspn(at, " ") + 1) {
        const struct leat_words node = wording_format("%.*s", (int)strcspn(at, ":"), at);
        if (strstr(old, wording_format(" %s:", node.text).text) == NULL) {
            warnings_once(task->program->warnings, node.text, "starts_empty",
                          "its state is new and starts empty, so it lacks the rows that the job "
                          "has read before; to compute it from all rows, empty the outputs and run "
                          "topology reset FILE --to beginning --execute");
        }
    }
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
    if (wording_is_sql()) {
        warn_of_new_views(task, stored, buffer_text(layout));
    } else if (!only_gained_stores(stored, buffer_text(layout))) {
        log_warn("recovery",
                 "the stateful nodes changed from \"%.*s\" to \"%s\": new ones start empty, the "
                 "data of those gone stay unused task=%s",
                 (int)stored.size, (const char *)stored.data, buffer_text(layout), task->name);
    }
    status = store_meta_get(task->store, STORE_INCOMPLETE, &incomplete, error);
    return status == STATUS_OK
               ? error_set(error, STATUS_RETRY, ERROR_CORRUPT,
                           "it was restored without nodes that its changelog has data of, and the "
                           "nodes changed")
               : status;
}

static enum status put_layout(struct task *task, const struct buffer *layout, struct error *error)
{
    uint8_t partition[4];
    put_u32(partition, (uint32_t)task->partition);
    TRY(store_begin(task->store, error));
    TRY(store_meta_put(task->store, "layout", (struct bytes){layout->data, layout->size}, error));
    return store_meta_put(task->store, "partition", (struct bytes){partition, 4}, error);
}

static enum status update_layout(struct task *task, struct error *error)
{
    AUTO(buffer_finish) struct buffer layout = {0};
    describe_layout(task, &layout);
    enum status status = compare_layout(task, &layout, error);
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    if (put_layout(task, &layout, error) != STATUS_OK) {
        store_abort(task->store);
        return error->status;
    }
    return store_commit(task->store, error);
}

/* ---- Opening ---- */

static enum status prepare_store(struct local_store *local, struct store *store,
                                 struct error *error)
{
    TRY(task_attach_store(local->task, store, error));
    TRY(checkpoint_load(local->checkpoint, error));
    if (!local->env->config->state.fast) {
        TRY(sync_store(local, error)); /* it may have been `fast` in the last run */
    }
    if (local->task->grow) {
        TRY(task_grow_store(local->task, error));
    }
    return update_layout(local->task, error);
}

static enum status attach(struct local_store *local, struct error *error)
{
    const struct store_options options = {.durable = !local->env->config->state.fast};
    struct store *store = NULL;
    if (!options.durable) {
        TRY(directory_mark_boot(local->directory, error));
    }
    TRY(local->env->options.store_open(directory_path(local->directory), &options, &store, error));
    enum status status = prepare_store(local, store, error);
    if (status != STATUS_OK && error->code == ERROR_MAP_FULL) {
        task_detach_store(local->task); /* the next attempt grows it first */
        task_note_store_error(local->task, ERROR_MAP_FULL);
    }
    return status;
}

static enum status open_store(struct local_store *local, struct error *error)
{
    struct task *task = local->task;
    if (task->corrupt) {
        TRY(move_aside(local, "it cannot be trusted", error));
    } else if (local->diverged) {
        TRY(keep_aside(local, error));
    } else if (task->store == NULL && directory_boot_changed(directory_path(local->directory))) {
        TRY(move_aside(local, "the machine went down while it was written without syncing", error));
    }
    if (task->store == NULL && attach(local, error) != STATUS_OK) {
        const struct error cause = *error;
        if (cause.code != ERROR_CORRUPT) {
            return cause.status;
        }
        TRY(move_aside(local, cause.text, error));
        TRY(attach(local, error));
    }
    if (checkpoint_content(local->checkpoint) == CONTENT_HALF_BUILT) {
        log_info("recovery", "the store was left half built, it is rebuilt task=%s", task->name);
        task_detach_store(task);
        TRY(directory_empty(local->directory, error));
        TRY(attach(local, error));
    }
    return task->grow ? task_grow_store(task, error) : STATUS_OK;
}

enum status local_store_open(struct local_store *local, bool *locked, struct error *error)
{
    if (!local->task->stateful) {
        return STATUS_OK;
    }
    local_store_receive(local);
    enum status status = local->directory == NULL ? lock_directory(local, error) : STATUS_OK;
    *locked = status == STATUS_RETRY;
    if (status != STATUS_OK) {
        return *locked ? STATUS_OK : status;
    }
    return open_store(local, error);
}
