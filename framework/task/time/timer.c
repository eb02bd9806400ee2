/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/timer.h"

#include "base/try.h"
#include "record/extensions/parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { TIMER_HEAD_SIZE = 9 /* kind and time */, TIMER_NAME_SIZE = 101, TIMER_TICK = 0x80 };

/* ---- The key ---- */

/* Kind and time, a node's name of 100 bytes and its NUL, id, mark. */
_Static_assert(STORE_KEY_LIMIT >= TASK_KEY_LIMIT + TIMER_HEAD_SIZE + TIMER_NAME_SIZE + 5,
               "every key fits");
_Static_assert((LEAT_STREAM_TIME | LEAT_WALL_TIME) < TIMER_TICK, "a tick is told from a timer");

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

struct instance *timer_parse(struct task *task, struct bytes stored, leat_timer *timer)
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
    /* The parts of a node have its name too, but no timers. */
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
        return STATUS_BAD_RECORD;
    }
    return STATUS_OK;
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

static enum status hold_step(struct instance *instance, int64_t time_ms, leat_bytes key)
{
    TRY(timer_check(instance, LEAT_STREAM_TIME, key));
    struct task *task = instance->task;
    struct bytes stored =
        timer_key(instance, LEAT_STREAM_TIME, LEAT_PARTS_TIMER_STEP, time_ms, key);
    task->step.size = 0;
    buffer_append(&task->step, stored.data, stored.size);
    task->stepping = instance;
    return STATUS_OK;
}

/* Puts a timer into the store for good, whatever becomes of the running unit. */
static enum status keep_timer(struct task *task, struct bytes stored, struct error *error)
{
    size_t undo_count = task->undo_count;
    enum status status = task_put(task, TIMER_TABLE, stored, (struct bytes){"", 0}, error);
    task->undo_count = undo_count;
    return status;
}

enum status task_save_step(struct task *task, struct error *error)
{
    bool held = task->stepping != NULL;
    task->stepping = NULL;
    return held ? keep_timer(task, (struct bytes){task->step.data, task->step.size}, error)
                : STATUS_OK;
}

enum status timer_set(struct instance *instance, leat_time_kind kind, uint32_t id, int64_t time_ms,
                      leat_bytes key)
{
    bool holds = id == LEAT_PARTS_TIMER_STEP && kind == LEAT_STREAM_TIME &&
                 instance->task->firing == instance && instance->task->stepping == NULL &&
                 time_ms == instance->next_timer[kind].time_ms;
    enum status status = holds
                             ? hold_step(instance, time_ms, key)
                             : timer_write(instance, kind, id, time_ms, key, (struct bytes){"", 0});
    if (status == STATUS_OK && time_ms <= instance->next_timer[kind].time_ms) {
        instance->next_timer[kind] = (struct next_timer){time_ms, true};
        instance->task->quiet_until_ms = INT64_MIN;
    }
    return status;
}

enum status timer_cancel(struct instance *instance, leat_time_kind kind, uint32_t id,
                         int64_t time_ms, leat_bytes key)
{
    enum status status = timer_write(instance, kind, id, time_ms, key, (struct bytes){0});
    if (status == STATUS_OK && time_ms == instance->next_timer[kind].time_ms) {
        instance->next_timer[kind].exact = false;
    }
    return status;
}

/* ---- Schedules ---- */

enum status timer_schedule(struct instance *instance, leat_time_kind kind, int64_t interval_ms,
                           uint32_t id)
{
    ensure(instance->phase == INSTANCE_INIT);
    struct task *task = instance->task;
    if (instance->plugin->descriptor.timer == NULL || interval_ms <= 0 ||
        (kind != LEAT_STREAM_TIME && kind != LEAT_WALL_TIME)) {
        return task_fail(task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                         "leat_schedule needs a timer callback, a known kind and an interval > 0");
    }
    int64_t now = instance_time(instance, node_times_watermark(task->times, instance->node));
    int64_t next = kind == LEAT_WALL_TIME ? task->wall_ms + interval_ms
                   : now == NO_TIME       ? INT64_MIN
                                          : now + interval_ms;
    instance->schedules = memory_resize(instance->schedules, (instance->schedule_count + 1) *
                                                                 sizeof *instance->schedules);
    instance->schedules[instance->schedule_count++] =
        (struct schedule){.kind = kind, .id = id, .interval_ms = interval_ms, .next_ms = next};
    return STATUS_OK;
}

