/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node's ticks of event time are one entry of ORDER_TABLE. Its key is 01, the node's name and
 * 00 00, which the sorters of every release pass over. For each tick, its value has the id in 4
 * bytes, the interval and the next time in 8 bytes each, and a byte of flags.
 */
#include "task/time/ticks.h"

#include "base/try.h"

#include <string.h>

#define NOT_STARTED INT64_MAX

enum { STORED_SIZE = 21, FLAG_FIXED = 1, FLAG_AWAITED = 2, FLAG_EXCEEDED = 4 };
/* A wall clock that goes back by more than this has been set. */
enum { CLOCK_STEP_MS = 1000 };

struct tick {
    leat_time_kind kind;
    uint32_t id;
    int64_t interval_ms, next_ms;
    bool skips;    /* If several intervals have passed, it fires once. */
    bool fixed;    /* An earlier record no longer moves its first interval. */
    bool awaited;  /* The operator has had a record since the tick last fired. */
    bool exceeded; /* The last tick has failed for one of the job's `limits`. */
    bool changed;  /* The store has other values. */
};

struct ticks {
    size_t count;
    struct tick items[];
};

static int64_t one_interval_after(const struct tick *tick, int64_t time_ms)
{
    return time_ms + smaller(tick->interval_ms, NOT_STARTED - time_ms);
}

/* Returns the newest time of the tick that is due, or else its next time. */
static int64_t newest_time(const struct tick *tick, int64_t now_ms)
{
    return tick->next_ms > now_ms ? tick->next_ms
                                  : now_ms - (now_ms - tick->next_ms) % tick->interval_ms;
}

/* Returns whether only the records of one source partition advance the node's watermark. */
static bool follows_one_partition(const struct instance *instance)
{
    const struct graph_node *node = instance->graph_node;
    uint32_t count = 0;
    for (uint32_t i = 0; i < node->follow_count; i++) {
        count += !node->follows[i].table && !node->follows[i].holds;
    }
    return count <= 1 && !graph_follows_repartition(instance->task->program->graph, instance->node);
}

/* A node that has a watermark, and whose store has no such tick, counts from that watermark. */
void ticks_add(struct instance *instance, leat_time_kind kind, uint32_t id, int64_t interval_ms)
{
    ensure(interval_ms > 0);
    const struct task *task = instance->task;
    int64_t now_ms =
        kind == LEAT_WALL_TIME
            ? task->wall_ms
            : instance_time(instance, node_times_watermark(task->times, instance->node));
    struct tick tick = {.kind = kind,
                        .id = id,
                        .interval_ms = interval_ms,
                        .skips = kind == LEAT_WALL_TIME || follows_one_partition(instance),
                        .fixed = now_ms >= 0,
                        .changed = true};
    tick.next_ms = now_ms < 0 ? NOT_STARTED : one_interval_after(&tick, now_ms);
    size_t count = instance->ticks == NULL ? 0 : instance->ticks->count;
    instance->ticks =
        memory_resize(instance->ticks, sizeof(struct ticks) + (count + 1) * sizeof tick);
    instance->ticks->items[count] = tick;
    instance->ticks->count = count + 1;
}

/* ---- The store ---- */

static struct bytes stored_key(const struct instance *instance, struct buffer *key)
{
    buffer_format(key, "\x01%s", instance->graph_node->name);
    buffer_append(key, "\0", 2);
    return (struct bytes){key->data, key->size};
}

/* Finds the node's entry. Its size is 0 if there is none. */
static enum status read_entry(const struct instance *instance, struct bytes *value,
                              struct error *error)
{
    struct store_table *table = instance->task->tables[ORDER_TABLE].table;
    AUTO(buffer_finish) struct buffer key = {0};
    enum status status = table == NULL ? STATUS_NOT_FOUND
                                       : store_get(table, stored_key(instance, &key), value, error);
    if (status == STATUS_NOT_FOUND) {
        *value = (struct bytes){0};
        return STATUS_OK;
    }
    return status;
}

static void load_tick(struct tick *tick, struct bytes entry)
{
    for (size_t at = 0; at + STORED_SIZE <= entry.size; at += STORED_SIZE) {
        const uint8_t *stored = (const uint8_t *)entry.data + at;
        if (get_u32(stored) == tick->id && (int64_t)get_u64(stored + 4) == tick->interval_ms) {
            tick->next_ms = (int64_t)get_u64(stored + 12);
            tick->fixed = (stored[20] & FLAG_FIXED) != 0;
            tick->awaited = (stored[20] & FLAG_AWAITED) != 0;
            tick->exceeded = (stored[20] & FLAG_EXCEEDED) != 0;
            tick->changed = false;
        }
    }
}

