/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sets, finds, counts and removes the timers of a task's operators. Each timer is a key in the
 * store's TIMER_TABLE, so it is committed and restored with the state. Memory holds a lower bound
 * of each operator's next timer, which saves most searches. scheduler.c calls the operators.
 *
 *   deferred  a timer of stream time that the store gets only at the commit (timer_heap.h)
 *   identity  the stored key: kind of time, time, node name, NUL, id, a byte that is 0 for a
 *             null key, user's key
 *   instance  the operator of one node, as one task runs it
 *   role      a special meaning that an operator has declared for one of its timer ids
 *   step      a timer that a firing timer sets for its own time, to go on with long work
 *   tick      a periodic timer (ticks.h)
 */
#include "task/time/timer.h"
#include "task/time/ticks.h"
#include "task/time/timer_chains.h"
#include "task/time/timer_heap.h"
#include "task/work.h"

#include "base/try.h"
#include "record/extensions/notes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIMER_HEAD_SIZE = 9 /* kind and time */, TIMER_NAME_SIZE = 101, TIMER_TICK = 0x80 };

static const struct bytes empty = {"", 0}; /* The value of every entry. */

/* A lower bound for the timers of one instance that are not deferred, which saves most searches of
   the store. */
struct next_timer {
    int64_t time_ms; /* INT64_MAX: it has none. */
    bool exact;      /* A timer is set for that time. */
    bool identified; /* If `exact` is set too, `first` of struct timers has the first timer. */
};

struct timers {
    struct next_timer next[TIMER_KINDS]; /* By kind. */
    struct buffer first[TIMER_KINDS];    /* By kind, the identity that the last search has found. */
    struct timer_heap deferred;
    int64_t last_ms;        /* It has no timer of stream time after this. */
    int64_t last_result_ms; /* All later timers of stream time only remove expired state. */
    struct buffer step;     /* The identity of the step, while task->stepping is this instance. */
};

struct timers *timers_create(void)
{
    return memory_allocate(sizeof(struct timers));
}

void timers_destroy(struct timers *timers)
{
    for (int kind = 0; kind < TIMER_KINDS; kind++) {
        buffer_finish(&timers->first[kind]);
    }
    timer_heap_finish(&timers->deferred);
    buffer_finish(&timers->step);
    free(timers);
}

void task_update_expiries(struct task *task)
{
    task->has_expiries = false;
    for (size_t i = 0; i < task->instance_count; i++) {
        task->has_expiries |= task->instances[i].timers->next[TIMER_EXPIRY].time_ms != INT64_MAX;
    }
}

void instance_forget_timers(struct instance *instance)
{
    bool none = instance->plugin->descriptor.timer == NULL;
    instance->timers->next[LEAT_STREAM_TIME] = instance->timers->next[LEAT_WALL_TIME] =
        (struct next_timer){.time_ms = none ? INT64_MAX : INT64_MIN};
    instance->timers->last_ms = instance->timers->last_result_ms = INT64_MAX;
    instance->closed.is_cached = false;
    instance->timers->next[TIMER_EXPIRY] =
        (struct next_timer){.time_ms = plugin_is_keyed(instance->plugin) ? INT64_MIN : INT64_MAX};
    instance->task->has_expiries |= plugin_is_keyed(instance->plugin);
    task_reschedule(instance->task);
}

void task_forget_timers(struct task *task)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        instance_forget_timers(&task->instances[i]);
    }
    task_update_expiries(task);
    task->stepping = NULL;
    task_reschedule(task);
}

void task_end_deferred_timers(struct task *task)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct timers *timers = task->instances[i].timers;
        int64_t time_ms = timer_heap_bound(&timers->deferred);
        if (timers->deferred.count > 0 && time_ms <= timers->next[LEAT_STREAM_TIME].time_ms) {
            timers->next[LEAT_STREAM_TIME] = (struct next_timer){.time_ms = time_ms};
        }
        timer_heap_finish(&timers->deferred);
    }
}

