/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/closed_time.h"

#include "base/try.h"
#include "task/work.h"

enum { ENTRY_SIZE = 16 };

static bool has_grace(const struct instance *instance)
{
    return instance->graph_node->time_use.timers.has_grace && instance->config->owner == NULL;
}

static struct bytes key_of(struct instance *instance)
{
    if (instance->closed.key == NULL) {
        instance->closed.key = memory_format(CLOSED_TIME_PREFIX "%s", instance->graph_node->name);
    }
    return bytes_of(instance->closed.key);
}

static enum status read_entry(struct instance *instance, int64_t *last_grace_ms,
                              struct error *error)
{
    struct store_table *table = instance->task->tables[FORMAT_TABLE].table;
    struct bytes value = {0};
    enum status status =
        table == NULL ? STATUS_NOT_FOUND : store_get(table, key_of(instance), &value, error);
    TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    bool is_stored = status == STATUS_OK && value.size == ENTRY_SIZE;
    instance->closed.time_ms = is_stored ? (int64_t)get_u64(value.data) : 0;
    instance->closed.is_cached = true;
    *last_grace_ms = is_stored ? (int64_t)get_u64((const uint8_t *)value.data + 8) : 0;
    return STATUS_OK;
}

static enum status write_entry(struct instance *instance, int64_t time_ms, struct error *error)
{
    uint8_t entry[ENTRY_SIZE];
    put_u64(entry, (uint64_t)time_ms);
    put_u64(entry + 8, (uint64_t)instance->graph_node->time_use.timers.grace_ms);
    instance->closed.time_ms = time_ms;
    return task_put(instance->task, FORMAT_TABLE, key_of(instance),
                    (struct bytes){entry, sizeof entry}, error);
}

enum status closed_time_load(struct instance *instance, bool claims, struct error *error)
{
    int64_t last_grace_ms = 0;
    instance->closed.least_seen_ms = 0;
    if (!has_grace(instance)) {
        return STATUS_OK;
    }
    if (read_entry(instance, &last_grace_ms, error) != STATUS_OK) {
        return claims ? task_store_failed(instance->task, error) : error->status;
    }
    /* A node that returns to the file may have an entry, but no watermark. */
    int64_t watermark = larger(node_times_watermark(instance->task->times, instance->node), 0);
    int64_t closed_ms = smaller(instance->closed.time_ms, watermark);
    if (closed_ms <= 0) {
        return STATUS_OK;
    }
    const struct leat_timer_roles *roles = &instance->graph_node->time_use.timers;
    int64_t open_ms = instance_time(instance, watermark) - closed_ms;
    if (roles->grace_ms > last_grace_ms && open_ms > last_grace_ms && last_grace_ms >= 0) {
        int64_t step_ms = smaller(roles->reach_ms, open_ms - last_grace_ms);
        closed_ms += step_ms;
        open_ms -= step_ms;
    }
    if (roles->grace_ms > open_ms) {
        instance->closed.least_seen_ms =
            closed_ms + smaller(roles->grace_ms, INT64_MAX - closed_ms);
    }
    return claims && roles->grace_ms != last_grace_ms ? write_entry(instance, closed_ms, error)
                                                      : STATUS_OK;
}

void closed_time_note_timer(struct instance *instance, int64_t time_ms)
{
    int64_t grace_ms = instance->graph_node->time_use.timers.grace_ms;
    struct error error;
    if (!has_grace(instance) || time_ms <= grace_ms || instance->task->work->failed) {
        return;
    }
    if (!instance->closed.is_cached && read_entry(instance, &(int64_t){0}, &error) != STATUS_OK) {
        (void)task_store_failed(instance->task, &error);
    } else if (time_ms - grace_ms > instance->closed.time_ms) {
        (void)write_entry(instance, time_ms - grace_ms, &error);
    }
}