/* The stored time is behind if an older release has run the task meanwhile, and fired its ticks. */
static void pass_fired(struct tick *tick, int64_t fired_ms)
{
    if (tick->fixed && tick->next_ms <= fired_ms) {
        tick->next_ms = one_interval_after(tick, newest_time(tick, fired_ms));
        tick->changed = true;
    }
}

enum status ticks_load(struct instance *instance, struct error *error)
{
    struct bytes entry;
    if (!ticks_have(instance->ticks, LEAT_STREAM_TIME)) {
        return STATUS_OK;
    }
    if (read_entry(instance, &entry, error) != STATUS_OK) {
        return task_store_failed(instance->task, error);
    }
    int64_t fired_ms =
        instance_time(instance, node_times_fired(instance->task->times, instance->node));
    for (size_t i = 0; i < instance->ticks->count; i++) {
        if (instance->ticks->items[i].kind == LEAT_STREAM_TIME) {
            load_tick(&instance->ticks->items[i], entry);
            pass_fired(&instance->ticks->items[i], fired_ms);
        }
    }
    return STATUS_OK;
}

static enum status save_ticks(struct instance *instance, struct error *error)
{
    AUTO(buffer_finish) struct buffer key = {0};
    AUTO(buffer_finish) struct buffer entry = {0};
    bool changed = false;
    for (size_t i = 0; i < instance->ticks->count; i++) {
        struct tick *tick = &instance->ticks->items[i];
        if (tick->kind == LEAT_STREAM_TIME) {
            uint8_t stored[STORED_SIZE];
            put_u32(stored, tick->id);
            put_u64(stored + 4, (uint64_t)tick->interval_ms);
            put_u64(stored + 12, (uint64_t)tick->next_ms);
            stored[20] = (tick->fixed ? FLAG_FIXED : 0) | (tick->awaited ? FLAG_AWAITED : 0) |
                         (tick->exceeded ? FLAG_EXCEEDED : 0);
            buffer_append(&entry, stored, sizeof stored);
            changed |= tick->changed;
            tick->changed = false;
        }
    }
    return changed ? task_put(instance->task, ORDER_TABLE, stored_key(instance, &key),
                              (struct bytes){entry.data, entry.size}, error)
                   : STATUS_OK;
}

enum status task_save_ticks(struct task *task, struct error *error)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        TRY(task->instances[i].ticks == NULL ? STATUS_OK : save_ticks(&task->instances[i], error));
    }
    return STATUS_OK;
}

/* ---- Which tick comes next ---- */

bool ticks_have(const struct ticks *ticks, leat_time_kind kind)
{
    bool found = false;
    for (size_t i = 0; ticks != NULL && i < ticks->count; i++) {
        found |= ticks->items[i].kind == kind;
    }
    return found;
}

void ticks_note_record(struct ticks *ticks)
{
    for (size_t i = 0; i < ticks->count; i++) {
        ticks->items[i].changed |= !ticks->items[i].awaited;
        ticks->items[i].awaited = true;
    }
}

bool tick_has_begun(const struct tick *tick, int64_t end_ms)
{
    return tick->awaited || tick->next_ms - tick->interval_ms <= end_ms;
}

int64_t ticks_first_begun(const struct ticks *ticks, int64_t end_ms)
{
    int64_t first_ms = INT64_MAX;
    for (size_t i = 0; ticks != NULL && i < ticks->count; i++) {
        const struct tick *tick = &ticks->items[i];
        if (tick->kind == LEAT_STREAM_TIME && tick_has_begun(tick, end_ms)) {
            first_ms = smaller(first_ms, tick->next_ms);
        }
    }
    return first_ms;
}

int64_t ticks_first_awaited(const struct ticks *ticks)
{
    return ticks_first_begun(ticks, INT64_MIN);
}