/* Returns the instance's first deferred timer of that kind, or NULL. */
static const struct deferred_timer *first_deferred(struct instance *instance, leat_time_kind kind)
{
    struct timer_heap *heap = &instance->timers->deferred;
    return kind == LEAT_STREAM_TIME && heap->count > 0
               ? timer_heap_first(heap, &instance->task->changes)
               : NULL;
}

static const struct leat_timer_roles *roles_of(const struct instance *instance)
{
    return &instance->graph_node->time_use.timers;
}

static bool has_role(uint32_t id, uint32_t role_id)
{
    return id == role_id && role_id != 0;
}

/* Returns whether the timer only removes expired state, as those of a `ttl` do. */
static bool is_expiry(const struct instance *instance, const leat_timer *timer)
{
    uint32_t first_id = roles_of(instance)->first_expiry_id;
    return first_id != 0 && (timer->id == first_id || timer->id == first_id + 1);
}

/* ---- The key ---- */

/* A stored key adds kind, time, the node's name and its NUL, id and null mark to the key. */
_Static_assert(STORE_KEY_LIMIT >= TASK_KEY_LIMIT + TIMER_HEAD_SIZE + TIMER_NAME_SIZE + 5,
               "every key fits");
_Static_assert((LEAT_STREAM_TIME | LEAT_WALL_TIME) < TIMER_TICK, "a tick is told from a timer");

/* Writes the kind and time that begin a key. The sign bit is flipped, so that byte order is numeric
   order. */
static void timer_head(uint8_t *at, leat_time_kind kind, int64_t time_ms)
{
    ensure(kind >= 0 && kind <= (LEAT_WALL_TIME | TIMER_TICK));
    at[0] = (uint8_t)kind;
    put_u64(at + 1, (uint64_t)time_ms ^ (UINT64_C(1) << 63));
}

static int64_t timer_time(const uint8_t *head)
{
    return (int64_t)(get_u64(head + 1) ^ (UINT64_C(1) << 63));
}

/* Builds the stored key of a timer in the task's arena. */
static struct bytes timer_key(struct instance *instance, leat_time_kind kind, uint32_t id,
                              int64_t time_ms, leat_bytes key)
{
    key.size = key.data == NULL ? 0 : key.size; /* null, whatever its size says */
    const char *node = instance->graph_node->name;
    size_t node_size = strlen(node) + 1;
    size_t size = TIMER_HEAD_SIZE + node_size + 4 + 1 + key.size;
    uint8_t *data = arena_take(&instance->task->arena, size);
    timer_head(data, kind, time_ms);
    memcpy(data + TIMER_HEAD_SIZE, node, node_size);
    uint8_t *rest = data + TIMER_HEAD_SIZE + node_size;
    put_u32(rest, id);
    rest[4] = key.data != NULL;
    if (key.size > 0) {
        memcpy(rest + 5, key.data, key.size);
    }
    return (struct bytes){data, size};
}

const char *timer_decode(struct bytes stored, leat_timer *timer)
{
    const uint8_t *data = stored.data;
    ensure(stored.size > TIMER_HEAD_SIZE);
    const char *node = (const char *)data + TIMER_HEAD_SIZE;
    const uint8_t *end = memchr(node, 0, stored.size - TIMER_HEAD_SIZE);
    ensure(end != NULL && stored.size >= (size_t)(end - data) + 6);
    timer->kind = data[0];
    timer->time_ms = timer_time(data);
    timer->id = get_u32(end + 1);
    size_t used = (size_t)(end - data) + 6;
    timer->key = end[5] == 0 ? (leat_bytes){0} : (leat_bytes){data + used, stored.size - used};
    return node;
}

struct instance *timer_parse(struct task *task, struct bytes stored, leat_timer *timer)
{
    const char *node = timer_decode(stored, timer);
    /* Nodes that Leat adds for clauses such as `where` share the name, but have no timers. */
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        if (instance->plugin->descriptor.timer != NULL &&
            strcmp(instance->graph_node->name, node) == 0) {
            return instance;
        }
    }
    return NULL;
}

/* ---- Setting ---- */

