/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes each *work item* atomic: the processing of one record or timer in all nodes that it
 * reaches. Every store write notes the old value in an undo list. If the work item fails, its
 * writes are taken back and its outputs dropped, so the record can be skipped while the Kafka
 * transaction goes on. `changes` (changes.h) collects the written keys for the changelog.
 *
 * A work item lies between task_begin_work and task_finish_work, and each operator's callback in it
 * between task_enter and task_leave. task_fail records its first failure. This file also begins and
 * ends the store's transaction, which may span several Kafka transactions.
 *
 * Invariant: a write is in the store's open transaction, in `changes` and in the undo list, or in
 * none of them; an undo restores all that a reader, the changelog or a later undo could see.
 *
 * The exception is a *deferred* write. When an operator overwrites a value that this Kafka
 * transaction has written, the new value reaches the store only at the commit. Its table thus
 * always has the right keys, but a read must check `changes` for a newer value. A key that is
 * overwritten many times costs two store writes in a transaction. A new timer may be deferred too.
 * Then the store lacks its key, and never gets it if the timer fires before the commit.
 */
#include "base/log.h"
#include "base/try.h"
#include "base/wording.h"
#include "task/continuation.h"
#include "task/failures/blame.h"
#include "task/failures/crash.h"
#include "task/outputs/held_results.h"
#include "task/stores/write_buffer.h"
#include "task/task.h"
#include "task/time/scheduler.h"
#include "task/time/sorting.h"
#include "task/time/ticks.h"
#include "task/time/timer.h"
#include "task/warnings/guards.h"
#include "task/work.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* What a write has replaced. */
struct undo {
    size_t change;
    struct bytes old; /* In the arena. It is null if the key was absent. */
    bool was_dirty;
};

void task_note_store_error(struct task *task, enum error_code code)
{
    task->grow = task->grow || code == ERROR_MAP_FULL;
    task->corrupt = task->corrupt || code == ERROR_CORRUPT;
}

enum status task_store_failed(struct task *task, const struct error *error)
{
    ensure(error->status != STATUS_OK && error->status != STATUS_NOT_FOUND);
    task_note_store_error(task, error->code);
    /* Whatever the store says, the transaction cannot go on. */
    enum status status = error->status == STATUS_FATAL ? STATUS_FATAL : STATUS_RETRY;
    if (task->abort_reason == STATUS_OK) {
        /* The store's error replaces that of a failed record, which can no longer be undone. */
        task->work->failure = *error;
        task->work->failure.status = status;
        task->work->failed = true;
    }
    task->abort_reason = status;
    return status;
}

enum status task_read(struct task *task, uint32_t table, struct bytes key, struct bytes *value)
{
    struct error error;
    if (task->abort_reason != STATUS_OK) {
        return task->abort_reason;
    }
    if (task->tables[table].table == NULL) {
        return STATUS_NOT_FOUND;
    }
    /* A deferred value must come from `changes`. Any other that is found there saves a search. */
    const struct change *change =
        task->changes.deferred_count == 0 ? NULL : changes_find(&task->changes, table, key);
    *value = change != NULL ? change->value : (struct bytes){0};
    enum status status =
        value->data != NULL ? STATUS_OK : store_get(task->tables[table].table, key, value, &error);
    return status == STATUS_OK || status == STATUS_NOT_FOUND ? status
                                                             : task_store_failed(task, &error);
}

/* Copies what the key holds now into the arena. */
static enum status task_old_value(struct task *task, const struct change *change, struct bytes *old,
                                  struct error *error)
{
    ensure(change->table < task->table_count);
    struct bytes view = change->value;
    *old = (struct bytes){0};
    if (!change->dirty) {
        enum status status =
            store_get(task->tables[change->table].table, change->key, &view, error);
        if (status != STATUS_OK) {
            return status == STATUS_NOT_FOUND ? STATUS_OK : status;
        }
    }
    if (view.data != NULL) {
        *old = (struct bytes){arena_copy(&task->arena, view.data, view.size), view.size};
    }
    return STATUS_OK;
}

static void task_push_undo(struct task *task, struct undo undo)
{
    ensure(undo.change < task->changes.count);
    if (task->work->undo_count == task->work->undo_capacity) {
        task->work->undo_capacity =
            task->work->undo_capacity == 0 ? 16 : task->work->undo_capacity * 2;
        task->work->undo =
            memory_resize(task->work->undo, task->work->undo_capacity * sizeof *task->work->undo);
    }
    task->work->undo[task->work->undo_count++] = undo;
}

enum status task_begin_writing(struct task *task, struct error *error)
{
    ensure(task->store != NULL);
    if (task->writing) {
        return STATUS_OK;
    }
    enum status status = store_begin(task->store, error);
    task->writing = status == STATUS_OK;
    task->unflushed = 0;
    return status;
}