/* ---- What is due ---- */

/* The first entry of TIMER_TABLE from this instance's timers of a time on. The view ends with the
   cursor. */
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

/* Makes next_timer exact, or later than `now`. The timers of all nodes lie in one order of time,
   and another node's watermark may be far behind. So the search goes on where it ended, and not
   beyond `now`. `stored` may be NULL; else it gets the key of the timer, in the arena. */
static enum status timer_seek(struct instance *instance, leat_time_kind kind, int64_t now,
                              struct bytes *stored, struct error *error)
{
    struct next_timer *next = &instance->next_timer[kind];
    while (!next->exact && next->time_ms <= now && next->time_ms != INT64_MAX) {
        struct store_cursor *cursor = NULL;
        struct bytes key;
        enum status status = timer_from(instance, kind, next->time_ms, &cursor, &key, error);
        if (status == STATUS_OK) {
            int64_t time_ms = timer_time(key.data);
            int order =
                strcmp((const char *)key.data + TIMER_HEAD_SIZE, instance->graph_node->name);
            *next = (struct next_timer){time_ms + (order > 0 && time_ms != INT64_MAX), order == 0};
        }
        if (status == STATUS_OK && next->exact && stored != NULL) {
            *stored =
                (struct bytes){arena_copy(&instance->task->arena, key.data, key.size), key.size};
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

static int64_t due_time(const struct instance *instance, leat_time_kind kind, int64_t time_ms)
{
    return kind == LEAT_WALL_TIME || time_ms <= instance->least_time_ms
               ? time_ms
               : time_ms + smaller(instance->extra_grace_ms, INT64_MAX - time_ms);
}

/* The timer or tick that fires next. */
struct due {
    struct instance *instance; /* NULL: none is due */
    struct schedule *schedule; /* NULL: a durable timer */
    int64_t time_ms;           /* its due time */
    int64_t now;               /* the stream time of its node by the watermark, or the wall time */
    int64_t earliest; /* of all timers and ticks of the kind, due or not, none is before this */
    bool release;     /* It is neither, but a record in the sorter of the instance. */
};

/* `one` has the time that it was set for. */
static void consider(struct due *best, leat_time_kind kind, struct due one)
{
    best->earliest = one.time_ms < best->earliest ? one.time_ms : best->earliest;
    if (one.time_ms > one.now) {
        return;
    }
    one.time_ms = due_time(one.instance, kind, one.time_ms);
    if (one.time_ms < best->time_ms ||
        (one.time_ms == best->time_ms && best->schedule != NULL && one.schedule == NULL)) {
        one.earliest = best->earliest;
        *best = one;
    }
}

static bool is_closed_above(struct task *task, uint32_t node);

/* While windows are closed, their results still come although the inputs are idle. */
static void consider_release(struct due *best, struct instance *instance)
{
    struct task *task = instance->task;
    int64_t time_ms = task_next_release(instance);
    if (time_ms < best->time_ms &&
        task_release_is_due(instance, task->closing && !is_closed_above(task, instance->node))) {
        *best = (struct due){instance, NULL, time_ms, 0, best->earliest, true};
    }
}

static bool may_have_timers(const struct instance *instance, leat_time_kind kind)
{
    return instance->next_timer[kind].time_ms != INT64_MAX || instance->schedule_count > 0;
}

/* Instances are in graph order. So of equal timers that of the node nearer to the source comes
   first, and a node below sees all that is made at that time. */
static enum status search_instances(struct task *task, leat_time_kind kind, int64_t wall_ms,
                                    struct due *due, struct error *error)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        if (instance->sorter != NULL && kind == LEAT_STREAM_TIME) {
            consider_release(due, instance);
        }
        if (!may_have_timers(instance, kind)) {
            continue;
        }
        int64_t now =
            kind == LEAT_WALL_TIME
                ? wall_ms
                : instance_time(instance, node_times_watermark(task->times, instance->node));
        if (kind == LEAT_STREAM_TIME && now == NO_TIME) {
            continue;
        }
        enum status status = timer_seek(instance, kind, now, NULL, error);
        if (status != STATUS_OK) {
            return status;
        }
        consider(due, kind,
                 (struct due){instance, NULL, instance->next_timer[kind].time_ms, now, 0});
        for (size_t s = 0; s < instance->schedule_count; s++) {
            struct schedule *schedule = &instance->schedules[s];
            if (schedule->kind == kind && schedule->next_ms == INT64_MIN) {
                schedule->next_ms = now + schedule->interval_ms; /* its first watermark */
            }
            if (schedule->kind == kind) {
                consider(due, kind, (struct due){instance, schedule, schedule->next_ms, now, 0});
            }
        }
    }
    return STATUS_OK;
}

/* Each released record asks for timers of wall time several times, and most tasks have none. */
static inline enum status find_due(struct task *task, leat_time_kind kind, int64_t wall_ms,
                                   struct due *due, struct error *error)
{
    *due = (struct due){.time_ms = INT64_MAX, .earliest = INT64_MAX};
    bool may_find = kind == LEAT_STREAM_TIME;
    for (size_t i = 0; i < task->instance_count && !may_find; i++) {
        may_find = may_have_timers(&task->instances[i], kind);
    }
    return may_find ? search_instances(task, kind, wall_ms, due, error) : STATUS_OK;
}

/* A store that fails here fails again in task_run_timer, where that is handled. */
static bool look_for_due(struct task *task, int64_t wall_ms)
{
    struct due due;
    struct error error;
    for (leat_time_kind kind = LEAT_STREAM_TIME; kind <= LEAT_WALL_TIME; kind++) {
        if (find_due(task, kind, wall_ms, &due, &error) != STATUS_OK || due.instance != NULL) {
            task->quiet_until_ms = INT64_MIN;
            return true;
        }
    }
    task->quiet_until_ms = due.earliest;
    return false;
}

bool task_timer_due(struct task *task, int64_t wall_ms)
{
    return wall_ms >= task->quiet_until_ms &&
           (task->stepping != NULL || look_for_due(task, wall_ms));
}

int64_t task_next_wall(struct task *task, int64_t wall_ms)
{
    struct due due;
    struct error error;
    bool known = find_due(task, LEAT_WALL_TIME, wall_ms, &due, &error) == STATUS_OK;
    return known ? due.earliest : INT64_MIN;
}

bool task_waits_for_time(const struct task *task)
{
    bool waits = false;
    for (size_t i = 0; i < task->instance_count && !waits; i++) {
        const struct instance *instance = &task->instances[i];
        waits = instance->next_timer[LEAT_STREAM_TIME].time_ms != INT64_MAX ||
                task_next_release(instance) != INT64_MAX;
        for (size_t s = 0; s < instance->schedule_count; s++) {
            waits = waits || instance->schedules[s].kind == LEAT_STREAM_TIME;
        }
    }
    return waits;
}

/* A timer of wall time for time 0 continues the unit that has set it. Where order counts, it fires
   before all else and has that unit's sort key, so no time may pass meanwhile. */
static bool find_continuation(struct task *task, struct due *due)
{
    struct error ignored; /* The store fails again where that is handled. */
    return task->sorts && find_due(task, LEAT_WALL_TIME, 0, due, &ignored) == STATUS_OK &&
           due->instance != NULL && due->schedule == NULL;
}

enum status timer_find_past(struct instance *instance, bool *found, struct error *error)
{
    struct task *task = instance->task;
    int64_t fired = instance_time(instance, node_times_fired(task->times, instance->node));
    *found = false;
    for (leat_time_kind kind = LEAT_STREAM_TIME; kind <= LEAT_WALL_TIME; kind++) {
        int64_t past_ms = kind == LEAT_STREAM_TIME ? larger(fired, 0) : 0;
        if (timer_seek(instance, kind, past_ms, NULL, error) != STATUS_OK) {
            return task_store_failed(task, error);
        }
        *found |= instance->next_timer[kind].time_ms <= past_ms;
    }
    return STATUS_OK;
}

void task_note_fired(struct task *task)
{
    struct due due;
    struct error error;
    if (!find_continuation(task, &due) &&
        find_due(task, LEAT_STREAM_TIME, 0, &due, &error) == STATUS_OK) {
        node_times_fire_until(task->times, due.time_ms);
    }
}

/* ---- Closing ---- */

/* Moves `*time_ms` on to the first timer of the instance that is not one of a `ttl`. Those come
   last among the timers of their time, so one search passes them all. */
static enum status skip_expiry(struct instance *instance, int64_t *time_ms, struct error *error)
{
    enum status status = STATUS_OK;
    for (bool found = false; status == STATUS_OK && !found && *time_ms != INT64_MAX;) {
        struct store_cursor *cursor = NULL;
        struct bytes key;
        leat_timer timer;
        status = timer_from(instance, LEAT_STREAM_TIME, *time_ms, &cursor, &key, error);
        if (status == STATUS_OK) {
            (void)timer_parse(instance->task, key, &timer);
            int order =
                strcmp((const char *)key.data + TIMER_HEAD_SIZE, instance->graph_node->name);
            found = order == 0 && !leat_parts_is_expiry(&timer);
            *time_ms = timer.time_ms + (!found && order >= 0 && timer.time_ms != INT64_MAX);
        }
        store_cursor_close(cursor);
    }
    *time_ms = status == STATUS_NOT_FOUND ? INT64_MAX : *time_ms;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

int64_t task_next_result(struct instance *instance)
{
    struct error error;
    if (!instance->graph_node->time_use.releases) {
        return task_next_release(instance);
    }
    if (timer_seek(instance, LEAT_STREAM_TIME, INT64_MAX, NULL, &error) != STATUS_OK) {
        return INT64_MIN;
    }
    int64_t time_ms = instance->next_timer[LEAT_STREAM_TIME].time_ms;
    if (instance->graph_node->time_use.lookups != 0 &&
        skip_expiry(instance, &time_ms, &error) != STATUS_OK) {
        return INT64_MIN;
    }
    return smaller(task_next_release(instance), due_time(instance, LEAT_STREAM_TIME, time_ms));
}

static bool is_closed_above(struct task *task, uint32_t node)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *above = &task->instances[i];
        if (graph_reaches(task->program->graph, above->node, node, GRAPH_IN_TASK) &&
            task_next_result(above) != INT64_MAX) {
            return false;
        }
    }
    return true;
}