/* Fails if the operator has no timer callback, the kind is unknown, or the key is too long. */
static enum status timer_check(struct instance *instance, leat_time_kind kind, leat_bytes key)
{
    ensure(instance->phase == INSTANCE_CALLBACK);
    if (instance->plugin->descriptor.timer == NULL) {
        return task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                         "the operator sets a timer but has no timer callback");
    }
    if (kind != LEAT_STREAM_TIME && kind != LEAT_WALL_TIME) {
        return task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                         "a timer of unknown kind %" PRId32, kind);
    }
    if (key.data != NULL && key.size > TASK_KEY_LIMIT) {
        (void)snprintf(instance->fail_text, sizeof instance->fail_text,
                       "a timer's key of %zu bytes: the limit is %d", key.size, TASK_KEY_LIMIT);
        instance->failed_call = "a call on a timer";
        return STATUS_BAD_RECORD;
    }
    return STATUS_OK;
}

/* A duration, or seconds since 1970, would fire at once and give plausible results. The time 0 is
   the usual way to say "at once". A duration of 25 to 49 days is negative in an int. */
void timer_warn_if_early(const struct instance *instance, leat_time_kind kind, int64_t time_ms)
{
    static const int64_t april_1970_ms = 10000000000, march_1973_ms = 100000000000;
    enum { HALF_DAY_MS = 12 * 3600 * 1000 };
    int64_t now_ms = kind == LEAT_WALL_TIME ? instance->task->wall_ms : instance->time_ms;
    const char *what = kind == TIMER_EXPIRY ? "an expiry" : "a timer";
    if (time_ms < april_1970_ms && time_ms > 0 && now_ms >= march_1973_ms) {
        warnings_once(instance->task->program->warnings, instance->graph_node->name, "early_timer",
                      "%s is set for %" PRId64 ", which lies in 1970, so it fires at once; "
                      "give milliseconds since 1970, such as the present time %" PRId64
                      " plus a duration",
                      what, time_ms, now_ms);
    } else if (now_ms >= march_1973_ms && time_ms < now_ms - HALF_DAY_MS && time_ms >= INT32_MIN &&
               (time_ms < 0 || time_ms >= now_ms + INT32_MIN) && !instance->time_use.shipped &&
               !plugin_is_shipped(instance->plugin)) {
        warnings_once(instance->task->program->warnings, instance->graph_node->name, "past_timer",
                      "%s is set for %" PRId64 ", which is %" PRId64
                      " hours before the present time %" PRId64 ", so it fires at once; "
                      "if that is not meant, compute times in int64_t, since 25 days of "
                      "milliseconds overflow an int",
                      what, time_ms, (now_ms - time_ms) / 3600000, now_ms);
    }
}

/* Sets the timer, or takes it away if `value` is null. */
static enum status timer_write(struct instance *instance, leat_time_kind kind, uint32_t id,
                               int64_t time_ms, leat_bytes key, struct bytes value)
{
    enum status status = timer_check(instance, kind, key);
    return status == STATUS_OK ? task_write(instance->task, TIMER_TABLE,
                                            timer_key(instance, kind, id, time_ms, key), value)
                               : status;
}

/* Keeps a step in memory and not in the store. It fires next, so a write would be removed at
   once. */
static enum status hold_step(struct instance *instance, int64_t time_ms, leat_bytes key)
{
    ensure(instance->task->stepping == NULL);
    TRY(timer_check(instance, LEAT_STREAM_TIME, key));
    struct task *task = instance->task;
    struct bytes stored =
        timer_key(instance, LEAT_STREAM_TIME, roles_of(instance)->step_id, time_ms, key);
    instance->timers->step.size = 0;
    buffer_append(&instance->timers->step, stored.data, stored.size);
    task->stepping = instance;
    return STATUS_OK;
}

enum status task_save_step(struct task *task, struct error *error)
{
    if (task->stepping == NULL) {
        return STATUS_OK;
    }
    const struct buffer *step = &task->stepping->timers->step;
    task->stepping->timers->next[LEAT_STREAM_TIME].identified = false;
    task->stepping = NULL;
    return task_put_without_undo(task, TIMER_TABLE, (struct bytes){step->data, step->size}, empty,
                                 error);
}

