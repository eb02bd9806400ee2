/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Closes operators and initialises them again after a record or timer has failed. The store writes
 * of that *work item* are undone, but an operator may have cached them in its own memory. A new
 * init makes the operator read what the store really holds.
 *
 * Only operators that wrote are initialised again. The undo list tells which did, so a work item
 * that succeeds pays nothing for this.
 */
#include "base/clock.h"
#include "task/host/shared.h"
#include "task/task.h"
#include "task/work.h"

#include <stdlib.h>

enum { WARN_AFTER_US = 1000000 };

/* Returns whether the failed work item wrote to a store of the instance. */
static bool has_written(const struct instance *instance, size_t kept)
{
    bool written = false;
    for (uint32_t s = 0; s < instance->plugin->store_count && !written; s++) {
        written = task_has_written(instance->task, instance->stores[s].table, kept);
    }
    return written;
}

/* Closes an operator instance and initialises it again. The old periodic timers (`ticks`) are kept:
   new ones would restart their intervals, so frequent failures would keep them from ever firing.
   Also, task->work->tick may point at an old one. */
static enum status reinit(struct instance *instance, struct error *error)
{
    struct ticks *ticks = instance->ticks;
    struct instance_keys keys = instance->keys;
    instance->ticks = NULL;
    instance_close(instance);
    enum status status = instance_open(instance, error);
    if (status != STATUS_OK) {
        free(ticks);
        instance->task->work->tick = NULL;
        return status;
    }
    free(instance->ticks);
    instance->ticks = ticks;
    instance->keys = keys;
    return STATUS_OK;
}

/* Adds up the time that close and init take here, and warns when it reaches a second. */
static void note_time(const struct instance *instance, int64_t took_us)
{
    const struct program *program = instance->task->program;
    if (program->shared == NULL) {
        return; /* Only a program built by a test lacks `shared`. */
    }
    int64_t sum_us =
        shared_add_reinit_us(program->shared, instance->graph_node->config_index, took_us);
    if (sum_us >= WARN_AFTER_US && sum_us - took_us < WARN_AFTER_US) {
        warnings_once(
            program->warnings, instance->graph_node->name, "renewals",
            "close and init have taken a second in all, since they run again whenever a "
            "record or timer fails for which the node wrote to a store; if the operator "
            "keeps nothing of its stores in memory, declare LEAT_NODE_NO_CACHE; else make "
            "what takes long with leat_shared");
    }
}

/* Initialises each operator again that wrote in the failed work item and may have a cache. If that
   fails, the transaction must abort. */
void task_reinit_writers(struct task *task, size_t kept)
{
    ensure(task->work->failed && task->abort_reason == STATUS_OK);
    for (size_t i = 0; i < task->instance_count && task->abort_reason == STATUS_OK; i++) {
        struct instance *instance = &task->instances[i];
        if ((instance->flags & LEAT_NODE_NO_CACHE) != 0 || !has_written(instance, kept)) {
            continue;
        }
        struct error error;
        int64_t began_us = clock_monotonic_us(clock_system());
        task->work->failed =
            false; /* An init that succeeds leaves the work item's failure as it is. */
        enum status status = reinit(instance, &error);
        task->work->failed = true;
        note_time(instance, clock_monotonic_us(clock_system()) - began_us);
        if (status != STATUS_OK) {
            task->work->failure = error;
            task->work->failure.status = task->abort_reason =
                status == STATUS_RETRY ? status : STATUS_FATAL;
        }
    }
}
