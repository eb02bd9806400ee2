/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps closed windows closed when a node's *extra grace* grows. That is a delay which Leat
 * subtracts from the node's watermark, so that it waits for upstream results. An upgrade or an
 * edited file can raise it. The watermark would then fall, and windows would open again and be
 * reported twice. So the watermark that was reached is stored as a lower bound.
 *
 * In the task's store, FORMAT_TABLE maps "=grace/NODE" to the node's extra grace and lower bound, 8
 * bytes each. No entry means 0 for both. An *instance* is the operator of one node in one task.
 *
 * Invariants
 *  - The lower bound is never ahead of the node's watermark, so it makes no timer due early.
 */
#include "base/try.h"
#include "record/bytes.h"
#include "task/task.h"
#include "task/time/closed_time.h"

#include <stdlib.h>

#define EXTRA_GRACE_PREFIX "=grace/"

enum { ENTRY_SIZE = 16 };

static char *key_of(const struct instance *instance)
{
    return memory_format(EXTRA_GRACE_PREFIX "%s", instance->graph_node->name);
}

bool task_is_time_bound(struct bytes key)
{
    leat_bytes text = {key.data, key.size};
    return leat_bytes_begin_with(text, EXTRA_GRACE_PREFIX) ||
           leat_bytes_begin_with(text, CLOSED_TIME_PREFIX);
}

/* Sets instance->least_time_ms, the lower bound, from the stored entry, and raises the bound if the
   extra grace has grown. Sets `*same` to whether the entry is up to date. */
static enum status load_bound(struct instance *instance, bool *same, struct error *error)
{
    const struct task *task = instance->task;
    struct store_table *table = task->tables[FORMAT_TABLE].table;
    AUTO_FREE char *key = key_of(instance);
    struct bytes value;
    enum status status =
        table == NULL ? STATUS_NOT_FOUND : store_get(table, bytes_of(key), &value, error);
    TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    bool stored = status == STATUS_OK && value.size == ENTRY_SIZE;
    int64_t extra_ms = stored ? (int64_t)get_u64(value.data) : 0;
    int64_t least_ms = stored ? (int64_t)get_u64((const uint8_t *)value.data + 8) : 0;

    /* The bound is capped at the watermark, since `topology reset` of 0.6.0 cleared the
       watermark but kept the entry. */
    int64_t watermark = larger(node_times_watermark(task->times, instance->node), 0);
    instance->least_time_ms = smaller(least_ms, watermark);
    if (instance->extra_grace_ms > extra_ms) {
        instance->least_time_ms = larger(instance->least_time_ms, watermark - extra_ms);
    }
    ensure(instance->least_time_ms <= watermark || extra_ms < 0); /* The entry may be damaged. */
    *same = instance->extra_grace_ms == extra_ms && instance->least_time_ms == least_ms;
    return STATUS_OK;
}

enum status task_read_grace(struct instance *instance, struct error *error)
{
    bool same = false;
    TRY(load_bound(instance, &same, error));
    return closed_time_load(instance, false, error);
}

/* Loads the instance's lower bound, and writes its entry if that has changed. */
static enum status update_entry(struct instance *instance, struct error *error)
{
    struct task *task = instance->task;
    bool same = false;
    if (load_bound(instance, &same, error) != STATUS_OK) {
        return task_store_failed(task, error);
    }
    if (same) {
        return STATUS_OK;
    }
    AUTO_FREE char *key = key_of(instance);
    uint8_t entry[ENTRY_SIZE];
    put_u64(entry, (uint64_t)instance->extra_grace_ms);
    put_u64(entry + 8, (uint64_t)instance->least_time_ms);
    return task_put(task, FORMAT_TABLE, bytes_of(key), (struct bytes){entry, sizeof entry}, error);
}

/* Updates the entry of each node whose watermark is stored. */
enum status task_store_grace(struct task *task, struct error *error)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        if (node_times_is_saved(instance->graph_node) && instance->config->owner == NULL) {
            TRY(update_entry(instance, error));
            TRY(closed_time_load(instance, true, error));
        }
    }
    return STATUS_OK;
}