enum status task_commit_store(struct task *task, struct error *error)
{
    enum status status = store_commit(task->store, error);
    task->writing = false;
    return status == STATUS_OK && store_nearly_full(task->store) ? store_grow(task->store, error)
                                                                 : status;
}

void task_abort_store(struct task *task)
{
    store_abort(task->store);
    task->writing = false;
}

enum status task_grow_store(struct task *task, struct error *error)
{
    task->grow = false;
    return store_grow(task->store, error);
}

/* Puts a value under the key of a change; a null value removes it. */
static enum status write_store(struct task *task, const struct change *change, struct bytes value,
                               struct error *error)
{
    struct store_table *table = task->tables[change->table].table;
    return value.data == NULL ? store_remove(table, change->key, error)
                              : store_put(table, change->key, value, error);
}

/* Writes a value, and records it for the changelog and for an undo. Unless `entry` is NULL, the
   write is deferred, and `*entry` gets its index in `changes`. */
static enum status write_value(struct task *task, uint32_t table, struct bytes key,
                               struct bytes value, size_t *entry)
{
    ensure(value.data != NULL || value.size == 0);
    ensure(task->stateful && table < task->table_count);
    struct error error;
    if (task->abort_reason != STATUS_OK) {
        return task->abort_reason;
    }
    if (task_begin_writing(task, &error) != STATUS_OK) {
        return task_store_failed(task, &error);
    }
    size_t index = changes_at(&task->changes, table, key);
    struct change *change = &task->changes.items[index];
    struct bytes old;
    if (entry != NULL) {
        *entry = index;
    }
    if (task_old_value(task, change, &old, &error) != STATUS_OK) {
        return task_store_failed(task, &error);
    }
    if (old.data == NULL && value.data == NULL) {
        return STATUS_OK;
    }
    if (table == TIMER_TABLE && old.data != NULL && value.data != NULL && bytes_equal(old, value)) {
        return STATUS_OK; /* The timer is set already. */
    }
    if (task->unflushed > 0 && !change->dirty && old.data != NULL) {
        change->before =
            (struct bytes){arena_copy(&task->changes.arena, old.data, old.size), old.size};
    }
    bool defers = entry != NULL ||
                  (table >= OWN_TABLES && change->dirty && old.data != NULL && value.data != NULL);
    bool removes_deferred_timer = table == TIMER_TABLE && change->deferred && value.data == NULL;
    change->was_absent = change->dirty ? change->was_absent : old.data == NULL;
    task_push_undo(task, (struct undo){index, old, change->dirty});
    changes_set(&task->changes, index, value, true);
    changes_defer(&task->changes, index, defers);
    if (defers || removes_deferred_timer) {
        return STATUS_OK;
    }
    /* The copies in `change` are written, because the caller's key and value may point into store
       pages that the write modifies. */
    enum status status = write_store(task, change, change->value, &error);
    return status == STATUS_OK ? STATUS_OK : task_store_failed(task, &error);
}

enum status task_write(struct task *task, uint32_t table, struct bytes key, struct bytes value)
{
    return write_value(task, table, key, value, NULL);
}

enum status task_defer_timer(struct task *task, struct bytes identity, size_t *entry)
{
    return write_value(task, TIMER_TABLE, identity, (struct bytes){"", 0}, entry);
}

enum status task_write_deferred(struct task *task, struct error *error)
{
    TRY(task_save_step(task, error));
    TRY(task_save_sorters(task, error));
    TRY(task_save_ticks(task, error));
    TRY(write_buffers_flush(task, error));
    task_end_deferred_timers(task);
    for (size_t i = 0; task->changes.deferred_count > 0; i++) {
        const struct change *change = &task->changes.items[i];
        if (change->deferred && write_store(task, change, change->value, error) != STATUS_OK) {
            return error->status = task_store_failed(task, error);
        }
        changes_defer(&task->changes, i, false);
    }
    return STATUS_OK;
}

enum status task_put(struct task *task, uint32_t table, struct bytes key, struct bytes value,
                     struct error *error)
{
    enum status status = task_write(task, table, key, value);
    if (status != STATUS_OK) {
        *error = task->work->failure;
    }
    return status;
}

enum status task_put_without_undo(struct task *task, uint32_t table, struct bytes key,
                                  struct bytes value, struct error *error)
{
    size_t undo_count = task->work->undo_count;
    enum status status = task_put(task, table, key, value, error);
    task->work->undo_count = undo_count;
    return status;
}

bool task_has_written(const struct task *task, uint32_t table, size_t kept)
{
    bool written = false;
    for (size_t i = kept; i < task->work->undo_count && !written; i++) {
        written = task->changes.items[task->work->undo[i].change].table == table;
    }
    return written;
}