bool task_close_next(struct task *task)
{
    const struct instance *best = NULL;
    int64_t earliest = INT64_MAX;
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        bool ready = graph_releases(instance->graph_node) &&
                     node_times_idle(task->times, instance->node) &&
                     is_closed_above(task, instance->node);
        int64_t time_ms = ready ? task_next_result(instance) : INT64_MAX;
        if (time_ms < earliest) {
            best = instance;
            earliest = time_ms;
        }
    }
    if (best == NULL) {
        return false;
    }
    node_times_close(task->times, best->node, earliest);
    task->quiet_until_ms = INT64_MIN;
    return true;
}

bool task_is_closed(struct task *task, uint32_t node, int64_t wall_ms)
{
    struct instance *own = task->by_node[node];
    return !task_timer_due(task, wall_ms) && is_closed_above(task, node) &&
           (own == NULL || task_next_result(own) == INT64_MAX);
}

/* Each pane is the first of a window that is open. The timers of an earlier release, which `*count`
   has, may be for the same windows. */
static enum status count_panes(const struct instance *instance, int64_t *count, struct error *error)
{
    for (uint32_t s = 0; s < instance->plugin->store_count; s++) {
        uint64_t keys = 0;
        if (strcmp(instance->plugin->stores[s].name, LEAT_PARTS_PANES) == 0) {
            TRY(store_count(instance->task->tables[instance->stores[s].table].table, &keys, error));
        }
        *count = larger(*count, (int64_t)keys);
    }
    return STATUS_OK;
}