void timer_note_set(struct instance *instance, leat_time_kind kind, int64_t time_ms)
{
    if (kind == LEAT_STREAM_TIME && time_ms > instance->timers->last_ms) {
        instance->timers->last_ms = time_ms;
    }
    if (time_ms <= instance->timers->next[kind].time_ms) {
        instance->timers->next[kind] = (struct next_timer){.time_ms = time_ms, .exact = true};
        task_reschedule(instance->task);
    }
}

/* Sets a timer of stream time. It is deferred unless the store has it already. */
static enum status defer_timer(struct instance *instance, uint32_t id, int64_t time_ms,
                               leat_bytes key)
{
    struct task *task = instance->task;
    size_t deferred_count = task->changes.deferred_count;
    size_t change = 0;
    TRY(timer_check(instance, LEAT_STREAM_TIME, key));
    TRY(task_defer_timer(task, timer_key(instance, LEAT_STREAM_TIME, id, time_ms, key), &change));
    if (task->changes.deferred_count == deferred_count) {
        return STATUS_OK; /* The timer was set before, so the bounds cover it. */
    }
    if (time_ms <= timer_bound(instance, LEAT_STREAM_TIME)) {
        task_reschedule(task);
    }
    timer_heap_push(&instance->timers->deferred, &task->changes,
                    (struct deferred_timer){time_ms, change});
    instance->timers->last_ms = larger(instance->timers->last_ms, time_ms);
    return STATUS_OK;
}

/* Returns whether the timer is a step, and no other timer of the instance is earlier. */
static bool is_next_step(const struct instance *instance, leat_time_kind kind, uint32_t id,
                         int64_t time_ms)
{
    const struct task *task = instance->task;
    return has_role(id, roles_of(instance)->step_id) && kind == LEAT_STREAM_TIME &&
           task->work->firing == instance && task->stepping == NULL &&
           time_ms == timer_time(task->work->timer.data) && time_ms <= timer_bound(instance, kind);
}

enum status timer_set(struct instance *instance, leat_time_kind kind, uint32_t id, int64_t time_ms,
                      leat_bytes key)
{
    bool holds = is_next_step(instance, kind, id, time_ms);
    /* A node with lookups defers no timer, since skip_expiry reads only the store. */
    if (!holds && kind == LEAT_STREAM_TIME && instance->graph_node->time_use.lookups == 0 &&
        time_ms != INT64_MAX) {
        TRY(defer_timer(instance, id, time_ms, key));
    } else {
        TRY(holds ? hold_step(instance, time_ms, key)
                  : timer_write(instance, kind, id, time_ms, key, empty));
        timer_note_set(instance, kind, time_ms);
    }
    if (instance->chains != NULL) {
        timer_chains_note_set(instance, &(leat_timer){kind, id, time_ms, key});
    }
    if (time_ms > instance->timers->last_result_ms && kind == LEAT_STREAM_TIME &&
        !is_expiry(instance, &(leat_timer){.id = id})) {
        instance->timers->last_result_ms = time_ms;
    }
    return STATUS_OK;
}

enum status timer_cancel(struct instance *instance, leat_time_kind kind, uint32_t id,
                         int64_t time_ms, leat_bytes key)
{
    enum status status = timer_write(instance, kind, id, time_ms, key, (struct bytes){0});
    if (status == STATUS_OK && time_ms == instance->timers->next[kind].time_ms) {
        instance->timers->next[kind].exact = false;
    }
    return status;
}

void timer_write_expiry(struct instance *instance, const leat_timer *timer, bool is_set)
{
    struct task *task = instance->task;
    (void)task_write(task, TIMER_TABLE,
                     timer_key(instance, TIMER_EXPIRY, timer->id, timer->time_ms, timer->key),
                     is_set ? empty : (struct bytes){0});
    if (is_set) {
        task->has_expiries = true;
        timer_note_set(instance, TIMER_EXPIRY, timer->time_ms);
    } else if (timer->time_ms == instance->timers->next[TIMER_EXPIRY].time_ms) {
        instance->timers->next[TIMER_EXPIRY].exact = false;
    }
}

/* ---- Searching ---- */