bool task_has_changed_stores(const struct instance *instance)
{
    const struct task *task = instance->task;
    bool changed = false;
    for (size_t i = 0; i < task->work->undo_count && !changed; i++) {
        const struct undo *undo = &task->work->undo[i];
        const struct change *change = &task->changes.items[undo->change];
        for (uint32_t s = 0; s < instance->plugin->store_count; s++) {
            changed |= change->table == instance->stores[s].table &&
                       ((undo->old.data == NULL) != (change->value.data == NULL) ||
                        !bytes_equal(undo->old, change->value));
        }
    }
    return changed;
}

void task_clear_failure(struct task *task)
{
    task->work->failed = false;
    task->work->undo_count = 0;
}

static void drop_outputs(struct task *task)
{
    struct work *work = task->work;
    task->outputs = NULL;
    work->outputs_tail = &task->outputs;
    work->skips = NULL;
    work->skips_tail = &work->skips;
}

/* The newest write is undone first. No entry is removed from `changes`. */
void task_undo_writes(struct task *task, size_t kept)
{
    for (size_t i = task->work->undo_count; i > kept && task->abort_reason == STATUS_OK; i--) {
        const struct undo *undo = &task->work->undo[i - 1];
        struct change *change = &task->changes.items[undo->change];
        struct error error;
        if (write_store(task, change, undo->old, &error) != STATUS_OK) {
            (void)task_store_failed(task, &error);
            return;
        }
        changes_set(&task->changes, undo->change, undo->old, undo->was_dirty);
        changes_defer(&task->changes, undo->change, false);
    }
}

static void undo_work(struct task *task)
{
    ensure(task->work->failed);
    task_undo_writes(task, 0);
    task_forget_timers(task);
    drop_outputs(task);
}

/* ---- Beginning and ending a work item ---- */

void task_create_work(struct task *task)
{
    task->work = memory_allocate(sizeof *task->work);
    drop_outputs(task);
}

void task_destroy_work(struct task *task)
{
    free(task->work->undo);
    free(task->work);
}

uint32_t task_failed_node(const struct task *task)
{
    return task->work->failed_node;
}

size_t task_write_count(const struct task *task)
{
    return task->work->undo_count;
}

void task_end_work(struct task *task)
{
    struct work *work = task->work;
    ensure(work->cursors == NULL);
    drop_outputs(task);
    work->undo_count = 0;
    work->failed = false;
    work->crashes = (struct work_crashes){0};
    work->origin = NULL;
    work->timer = (struct bytes){0};
    work->tick = NULL;
    work->removes = false;
    work->releasing = NULL;
    work->released = NULL;
    work->continuation = NULL;
    work->results = (struct result_memory){0};
    work->pattern_steps.used = 0;
    arena_reset(&task->arena);
    store_end_views(task->store);
}

void task_begin_work(struct task *task, int64_t wall_ms)
{
    task_end_work(task);
    task->work_count += 1;
    task->wall_ms = wall_ms;
    task->short_topic.name = NULL;
    crash_task = task;
    task->work->thread = (const void *)&crash_task;
}

/* Counts the changes towards the store's limit. A value of more than 2,000 bytes counts as several
   changes, since it has pages of its own. */
static size_t change_count(const struct changes *changes)
{
    return changes->count + changes->arena.total / 2000;
}

bool task_is_full(const struct task *task)
{
    return task->unflushed + change_count(&task->changes) >= STORE_CHANGES_LIMIT;
}

void task_committed(struct task *task)
{
    ensure(task->changes.deferred_count == 0);
    task->unflushed += 1 + change_count(&task->changes); /* The 1 counts the changelog position. */
    changes_reset(&task->changes);
    held_results_clear(task->held);
    combiner_clear(task->combiner);
    crash_notes_end_transaction(task, true);
    task->commit_requested = false;
}

void task_stayed_idle(struct task *task)
{
    held_results_clear(task->held);
    if (task->changes.count == 0) {
        changes_reset(&task->changes);
    }
}

/* Reverts the running Kafka transaction's writes before an abort, and commits the store. That saves
   the earlier Kafka transactions, of which the store is the only copy if their changelog was
   lost. */
void task_keep_committed(struct task *task)
{
    if (!task->writing || task->unflushed == 0 || task->abort_reason != STATUS_OK) {
        return;
    }
    struct error error;
    enum status status = STATUS_OK;
    for (size_t i = 0; i < task->changes.count && status == STATUS_OK; i++) {
        const struct change *change = &task->changes.items[i];
        status = change->dirty ? write_store(task, change, change->before, &error) : STATUS_OK;
    }
    if (status != STATUS_OK || store_commit(task->store, &error) != STATUS_OK) {
        log_warn("state", "the store stays behind its changelog: %s task=%s", error.text,
                 task->name);
        (void)task_store_failed(task, &error);
    }
    task->writing = false;
}