enum status task_count_timers(struct task *task, int64_t *counts, struct error *error)
{
    uint8_t end = LEAT_WALL_TIME + 1; /* A key begins with its kind. */
    AUTO_FREE bool *shares = memory_allocate(task->program->graph->node_count * sizeof *shares);
    struct store_cursor *cursor = NULL;
    struct bytes key;
    struct bytes value;
    enum status status = store_scan(task->tables[TIMER_TABLE].table, (struct bytes){0},
                                    (struct bytes){&end, 1}, 0, &cursor, error);
    while (status == STATUS_OK && (status = store_next(cursor, &key, &value, error)) == STATUS_OK) {
        leat_timer timer;
        const struct instance *owner = timer_parse(task, key, &timer);
        if (owner != NULL && timer.id == LEAT_PARTS_TIMER_WINDOW) {
            shares[owner->node] = true;
        } else if (owner != NULL && !leat_parts_is_expiry(&timer)) {
            counts[2 * owner->node + (timer.kind == LEAT_WALL_TIME)] += 1;
        }
    }
    store_cursor_close(cursor);
    TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        TRY(shares[instance->node] ? count_panes(instance, &counts[2 * instance->node], error)
                                   : STATUS_OK);
    }
    return STATUS_OK;
}

/* The search goes on in the next call, so no commit waits for the timers of other nodes. */
static enum status may_have_timer(struct instance *instance, leat_time_kind kind, bool *found,
                                  struct error *error)
{
    enum { MOST_STEPS = 256 };
    const struct next_timer *next = &instance->next_timer[kind];
    for (int i = 0; i < MOST_STEPS && !next->exact && next->time_ms != INT64_MAX; i++) {
        TRY(timer_seek(instance, kind, next->time_ms, NULL, error));
    }
    *found = next->exact || next->time_ms != INT64_MAX;
    return STATUS_OK;
}