/* A task's first commit comes before the init of its operators, and publishes their holds too. */
int64_t ticks_first(const struct instance *instance)
{
    struct bytes entry;
    struct error ignored; /* ticks_load reports the same failure. */
    if (instance->phase != INSTANCE_CLOSED || !instance->graph_node->time_use.schedules) {
        return ticks_first_begun(instance->ticks, INT64_MAX);
    }
    if (read_entry(instance, &entry, &ignored) != STATUS_OK) {
        return 0;
    }
    int64_t first_ms = INT64_MAX;
    for (size_t at = 0; at + STORED_SIZE <= entry.size; at += STORED_SIZE) {
        first_ms = smaller(first_ms, (int64_t)get_u64((const uint8_t *)entry.data + at + 12));
    }
    return first_ms;
}

/* Lets the first interval begin at the first record. If records are sorted or come from several
   partitions, that is the earliest one, which may still come until the tick has fired. */
static void start_tick(const struct instance *instance, struct tick *tick)
{
    ensure(!tick->fixed);
    const struct node_times *times = instance->task->times;
    int64_t first_ms = node_times_earliest(times, instance->node);
    if (first_ms == INT64_MAX && tick->next_ms == NOT_STARTED) {
        first_ms = node_times_of_inputs(times, instance->node); /* An older release is upstream. */
    }
    if (first_ms == NO_TIME) {
        return;
    }
    tick->fixed = tick->skips && !instance->graph_node->waiting.sorter;
    if (one_interval_after(tick, first_ms) < tick->next_ms) {
        tick->next_ms = one_interval_after(tick, first_ms);
        tick->changed = true;
    }
}

static int64_t firing_time(const struct tick *tick, int64_t now_ms)
{
    return tick->skips ? newest_time(tick, now_ms) : tick->next_ms;
}

bool ticks_would_skip(const struct ticks *ticks, int64_t now_ms)
{
    bool skips = false;
    for (const struct tick *tick = ticks->items; tick < ticks->items + ticks->count; tick++) {
        skips |= tick->kind == LEAT_STREAM_TIME && firing_time(tick, now_ms) > tick->next_ms;
    }
    return skips;
}

/* Finds the next tick. Ticks of event time are ordered by the time with which they will fire.
   Otherwise a tick that has missed intervals would move the time past timers that have not fired.
   Among ticks of wall time the longest overdue comes first, so that none starves. */
struct tick *ticks_next(struct instance *instance, leat_time_kind kind, int64_t now_ms,
                        int64_t *time_ms)
{
    struct ticks *ticks = instance->ticks;
    struct tick *next = NULL;
    *time_ms = INT64_MAX;
    for (struct tick *tick = ticks->items; tick < ticks->items + ticks->count; tick++) {
        if (tick->kind != kind) {
            continue;
        }
        if (!tick->fixed) {
            start_tick(instance, tick);
        }
        /* The time 0 is no reading of the clock, but asks for timers that are due at once. */
        if (kind == LEAT_WALL_TIME && now_ms > 0 &&
            tick->next_ms - now_ms - tick->interval_ms > CLOCK_STEP_MS) {
            tick->next_ms = one_interval_after(tick, now_ms);
        }
        int64_t own_ms = kind == LEAT_STREAM_TIME ? firing_time(tick, now_ms) : tick->next_ms;
        if (own_ms < *time_ms) {
            *time_ms = own_ms;
            next = tick;
        }
    }
    return next;
}

/* ---- Firing ---- */

leat_timer tick_begin(struct tick *tick, int64_t now_ms)
{
    ensure(tick->next_ms != NOT_STARTED);
    tick->next_ms = firing_time(tick, now_ms);
    return (leat_timer){.kind = tick->kind, .id = tick->id, .time_ms = tick->next_ms};
}

void tick_pass(struct tick *tick)
{
    tick->next_ms = one_interval_after(tick, tick->next_ms);
    tick->fixed = tick->changed = true;
    tick->awaited = tick->exceeded = false;
}

void tick_note_exceeded(struct tick *tick)
{
    ensure(tick->fixed && !tick->awaited);
    tick->exceeded = true;
}

bool tick_follows_exceeded(const struct tick *tick)
{
    return tick->exceeded;
}

int64_t tick_count_until(const struct tick *tick, int64_t until_ms)
{
    return tick->skips || until_ms < tick->next_ms
               ? 0
               : (until_ms - tick->next_ms) / tick->interval_ms + 1;
}

void tick_skip_gap(struct tick *tick, int64_t until_ms)
{
    int64_t next_ms = newest_time(tick, until_ms);
    ensure(next_ms >= tick->next_ms && (next_ms - tick->next_ms) % tick->interval_ms == 0);
    tick->next_ms = next_ms;
    tick->changed = true;
}