/* Ends a work item. If it has failed, this undoes its writes and initialises the operators that
   wrote again, since they may have cached what was undone. */
enum status task_finish_work(struct task *task, struct error *error)
{
    ensure(!task->work->failed || task->work->failure.status != STATUS_OK);
    running_work_end();
    bool succeeded = !task->work->failed && task->abort_reason == STATUS_OK;
    meters_end_unit(task->meters, succeeded);
    if (task->order != NULL) {
        task_finish_sorting(task, succeeded);
    }
    if (task->work->continuations_stored > 0 || task->work->continuation != NULL) {
        continuations_finish_work(task, succeeded);
    }
    if (task->held != NULL) {
        held_results_settle(task->held, succeeded);
    }
    if (task->has_buffers) {
        write_buffers_settle(task, succeeded);
    }
    if (task->work->assigned) {
        task->work->assigned = false;
        node_times_end_assign(task->times, succeeded);
        task_update_time(task);
    }
    if (task->work->removes || task->removal_writes > 0) {
        task_count_removal(task);
    }
    task->commit_requested =
        task->commit_requested || (task->work->undo_count > 0 && task_is_full(task));
    if (succeeded) {
        return STATUS_OK;
    }
    if (task->abort_reason == STATUS_OK) {
        undo_work(task);
    }
    if (task->abort_reason == STATUS_OK && task->work->undo_count > 0) {
        task_reinit_writers(task, 0);
    }
    *error = task->work->failure;
    return task->abort_reason != STATUS_OK ? task->abort_reason : STATUS_BAD_RECORD;
}

enum status task_fail(struct task *task, uint32_t node, enum status status, enum error_code code,
                      const char *format, ...)
{
    ensure(node < task->program->graph->node_count);
    ensure(status != STATUS_OK && status != STATUS_NOT_FOUND);
    if (task->work->failed || task->abort_reason != STATUS_OK) {
        return task->abort_reason != STATUS_OK ? task->abort_reason : task->work->failure.status;
    }
    char text[sizeof task->work->failure.text];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const char *name = task->program->graph->nodes[node].name;
    error_set(&task->work->failure, status, code, "%s: %s", wording_node(name).text, text);
    task->work->failed = true;
    task->work->failed_node = task->program->graph->nodes[node].owner;
    if (status != STATUS_BAD_RECORD) {
        task->abort_reason = status;
    }
    return status;
}

void task_make_failure_fatal(struct task *task)
{
    if (task->work->failed && task->abort_reason == STATUS_OK) {
        task->abort_reason = task->work->failure.status = STATUS_FATAL;
    }
}

void task_end_callback(struct instance *instance)
{
    ensure(instance->phase != INSTANCE_CLOSED);
    struct leat_cursor **link = &instance->task->work->cursors;
    while (*link != NULL) {
        struct leat_cursor *cursor = *link;
        if (cursor->instance == instance) {
            *link = cursor->next;
            store_cursor_close(cursor->cursor);
        } else {
            link = &cursor->next;
        }
    }
    loans_end(instance);
}

enum status task_check_callback(struct instance *instance, leat_status returned)
{
    struct task *task = instance->task;
    if (instance->loans.any) {
        task_end_callback(instance);
    }
    if (task->abort_reason != STATUS_OK) {
        return task->abort_reason;
    }
    if (task->work->failed) {
        return task->work->failure.status;
    }
    const char *why = instance->fail_text[0] != 0 ? instance->fail_text : "it gave no reason";
    switch (returned) {
    case LEAT_OK:
        return instance->fail_text[0] == 0 ? STATUS_OK
                                           : instance_fail_if_ignored(instance, STATUS_BAD_RECORD);
    case LEAT_NOT_FOUND:
        return task_fail(task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                         "its callback returned LEAT_NOT_FOUND, which only leat_get and leat_next "
                         "answer: the operator must decide what the absence means");
    case LEAT_ERR_RECORD:
        return task_fail(task, instance->node, STATUS_BAD_RECORD, ERROR_OPERATOR, "%s", why);
    case LEAT_ERR_RETRY:
        return task_fail(task, instance->node, STATUS_RETRY, ERROR_OPERATOR, "%s", why);
    case LEAT_ERR_FATAL:
        return task_fail(task, instance->node, STATUS_FATAL, ERROR_OPERATOR, "%s", why);
    default:
        return task_fail(task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                         "its callback returned %" PRId32 ", which is not a status: %s", returned,
                         why);
    }
}