static enum status find_state(struct instance *instance, bool *found, struct error *error)
{
    const struct task *task = instance->task;
    *found = task_view_sorter(instance).count > 0;
    for (uint32_t s = 0; s < instance->plugin->store_count && !*found; s++) {
        uint64_t keys = 0;
        TRY(store_count(task->tables[instance->stores[s].table].table, &keys, error));
        *found = keys > 0;
    }
    TRY(*found ? STATUS_OK : may_have_timer(instance, LEAT_STREAM_TIME, found, error));
    return *found ? STATUS_OK : may_have_timer(instance, LEAT_WALL_TIME, found, error);
}

enum status task_has_state(struct instance *instance, bool *has_state, struct error *error)
{
    return find_state(instance, has_state, error) == STATUS_OK
               ? STATUS_OK
               : task_store_failed(instance->task, error);
}

/* ---- Firing ---- */

/* What stands for a timer among records. One for "at once" is often set for time 0: its results are
   not from 1970. */
static leat_record timer_record(const leat_timer *timer)
{
    return (leat_record){.key = timer->key,
                         .timestamp_ms = timer->time_ms > 0 ? timer->time_ms : -1};
}

/* Timers fire ahead of the record that makes them due, so the time is not yet the record's: it is
   just before the timer's own, and never goes back. */
