/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/timer_log.h"

#include "base/bounds.h"
#include "base/hash.h"
#include "base/try.h"
#include "task/work.h"

#include <string.h>

enum { AT_CRC = 8, AT_MURMUR = 12, SUFFIX_SIZE = 16 };
enum { LEAST_REMOVALS = 1024 };

/* The name is 01, the node's name and 00 01, the start of the time's span, and two hashes of the
   key. These are 0 for a null key. */
static struct bytes entry_name(const struct instance *instance, int64_t time_ms, leat_bytes key)
{
    int64_t span_ms = instance->graph_node->waiting.order_ms;
    ensure(span_ms > 0 && time_ms >= 0);
    size_t text_size = strlen(instance->config->name) + 1;
    uint8_t *name = arena_take(&instance->task->arena, text_size + 2 + SUFFIX_SIZE);
    uint8_t *suffix = name + text_size + 2;
    name[0] = suffix[-1] = 1;
    memcpy(name + 1, instance->config->name, text_size);
    memset(suffix, 0, SUFFIX_SIZE);
    put_u64(suffix, (uint64_t)(time_ms - time_ms % span_ms));
    if (key.data != NULL) {
        put_u32(suffix + AT_CRC, hash_crc32c(0, key.data, key.size));
        put_u32(suffix + AT_MURMUR, (uint32_t)hash_partition(key.data, key.size, INT32_MAX));
    }
    return (struct bytes){name, text_size + 2 + SUFFIX_SIZE};
}

void timer_log_add(struct timer_log *log, const struct instance *instance, const leat_timer *timer)
{
    if (timer->key.data == NULL || timer->time_ms <= 0) {
        return;
    }
    uint8_t time[sizeof(uint64_t)];
    put_u64(time, (uint64_t)timer->time_ms);
    (void)task_write(instance->task, ORDER_TABLE, entry_name(instance, timer->time_ms, timer->key),
                     (struct bytes){time, sizeof time});
    log->added += 1;
}

int64_t timer_log_find(const struct instance *instance, leat_bytes key, int64_t after_ms,
                       int64_t until_ms)
{
    ensure(after_ms < until_ms && until_ms - after_ms <= instance->graph_node->waiting.order_ms);
    const int64_t ends[] = {after_ms, until_ms};
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++) {
        struct bytes value = {0};
        enum status status =
            task_read(instance->task, ORDER_TABLE, entry_name(instance, ends[i], key), &value);
        int64_t time_ms = status == STATUS_OK && value.size == sizeof(uint64_t)
                              ? (int64_t)get_u64(value.data)
                              : NO_TIME;
        if (time_ms > after_ms && time_ms <= until_ms) {
            return time_ms;
        }
    }
    return NO_TIME;
}

/* A write would end the cursor, so the names are collected first. They all have one size. */
enum status timer_log_trim(struct timer_log *log, const struct instance *instance,
                           int64_t oldest_ms, struct error *error)
{
    const struct bytes first = entry_name(instance, 0, (leat_bytes){0});
    const struct bytes end = entry_name(instance, larger(oldest_ms, 0), (leat_bytes){0});
    size_t most_size = (size_t)(LEAST_REMOVALS + 2 * log->added) * first.size;
    log->added = 0;
    AUTO(buffer_finish) struct buffer names = {0};
    struct store_cursor *cursor = NULL;
    struct bytes name;
    enum status status =
        store_scan(instance->task->tables[ORDER_TABLE].table, first, end, 0, &cursor, error);
    while (status == STATUS_OK && names.size < most_size &&
           (status = store_next(cursor, &name, &(struct bytes){0}, error)) == STATUS_OK) {
        buffer_append(&names, name.data, name.size == first.size ? name.size : 0);
    }
    store_cursor_close(cursor);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return task_store_failed(instance->task, error);
    }
    for (size_t at = 0; at < names.size; at += first.size) {
        name = (struct bytes){(const uint8_t *)names.data + at, first.size};
        TRY(task_put(instance->task, ORDER_TABLE, name, (struct bytes){0}, error));
    }
    return STATUS_OK;
}