static int64_t time_after(int64_t time_ms)
{
    return time_ms == INT64_MAX ? INT64_MAX : time_ms + 1;
}

/* Finds the first entry of TIMER_TABLE at or after this instance's timers of `time_ms`. The entry
   may be another node's. `*key` is valid until the cursor is closed. */
static enum status timer_from(struct instance *instance, leat_time_kind kind, int64_t time_ms,
                              struct store_cursor **cursor, struct bytes *key, struct error *error)
{
    struct store_table *table = instance->task->tables[TIMER_TABLE].table;
    uint8_t from[TIMER_HEAD_SIZE + TIMER_NAME_SIZE];
    uint8_t to = (uint8_t)(kind + 1);
    size_t size = strlen(instance->graph_node->name) + 1;
    struct bytes value;
    ensure(size <= TIMER_NAME_SIZE);
    if (table == NULL) {
        return STATUS_NOT_FOUND;
    }
    timer_head(from, kind, time_ms);
    memcpy(from + TIMER_HEAD_SIZE, instance->graph_node->name, size);
    enum status status = store_scan(table, (struct bytes){from, TIMER_HEAD_SIZE + size},
                                    (struct bytes){&to, 1}, 0, cursor, error);
    return status == STATUS_OK ? store_next(*cursor, key, &value, error) : status;
}

/* Raises the instance's lower bound until it is the time of its first timer, or is after `now`. The
   table sorts the timers of all nodes by time, so many timers of other nodes may come first. The
   search therefore resumes at the bound and stops after `now`. It keeps the identity of a timer
   that it finds, which saves timer_take a second search. */