static void timer_set_now(struct instance *instance, const leat_timer *timer)
{
    struct task *task = instance->task;
    bool stream = timer->kind == LEAT_STREAM_TIME;
    int64_t due_ms = due_time(instance, timer->kind, timer->time_ms);
    if (task->sorts) {
        task_key_timer(instance, timer, due_ms);
        task_note_callback(instance);
    }
    /* A tick that skips others moves the time past the timers of any node, so they continue it. */
    bool may_skip = task->sorts && stream && task->tick != NULL;
    for (size_t i = 0; may_skip && i < task->instance_count; i++) {
        task_note_callback(&task->instances[i]);
    }
    if (stream || !task->sorts || due_ms > 0) {
        node_times_fire_until(task->times, stream ? due_ms : INT64_MAX);
    }
    task->record_time = (struct record_time){stream && due_ms > 0 ? due_ms - 1 : NO_TIME, true};
    task->firing = stream ? instance : NULL;
}

static enum status timer_call(struct instance *instance, const leat_timer *timer)
{
    timer_set_now(instance, timer);
    task_enter(instance, instance->task->given.timestamp_ms);
    leat_status returned =
        instance->plugin->descriptor.timer(instance->self, &instance->context, timer);
    instance->task->firing = NULL;
    return task_leave(instance, returned);
}

/* Moves a schedule past `now`: missed ticks are skipped. Returns the newest tick that is due. */
static int64_t schedule_advance(struct schedule *schedule, int64_t now)
{
    ensure(schedule->interval_ms > 0);
    ensure(schedule->next_ms <= now);
    int64_t missed = (now - schedule->next_ms) / schedule->interval_ms;
    int64_t tick = schedule->next_ms + missed * schedule->interval_ms;
    schedule->next_ms = tick + schedule->interval_ms;
    return tick;
}

/* Whether the timer whose unit begins is barred. Then the unit has failed. */
static bool is_barred(struct task *task, const struct task_barred *barred)
{
    ensure(!task->failed);
    while (barred != NULL && !bytes_equal(barred->timer, task->timer)) {
        barred = barred->next;
    }
    if (barred == NULL) {
        return false;
    }
    task->failure = *barred->why;
    task->failure.status = STATUS_BAD_RECORD;
    task->failed = true;
    return true;
}

static enum status run_tick(struct task *task, const struct due *due,
                            const struct task_barred *barred, struct error *error)
{
    struct schedule *schedule = due->schedule;
    leat_timer timer = {.kind = schedule->kind, .id = schedule->id};
    /* No stored timer has this identity: their first byte is the kind alone. The time is left out,
       since a schedule counts anew after an abort. */
    task->timer = timer_key(due->instance, timer.kind | TIMER_TICK, timer.id, 0, (leat_bytes){0});
    task->tick = schedule;
    timer.time_ms = schedule_advance(schedule, due->now);
    task->given = timer_record(&timer);
    if (!is_barred(task, barred)) {
        (void)timer_call(due->instance, &timer);
    }
    enum status status = task_finish_unit(task, error);
    if (status == STATUS_BAD_RECORD) {
        schedule->next_ms = timer.time_ms; /* still due, until it is dropped */
    }
    return status;
}

/* The undo of a unit takes back the step that it has set. */
static enum status finish_timer(struct task *task, struct error *error)
{
    task->stepping = task->failed ? NULL : task->stepping;
    return task_finish_unit(task, error);
}

static enum status run_durable(struct instance *instance, leat_time_kind kind,
                               const struct task_barred *barred, struct error *error)
{
    struct task *task = instance->task;
    struct next_timer *next = &instance->next_timer[kind];
    leat_timer timer;
    next->exact = false;
    if (timer_seek(instance, kind, next->time_ms, &task->timer, error) != STATUS_OK) {
        return task_store_failed(task, error);
    }
    ensure(next->exact);
    next->exact = false;
    (void)timer_parse(task, task->timer, &timer);
    task->given = timer_record(&timer);
    if (!is_barred(task, barred) &&
        task_write(task, TIMER_TABLE, task->timer, (struct bytes){0}) == STATUS_OK) {
        (void)timer_call(instance, &timer);
    }
    return finish_timer(task, error);
}

