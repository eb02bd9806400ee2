/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/timer_log.h"

#include "base/bounds.h"
#include "base/hash.h"
#include "base/try.h"
#include "task/work.h"

#include <stdlib.h>
#include <string.h>

/* A timer is two hashes of its key, and its time. All are big-endian, so memcmp sorts timers. */
enum { HASH_SIZE = 8, TIMER_SIZE = 16, BLOCK_SIZE = 2048 * TIMER_SIZE };

static void encode_timer(uint8_t timer[TIMER_SIZE], leat_bytes key, int64_t time_ms)
{
    put_u32(timer, hash_crc32c(0, key.data, key.size));
    put_u32(timer + sizeof(uint32_t), (uint32_t)hash_partition(key.data, key.size, INT32_MAX));
    put_u64(timer + HASH_SIZE, (uint64_t)time_ms);
}

static int64_t time_of(const uint8_t *timer)
{
    return (int64_t)get_u64(timer + HASH_SIZE);
}

static int compare_timers(const void *one, const void *other)
{
    return memcmp(one, other, TIMER_SIZE);
}

/* The name is 01, the node's name, 00 01, the latest time, and a checksum of the block. */
static struct bytes block_name(const struct instance *instance, uint64_t time_ms, uint32_t checksum)
{
    size_t text_size = strlen(instance->config->name) + 1;
    size_t size = text_size + 2 + sizeof time_ms + sizeof checksum;
    uint8_t *name = arena_take(&instance->task->arena, size);
    name[0] = name[1 + text_size] = 1;
    memcpy(name + 1, instance->config->name, text_size);
    put_u64(name + 2 + text_size, time_ms);
    put_u32(name + size - sizeof checksum, checksum);
    return (struct bytes){name, size};
}

/* Opens a cursor on the blocks whose latest timer is not before `from_ms`. */
static enum status scan_blocks(const struct instance *instance, int64_t from_ms,
                               struct store_cursor **cursor, struct error *error)
{
    return store_scan(instance->task->tables[ORDER_TABLE].table,
                      block_name(instance, (uint64_t)from_ms, 0),
                      block_name(instance, UINT64_MAX, 0), 0, cursor, error);
}

void timer_log_finish(struct timer_log *log)
{
    buffer_finish(&log->unsaved);
}

/* ---- Writing ---- */

/* The block has the timers of earlier work items, so it must stay if the running one fails. */
static enum status store_block(struct timer_log *log, const struct instance *instance,
                               struct error *error)
{
    const struct bytes block = {log->unsaved.data, log->unsaved.size};
    ensure(block.size > 0 && block.size <= BLOCK_SIZE);
    qsort(log->unsaved.data, block.size / TIMER_SIZE, TIMER_SIZE, compare_timers);
    int64_t latest_ms = 0;
    for (size_t at = 0; at < block.size; at += TIMER_SIZE) {
        latest_ms = larger(latest_ms, time_of((const uint8_t *)block.data + at));
    }
    log->unsaved.size = 0;
    log->is_empty = false;
    uint32_t checksum = hash_crc32c(0, block.data, block.size);
    return task_put_without_undo(instance->task, ORDER_TABLE,
                                 block_name(instance, (uint64_t)latest_ms, checksum), block, error);
}

void timer_log_add(struct timer_log *log, const struct instance *instance, const leat_timer *timer)
{
    if (timer->key.data == NULL || timer->time_ms <= 0) {
        return;
    }
    uint8_t encoded[TIMER_SIZE];
    encode_timer(encoded, timer->key, timer->time_ms);
    buffer_append(&log->unsaved, encoded, sizeof encoded);
    struct error error;
    if (log->unsaved.size == BLOCK_SIZE && store_block(log, instance, &error) != STATUS_OK) {
        (void)task_store_failed(instance->task, &error);
    }
}

/* Copies the name of the oldest block, or returns STATUS_NOT_FOUND. */
static enum status find_oldest(const struct instance *instance, struct bytes *name,
                               struct error *error)
{
    struct store_cursor *cursor = NULL;
    TRY(scan_blocks(instance, 0, &cursor, error));
    enum status status = store_next(cursor, name, &(struct bytes){0}, error);
    if (status == STATUS_OK) {
        name->data = arena_copy(&instance->task->arena, name->data, name->size);
    }
    store_cursor_close(cursor);
    return status;
}

enum status timer_log_save(struct timer_log *log, const struct instance *instance,
                           int64_t oldest_ms, struct error *error)
{
    TRY(log->unsaved.size == 0 ? STATUS_OK : store_block(log, instance, error));
    while (!log->is_empty && oldest_ms > 0) {
        struct bytes name;
        enum status status = find_oldest(instance, &name, error);
        log->is_empty = status == STATUS_NOT_FOUND;
        if (status != STATUS_OK) {
            return log->is_empty ? STATUS_OK : task_store_failed(instance->task, error);
        }
        if (bytes_compare(name, block_name(instance, (uint64_t)oldest_ms, 0)) >= 0) {
            break;
        }
        TRY(task_put(instance->task, ORDER_TABLE, name, (struct bytes){0}, error));
    }
    return STATUS_OK;
}

/* ---- Reading ---- */

/* Returns whether a timer has the key of `first`, and a time from that one's to `until_ms`. */
static bool matches(const uint8_t *timer, const uint8_t *first, int64_t until_ms)
{
    return memcmp(timer, first, HASH_SIZE) == 0 && time_of(timer) >= time_of(first) &&
           time_of(timer) <= until_ms;
}

static int64_t search_block(struct bytes block, const uint8_t *first, int64_t until_ms)
{
    const uint8_t *timers = block.data;
    size_t count = block.size / TIMER_SIZE, low = 0;
    for (size_t high = count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (compare_timers(timers + middle * TIMER_SIZE, first) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    const uint8_t *timer = timers + low * TIMER_SIZE;
    return low < count && matches(timer, first, until_ms) ? time_of(timer) : NO_TIME;
}

int64_t timer_log_find(const struct timer_log *log, const struct instance *instance, leat_bytes key,
                       int64_t after_ms, int64_t until_ms)
{
    ensure(after_ms >= 0 && after_ms < until_ms);
    uint8_t first[TIMER_SIZE];
    encode_timer(first, key, after_ms + 1);
    struct error error;
    struct store_cursor *cursor = NULL;
    struct bytes name, block;
    int64_t found_ms = NO_TIME;
    enum status status = scan_blocks(instance, after_ms + 1, &cursor, &error);
    while (status == STATUS_OK && found_ms == NO_TIME &&
           (status = store_next(cursor, &name, &block, &error)) == STATUS_OK) {
        found_ms = search_block(block, first, until_ms);
    }
    store_cursor_close(cursor);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        (void)task_store_failed(instance->task, &error);
    }
    for (size_t at = 0; at < log->unsaved.size && found_ms == NO_TIME; at += TIMER_SIZE) {
        const uint8_t *timer = (const uint8_t *)log->unsaved.data + at;
        found_ms = matches(timer, first, until_ms) ? time_of(timer) : NO_TIME;
    }
    return found_ms;
}
