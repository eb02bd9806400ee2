/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/closed_time.h"

#include "base/try.h"
#include "task/work.h"

static bool has_grace(const struct instance *instance)
{
    return instance->graph_node->time_use.timers.has_grace && instance->config->owner == NULL;
}

static struct bytes key_of(struct instance *instance)
{
    if (instance->closed.key == NULL) {
        instance->closed.key = memory_format("=closed/%s", instance->graph_node->name);
    }
    return bytes_of(instance->closed.key);
}

static enum status read_entry(struct instance *instance, struct error *error)
{
    struct store_table *table = instance->task->tables[FORMAT_TABLE].table;
    struct bytes value = {0};
    enum status status =
        table == NULL ? STATUS_NOT_FOUND : store_get(table, key_of(instance), &value, error);
    TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    bool is_stored = status == STATUS_OK && value.size == sizeof(int64_t);
    instance->closed.time_ms = is_stored ? (int64_t)get_u64(value.data) : 0;
    instance->closed.is_cached = true;
    return STATUS_OK;
}

static enum status write_entry(struct instance *instance, int64_t time_ms, struct error *error)
{
    uint8_t entry[sizeof(int64_t)];
    put_u64(entry, (uint64_t)time_ms);
    instance->closed.time_ms = time_ms;
    return task_put(instance->task, FORMAT_TABLE, key_of(instance),
                    (struct bytes){entry, sizeof entry}, error);
}

/* The time is capped at the watermark, since `topology reset` clears that but keeps the entry. */
enum status closed_time_load(struct instance *instance, bool claims, struct error *error)
{
    instance->closed.least_seen_ms = 0;
    if (!has_grace(instance)) {
        return STATUS_OK;
    }
    if (read_entry(instance, error) != STATUS_OK) {
        return claims ? task_store_failed(instance->task, error) : error->status;
    }
    int64_t watermark = larger(node_times_watermark(instance->task->times, instance->node), 0);
    int64_t closed_ms = smaller(instance->closed.time_ms, watermark);
    int64_t grace_ms = instance->graph_node->time_use.timers.grace_ms;
    if (closed_ms > 0 && grace_ms > instance_time(instance, watermark) - closed_ms) {
        instance->closed.least_seen_ms = closed_ms + smaller(grace_ms, INT64_MAX - closed_ms);
    }
    return claims && closed_ms < instance->closed.time_ms ? write_entry(instance, closed_ms, error)
                                                          : STATUS_OK;
}

void closed_time_note_timer(struct instance *instance, int64_t time_ms)
{
    int64_t grace_ms = instance->graph_node->time_use.timers.grace_ms;
    struct error error;
    if (!has_grace(instance) || time_ms <= grace_ms || instance->task->work->failed) {
        return;
    }
    if (!instance->closed.is_cached && read_entry(instance, &error) != STATUS_OK) {
        (void)task_store_failed(instance->task, &error);
    } else if (time_ms - grace_ms > instance->closed.time_ms) {
        (void)write_entry(instance, time_ms - grace_ms, &error);
    }
}