static enum status timer_seek(struct instance *instance, leat_time_kind kind, int64_t now,
                              struct error *error)
{
    struct next_timer *next = &instance->timers->next[kind];
    while (!next->exact && next->time_ms <= now && next->time_ms != INT64_MAX) {
        struct store_cursor *cursor = NULL;
        struct bytes key;
        enum status status = timer_from(instance, kind, next->time_ms, &cursor, &key, error);
        if (status == STATUS_OK) {
            int64_t time_ms = timer_time(key.data);
            int order =
                strcmp((const char *)key.data + TIMER_HEAD_SIZE, instance->graph_node->name);
            next->exact = next->identified = order == 0;
            next->time_ms = order > 0 ? time_after(time_ms) : time_ms;
        }
        if (status == STATUS_OK && next->exact) {
            instance->timers->first[kind].size = 0;
            buffer_append(&instance->timers->first[kind], key.data, key.size);
        }
        store_cursor_close(cursor);
        if (status == STATUS_NOT_FOUND) {
            next->time_ms = INT64_MAX;
        } else if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

int64_t timer_bound(const struct instance *instance, leat_time_kind kind)
{
    const struct timers *timers = instance->timers;
    return kind == LEAT_STREAM_TIME
               ? smaller(timers->next[kind].time_ms, timer_heap_bound(&timers->deferred))
               : timers->next[kind].time_ms;
}

enum status timer_search(struct instance *instance, leat_time_kind kind, int64_t now_ms,
                         struct error *error)
{
    const struct next_timer *next = &instance->timers->next[kind];
    const struct deferred_timer *deferred = first_deferred(instance, kind);
    now_ms = deferred != NULL ? smaller(now_ms, deferred->time_ms) : now_ms;
    return next->exact || next->time_ms > now_ms ? STATUS_OK
                                                 : timer_seek(instance, kind, now_ms, error);
}

int64_t timer_due_time(const struct instance *instance, int64_t time_ms)
{
    return time_ms <= instance->least_time_ms
               ? time_ms
               : time_ms + smaller(instance->extra_grace_ms, INT64_MAX - time_ms);
}

/* Moves `*time_ms` on to the first timer of the instance that is not one of a `ttl`. Those come
   last among the timers of their time, so one search passes them all. A table has such a timer for
   each row, so `last_result_ms` spares later calls the way to the end. */
static enum status skip_expiry(struct instance *instance, int64_t *time_ms, struct error *error)
{
    enum status status = STATUS_OK;
    int64_t last_ms = smaller(instance->timers->last_result_ms, INT64_MAX - 1);
    bool found = false;
    while (status == STATUS_OK && !found && *time_ms <= last_ms) {
        struct store_cursor *cursor = NULL;
        struct bytes key;
        leat_timer timer;
        status = timer_from(instance, LEAT_STREAM_TIME, *time_ms, &cursor, &key, error);
        if (status == STATUS_OK) {
            (void)timer_parse(instance->task, key, &timer);
            int order =
                strcmp((const char *)key.data + TIMER_HEAD_SIZE, instance->graph_node->name);
            found = order == 0 && !is_expiry(instance, &timer);
            *time_ms = !found && order >= 0 ? time_after(timer.time_ms) : timer.time_ms;
        }
        store_cursor_close(cursor);
    }
    if (found || (status != STATUS_OK && status != STATUS_NOT_FOUND)) {
        return status;
    }
    *time_ms = INT64_MAX;
    if (instance->task->stepping != instance) { /* The search does not see a step in memory. */
        instance->timers->last_result_ms = INT64_MIN;
    }
    return STATUS_OK;
}

/* A commit may ask this, so `last_ms` spares a node without timers the way through those of all
   other nodes. */
enum status timer_first_result(struct instance *instance, int64_t *time_ms, struct error *error)
{
    struct timers *timers = instance->timers;
    TRY(timer_search(instance, LEAT_STREAM_TIME, timers->last_ms, error));
    if (!timers->next[LEAT_STREAM_TIME].exact && timers->deferred.count == 0) {
        timers->next[LEAT_STREAM_TIME].time_ms = INT64_MAX;
        timers->last_ms = INT64_MIN;
    }
    *time_ms = timer_bound(instance, LEAT_STREAM_TIME);
    return instance->graph_node->time_use.lookups == 0 ? STATUS_OK
                                                       : skip_expiry(instance, time_ms, error);
}

/* ---- Counting ---- */

/* Raises `*count` to the number of open windows, for an operator whose windows share one timer. It
   takes the maximum and not the sum, since timers stored by an earlier version of Leat may be for
   the same windows. */
static enum status count_windows(const struct instance *instance, int64_t *count,
                                 struct error *error)
{
    for (uint32_t s = 0; s < instance->plugin->store_count; s++) {
        uint64_t keys = 0;
        if (strcmp(instance->plugin->stores[s].name, roles_of(instance)->windows_store) == 0) {
            TRY(store_count(instance->task->tables[instance->stores[s].table].table, &keys, error));
        }
        *count = larger(*count, (int64_t)keys);
    }
    return STATUS_OK;
}

/* Adds a stored timer to the count of its node. Returns that node if the timer is one that its
   windows share, and else GRAPH_NONE. */
static uint32_t count_timer(struct task *task, struct bytes key, struct open_timers *counts)
{
    leat_timer timer;
    const struct instance *owner = timer_parse(task, key, &timer);
    if (owner == NULL || is_expiry(owner, &timer)) {
        return GRAPH_NONE;
    }
    struct open_timers *count = &counts[owner->node];
    if (timer.kind == LEAT_WALL_TIME) {
        count->wall_time += 1;
        return GRAPH_NONE;
    }
    count->next_ms = smaller(count->next_ms, timer_due_time(owner, timer.time_ms));
    if (has_role(timer.id, roles_of(owner)->windows_id)) {
        return owner->node;
    }
    count->event_time += 1;
    return GRAPH_NONE;
}

/* Counts the deferred timers, and sets `shares` for the nodes that count_timer returns. */
static void count_deferred(struct task *task, struct open_timers *counts, bool *shares)
{
    for (size_t i = 0; task->changes.deferred_count > 0 && i < task->changes.count; i++) {
        const struct change *change = &task->changes.items[i];
        uint32_t sharing = change->deferred && change->table == TIMER_TABLE
                               ? count_timer(task, change->key, counts)
                               : GRAPH_NONE;
        if (sharing != GRAPH_NONE) {
            shares[sharing] = true;
        }
    }
}

/* Counts each node's pending timers and open windows, for the metrics and the warnings. */
enum status task_count_timers(struct task *task, struct open_timers *counts, int64_t *budget,
                              struct error *error)
{
    uint8_t end = LEAT_WALL_TIME + 1; /* A key begins with its kind. */
    AUTO_FREE bool *shares = memory_allocate(task->program->graph->node_count * sizeof *shares);
    struct store_cursor *cursor = NULL;
    struct bytes key;
    struct bytes value;
    for (uint32_t node = 0; node < task->program->graph->node_count; node++) {
        counts[node].next_ms = INT64_MAX;
    }
    count_deferred(task, counts, shares);
    enum status status = store_scan(task->tables[TIMER_TABLE].table, (struct bytes){0},
                                    (struct bytes){&end, 1}, 0, &cursor, error);
    while (status == STATUS_OK && (status = store_next(cursor, &key, &value, error)) == STATUS_OK &&
           *budget > 0) {
        uint32_t sharing = count_timer(task, key, counts);
        if (sharing != GRAPH_NONE) {
            shares[sharing] = true;
        }
        *budget -= 1;
    }
    store_cursor_close(cursor);
    TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        struct open_timers *count = &counts[instance->node];
        int64_t tick_ms = ticks_first_awaited(instance->ticks);
        count->event_time += tick_ms != INT64_MAX;
        count->next_ms = smaller(count->next_ms, timer_due_time(instance, tick_ms));
        count->incomplete = status == STATUS_OK && !shares[instance->node];
        count->watermark_ms =
            instance->graph_node->timed ? node_times_watermark(task->times, instance->node) : -1;
        TRY(shares[instance->node] ? count_windows(instance, &count->event_time, error)
                                   : STATUS_OK);
    }
    return STATUS_OK;
}

/* Searches for a timer of the instance, and reports one as found if 256 seeks do not decide. So no
   commit waits for a search through the timers of other nodes. */
enum status timer_find_any(struct instance *instance, leat_time_kind kind, bool *found,
                           struct error *error)
{
    enum { MOST_SEEKS = 256 };
    const struct next_timer *next = &instance->timers->next[kind];
    *found = first_deferred(instance, kind) != NULL;
    for (int i = 0; i < MOST_SEEKS && !*found && !next->exact && next->time_ms != INT64_MAX; i++) {
        TRY(timer_seek(instance, kind, next->time_ms, error));
    }
    *found = *found || next->exact || next->time_ms != INT64_MAX;
    return STATUS_OK;
}

/* The host has a callback for each keyed operator, and so has a shipped operator that runs a user's
   timers. */
static bool lacks_callback(const struct instance *instance)
{
    const struct plugin *plugin = instance->plugin;
    const struct graph_time_use *use = &instance->graph_node->time_use;
    return plugin_is_keyed(plugin)            ? plugin->keyed.timer == NULL
           : plugin->descriptor.timer == NULL ? !plugin_is_shipped(plugin)
                                              : use->user_timers && use->unused;
}

enum status timer_find_orphans(const struct instance *instance, bool *found, struct error *error)
{
    uint8_t end = LEAT_WALL_TIME + 1;
    struct store_cursor *cursor = NULL;
    struct bytes key;
    struct bytes value;
    *found = false;
    if (!lacks_callback(instance)) {
        return STATUS_OK;
    }
    enum status status = store_scan(instance->task->tables[TIMER_TABLE].table, (struct bytes){0},
                                    (struct bytes){&end, 1}, 0, &cursor, error);
    while (!*found && status == STATUS_OK &&
           (status = store_next(cursor, &key, &value, error)) == STATUS_OK) {
        leat_timer timer;
        /* The host removes the garbage of a keyed operator with a timer of the wall time 0. */
        *found = strcmp(timer_decode(key, &timer), instance->graph_node->name) == 0 &&
                 !(timer.kind == LEAT_WALL_TIME && timer.time_ms == 0);
    }
    store_cursor_close(cursor);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* ---- Firing ---- */

/* Finds the identity of the instance's first timer, which is in the store or deferred. The view
   lasts until the next search. */
static enum status find_first(struct instance *instance, leat_time_kind kind,
                              struct bytes *identity, struct error *error)
{
    struct next_timer *next = &instance->timers->next[kind];
    const struct deferred_timer *deferred = first_deferred(instance, kind);
    if (deferred != NULL) {
        *identity = instance->task->changes.items[deferred->change].key;
    }
    if (deferred != NULL && deferred->time_ms < next->time_ms) {
        return STATUS_OK;
    }
    int64_t time_ms = next->time_ms;
    next->exact = next->exact && next->identified;
    TRY(timer_seek(instance, kind, time_ms, error));
    ensure(next->exact || (deferred != NULL && deferred->time_ms == time_ms));
    const struct buffer *first = &instance->timers->first[kind];
    const struct bytes stored = {first->data, first->size};
    if (next->exact && (deferred == NULL || bytes_compare(stored, *identity) < 0)) {
        *identity = stored;
        next->exact = false;
    }
    return STATUS_OK;
}

/* Removes the instance's first timer, and fills `timer` for the callback. */
enum status timer_take(struct instance *instance, leat_time_kind kind, leat_timer *timer,
                       struct error *error)
{
    struct task *task = instance->task;
    struct bytes first = {instance->timers->step.data, instance->timers->step.size};
    bool steps = task->stepping == instance && kind == LEAT_STREAM_TIME &&
                 timer_bound(instance, kind) == timer_time(first.data);
    if (steps) {
        instance->timers->next[kind].exact = false;
        task->stepping = NULL;
    } else {
        TRY(task_save_step(task, error));
        if (find_first(instance, kind, &first, error) != STATUS_OK) {
            return task_store_failed(task, error);
        }
    }
    task->work->timer =
        (struct bytes){arena_copy(&task->arena, first.data, first.size), first.size};
    TRY(steps ? STATUS_OK
              : task_put(task, TIMER_TABLE, task->work->timer, (struct bytes){0}, error));
    (void)timer_parse(task, task->work->timer, timer);
    ensure(timer->kind == kind);
    return STATUS_OK;
}

/* Stores a failed timer again. The undo alone would not bring back a step that was only in
   memory. */
enum status timer_put_back(struct task *task, struct error *error)
{
    ensure(task->work->timer.data != NULL && task->work->tick == NULL);
    return task_put_without_undo(task, TIMER_TABLE, task->work->timer, empty, error);
}

bool timer_is_vital(struct task *task)
{
    leat_timer timer;
    const struct instance *owner = timer_parse(task, task->work->timer, &timer);
    return owner != NULL && has_role(timer.id, roles_of(owner)->vital_id);
}

/* Removes a failed timer for good. A failed step has not set the next one, so it is replaced by a
   timer that tells the operator to go on after its key. */
void timer_drop(struct task *task)
{
    leat_timer timer;
    struct instance *owner = timer_parse(task, task->work->timer, &timer);
    ensure(owner != NULL && task->work->tick == NULL);
    const struct leat_timer_roles *roles = roles_of(owner);
    (void)task_write(task, TIMER_TABLE, task->work->timer, (struct bytes){0});
    if (has_role(timer.id, roles->step_id)) {
        (void)task_write(task, TIMER_TABLE,
                         timer_key(owner, timer.kind, roles->skip_id, timer.time_ms, timer.key),
                         empty);
    }
    task_forget_timers(task);
}

/* The time stands last, in place of a key, so that the rest names the schedule. It is 0 for a tick
   of the wall clock, which counts anew after an abort. */
struct bytes timer_tick_identity(struct instance *instance, const leat_timer *tick)
{
    uint8_t time[sizeof(uint64_t)];
    put_u64(time, tick->kind == LEAT_STREAM_TIME ? (uint64_t)tick->time_ms : 0);
    return timer_key(instance, tick->kind | TIMER_TICK, tick->id, 0,
                     (leat_bytes){time, sizeof time});
}

struct bytes timer_tick_schedule(struct bytes identity)
{
    ensure(identity.size > TIMER_HEAD_SIZE + sizeof(uint64_t));
    return (struct bytes){identity.data, identity.size - sizeof(uint64_t)};
}