/* A failed timer stays due, so a failed step goes to the store. */
static enum status run_step(struct task *task, const struct task_barred *barred,
                            struct error *error)
{
    struct instance *instance = task->stepping;
    leat_timer timer;
    task->stepping = NULL;
    instance->next_timer[LEAT_STREAM_TIME].exact = false;
    task->timer =
        (struct bytes){arena_copy(&task->arena, task->step.data, task->step.size), task->step.size};
    (void)timer_parse(task, task->timer, &timer);
    task->given = timer_record(&timer);
    if (!is_barred(task, barred)) {
        (void)timer_call(instance, &timer);
    }
    enum status status = finish_timer(task, error);
    TRY(status == STATUS_BAD_RECORD ? keep_timer(task, task->timer, error) : STATUS_OK);
    return status;
}

static bool is_step(const struct task *task, const struct due *due, leat_time_kind kind)
{
    return task->stepping != NULL && due->instance == task->stepping && kind == LEAT_STREAM_TIME &&
           due->schedule == NULL && !due->release &&
           due->instance->next_timer[kind].time_ms == timer_time(task->step.data);
}

static enum status run_release(struct instance *instance, const struct task_barred *barred,
                               struct error *error)
{
    struct task *task = instance->task;
    if (task_begin_release(instance, error) != STATUS_OK) {
        return task_store_failed(task, error);
    }
    if (!is_barred(task, barred)) {
        (void)task_release(task, 0);
    }
    return task_finish_unit(task, error);
}

enum status task_run_timer(struct task *task, int64_t wall_ms, const struct task_barred *barred,
                           struct error *error)
{
    ensure(task->doom == STATUS_OK);
    task_begin_unit(task, wall_ms);
    struct due due;
    if (find_continuation(task, &due)) {
        TRY(task_save_step(task, error));
        return run_durable(due.instance, LEAT_WALL_TIME, barred, error);
    }
    for (leat_time_kind kind = LEAT_STREAM_TIME; kind <= LEAT_WALL_TIME; kind++) {
        if (find_due(task, kind, wall_ms, &due, error) != STATUS_OK) {
            return task_store_failed(task, error);
        }
        if (is_step(task, &due, kind)) {
            return run_step(task, barred, error);
        }
        TRY(task_save_step(task, error));
        if (due.release) {
            return run_release(due.instance, barred, error);
        }
        if (due.instance != NULL) {
            return due.schedule != NULL ? run_tick(task, &due, barred, error)
                                        : run_durable(due.instance, kind, barred, error);
        }
    }
    return STATUS_NOT_FOUND;
}

enum status task_drop_timer(struct task *task, uint32_t flags, struct error *error)
{
    ensure(task->failed && task->doom == STATUS_OK);
    ensure(task->timer.data != NULL);
    if (task->tick != NULL) {
        task->tick->next_ms += task->tick->interval_ms;
        return STATUS_OK;
    }
    task->failed = false; /* it is undone; this is all that is left of it, and its dead letter */
    task->undo_count = 0;
    if (task->releasing != NULL) {
        if (flags != 0) {
            (void)task_release(task, flags);
        }
        return task_finish_unit(task, error);
    }
    (void)task_write(task, TIMER_TABLE, task->timer, (struct bytes){0});
    leat_timer timer;
    struct instance *owner = timer_parse(task, task->timer, &timer);
    if (timer.id == LEAT_PARTS_TIMER_STEP) {
        (void)task_write(
            task, TIMER_TABLE,
            timer_key(owner, timer.kind, LEAT_PARTS_TIMER_SKIP, timer.time_ms, timer.key),
            (struct bytes){"", 0});
    }
    task_forget_timers(task);
    return task_finish_unit(task, error);
}
