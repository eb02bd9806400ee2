/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements the functions of leat/operator.h that operators call: host_get is leat_get, and so on.
 * Plugins reach them through the table `context_host` at the end. Each function checks that the
 * call is allowed at this moment, and converts the status for the operator. delivery.c, writes.c
 * and time/ do the work.
 *
 *   instance     the operator of one node, as one task runs it
 *   dry run      a call of init and close on empty stores, while the job is loaded
 *   record time  the largest timestamp in a record's source partition, up to that record
 *   extra grace  a delay that Leat adds to a node's timers, so that it waits for upstream results
 *   view         bytes read from a store, which are valid only within the callback (loans.c)
 */
#include "base/log.h"
#include "base/try.h"
#include "base/wording.h"
#include "plugin/secret_calls.h"
#include "record/extensions/sightings.h"
#include "record/extensions/work_count.h"
#include "task/continuation.h"
#include "task/failures/crash.h"
#include "task/failures/record_limits.h"
#include "task/host/call_limit.h"
#include "task/host/look_ahead.h"
#include "task/host/shared.h"
#include "task/keyed/calls.h"
#include "task/outputs/held_results.h"
#include "task/outputs/schema_headers.h"
#include "task/program/declare.h"
#include "task/split/key_finder.h"
#include "task/stores/store_format.h"
#include "task/stores/write_buffer.h"
#include "task/time/late_records.h"
#include "task/time/order.h"
#include "task/time/sorting.h"
#include "task/time/ticks.h"
#include "task/time/timer.h"
#include "task/warnings/guards.h"
#include "task/warnings/input_end.h"
#include "task/work.h"
#include "topology/sql_quotation.h"
#include "topology/time_zone.h"
#include "topology/wire_forms.h"

#include <stdio.h>
#include <string.h>

_Static_assert((int)LEAT_REVERSE == (int)STORE_REVERSE && (int)LEAT_PREFIX == (int)STORE_PREFIX,
               "flags pass through");
_Static_assert((int)LEAT_LOG_ERROR == (int)LOG_ERROR && (int)LEAT_LOG_DEBUG == (int)LOG_DEBUG,
               "levels pass through");
_Static_assert(sizeof(struct leat_cursor) % _Alignof(max_align_t) == 0, "a key follows, aligned");

enum { CURSOR_KEY_SIZE = 96 }; /* A cursor has room for a key of this size from the start. */

static leat_status to_leat_status(enum status status)
{
    ensure(status != STATUS_BAD_CONFIG);
    switch (status) {
    case STATUS_OK:
        return LEAT_OK;
    case STATUS_NOT_FOUND:
        return LEAT_NOT_FOUND;
    case STATUS_BAD_RECORD:
        return LEAT_ERR_RECORD;
    case STATUS_RETRY:
    case STATUS_ABORT:
        return LEAT_ERR_RETRY;
    default:
        return LEAT_ERR_FATAL;
    }
}

/* Ends the process if the caller is not the task's thread. The error cannot be recorded in the
   task: that would race with the worker thread, which also may never call the operator again. */
static inline void require_thread(const struct instance *instance, const char *call)
{
    if (instance->task->work->thread != (const void *)&crash_task) {
        crash_foreign_thread(instance->graph_node->name, call);
    }
}

/* Fails the task fatally and returns false. A call in the wrong phase is a bug of the operator. */
__attribute__((cold, noinline)) static bool refuse_call(struct instance *instance, const char *call)
{
    (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                    "%s is not allowed here (see operator.h for when each call is)", call);
    return false;
}

/* Returns whether the call is allowed in the instance's present phase, and fails the task if
   not. */
static inline bool allowed(struct instance *instance, bool in_init, bool in_callback,
                           const char *call)
{
    ensure(in_init || in_callback);
    require_thread(instance, call);
    return (in_callback && instance->phase == INSTANCE_CALLBACK) ||
           (in_init && instance->phase == INSTANCE_INIT) ||
           (in_init && in_callback && instance->phase == INSTANCE_READING) ||
           refuse_call(instance, call);
}

/* Returns the instance of a context. It checks the pointer, since an operator may have kept a wrong
   one. */
static struct instance *instance_of(const leat_context *context)
{
    ensure(context->host == &context_host);
    return context->instance;
}

/* Converts bytes of an operator. They are null if their data are NULL, whatever their size says. */
static struct bytes to_bytes(leat_bytes bytes)
{
    return (struct bytes){bytes.data, bytes.data == NULL ? 0 : bytes.size};
}

/* ---- Parameters ---- */

static const char *host_param_string(leat_context *context, const char *name)
{
    return parameters_string(instance_of(context)->parameters, name);
}
static int64_t host_param_int(leat_context *context, const char *name)
{
    return parameters_int(instance_of(context)->parameters, name);
}
static double host_param_double(leat_context *context, const char *name)
{
    return parameters_double(instance_of(context)->parameters, name);
}
static bool host_param_bool(leat_context *context, const char *name)
{
    return parameters_bool(instance_of(context)->parameters, name);
}
static size_t host_param_count(leat_context *context, const char *name)
{
    return parameters_count(instance_of(context)->parameters, name);
}
static const char *host_param_item(leat_context *context, const char *name, size_t index)
{
    return parameters_item(instance_of(context)->parameters, name, index);
}
static bool host_param_given(leat_context *context, const char *name)
{
    return parameters_is_given(instance_of(context)->parameters, name);
}
static const char *host_param_path(leat_context *context, const char *name)
{
    const struct instance *instance = instance_of(context);
    const struct program *program = instance->task->program;
    return shared_path(program->shared, instance->graph_node->config_index,
                       program->config->directory, host_param_string(context, name));
}

/* ---- Failures ---- */

/* Records the operator's reason for a failure. The text goes into dead letters and onto stderr, so
   it is reduced to one line without secrets. */
static leat_status host_fail(leat_context *context, leat_status status, const char *text)
{
    struct instance *instance = instance_of(context);
    if (!instance->task->work->failed || instance->fail_text[0] == 0) {
        char clean[1024];
        (void)snprintf(clean, sizeof clean, "%s", text);
        log_clean(clean);
        (void)snprintf(instance->fail_text, sizeof instance->fail_text, "%.511s", clean);
        instance->failed_call = NULL;
    }
    return status;
}

static leat_status host_fail_checked(leat_context *context, leat_status status, const char *text)
{
    if (text == NULL) {
        instance_of(context)->failed_call = "leat_json_read";
        return status;
    }
    (void)host_fail(context, status, text);
    instance_of(context)->failed_call = status == LEAT_OK ? NULL : "leat_fail";
    return status;
}

static void host_reject(leat_context *context, leat_status status, const char *text)
{
    struct instance *instance = instance_of(context);
    require_thread(instance, "leat_reject");
    if (instance->task->work->failed) {
        return;
    }
    if (text != NULL) {
        (void)host_fail(context, status, text);
    }
    (void)task_fail(instance->task, instance->node,
                    status == LEAT_ERR_RECORD  ? STATUS_BAD_RECORD
                    : status == LEAT_ERR_RETRY ? STATUS_RETRY
                                               : STATUS_FATAL,
                    ERROR_OPERATOR, "%s",
                    instance->fail_text[0] != 0 ? instance->fail_text : "it gave no reason");
}

/* ---- Set-up ---- */

static void *host_shared(leat_context *context, void *(*make)(leat_context *), void (*end)(void *))
{
    struct instance *instance = instance_of(context);
    if (!allowed(instance, true, false, "leat_shared")) {
        return NULL;
    }
    if (make == NULL || instance->makes_shared) {
        host_reject(context, LEAT_ERR_FATAL, "leat_shared needs a `make` that does not call it");
        return NULL;
    }
    bool other = false;
    instance->makes_shared = true;
    void *object = shared_object(instance->task->program->shared,
                                 instance->graph_node->config_index, context, make, end, &other);
    instance->makes_shared = false;
    if (object == NULL) {
        host_reject(context, LEAT_ERR_FATAL,
                    other ? "leat_shared gives one object for a node, but got a second `make`"
                    : instance->fail_text[0] == 0 ? "the `make` of leat_shared gave NULL"
                                                  : NULL);
    }
    return object;
}

static leat_status host_store_open(leat_context *context, const char *name, leat_store **store)
{
    struct instance *instance = instance_of(context);
    if (!allowed(instance, true, false, "leat_store_open") ||
        !instance_may_call(instance, "leat_store_open", "its struct, maps and lists")) {
        return LEAT_ERR_FATAL;
    }
    for (uint32_t i = 0; i < instance->plugin->store_count; i++) {
        if (strcmp(instance->plugin->stores[i].name, name) == 0) {
            *store = &instance->stores[i];
            return LEAT_OK;
        }
    }
    return to_leat_status(task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                                    "store \"%s\" is not in the operator's descriptor", name));
}

static leat_status host_schedule(leat_context *context, leat_time_kind kind, int64_t interval_ms,
                                 uint32_t id)
{
    if (!allowed(instance_of(context), true, false, "leat_schedule") ||
        !instance_may_call(instance_of(context), "leat_schedule",
                           kind == LEAT_WALL_TIME ? GUARDS_CLOCK_TIMER : "leat_key_every")) {
        return LEAT_ERR_FATAL;
    }
    struct instance *instance = instance_of(context);
    struct task *task = instance->task;
    if (instance->plugin->descriptor.timer == NULL || interval_ms <= 0 ||
        (kind != LEAT_STREAM_TIME && kind != LEAT_WALL_TIME)) {
        return to_leat_status(
            task_fail(task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                      "leat_schedule needs a timer callback, a known kind and an interval > 0"));
    }
    instance->time_use.schedules |= kind == LEAT_STREAM_TIME;
    ticks_add(instance, kind, id, interval_ms);
    return LEAT_OK;
}

/* ---- Forward ---- */

/* Delivers a record whose new timestamp also moves the event time of the nodes downstream. */
static enum status deliver_assigned(struct instance *instance, const struct graph_output *output,
                                    const leat_record *record)
{
    struct task *task = instance->task;
    struct record_time before = task->work->record_time;
    task->work->record_time =
        node_times_assign(task->times, instance->node, record->timestamp_ms, before);
    task->work->assigned = true;
    const struct sort_key *outer =
        task->order == NULL ? NULL
                            : order_assign(task->order, instance->node, task->work->record_time.ms);
    enum status status = task_deliver(task, output, record);
    task->work->record_time = before;
    if (outer != NULL) {
        order_leave(task->order, outer);
    }
    return status;
}

/* Notes that an event-time timer forwards a result. Warns if the result's timestamp lags the timer
   by more than the output's delay, since downstream nodes may then treat the result as late. */
static void note_timer_result(const struct instance *instance, const struct graph_output *port,
                              int64_t timestamp_ms)
{
    const struct task *task = instance->task;
    task->work->has_result = true;
    if (task->order != NULL) {
        order_note_timer_result(task->order, instance->node);
    }
    if (timestamp_ms >= 0 && instance->time_ms - 1 - timestamp_ms > port->delay_ms) {
        late_warn_delay(task->program->late, task->program->warnings, instance->node, port,
                        instance->time_ms - 1 - timestamp_ms);
    }
}

/* Handles leat_forward during a look-ahead (look_ahead.h) or a state query (reader.h), and refuses
   it otherwise. */
static leat_status forward_outside_callback(struct instance *instance, uint32_t output,
                                            const leat_record *record)
{
    if (instance->phase == INSTANCE_LOOKING) {
        return look_ahead_forward(instance, output, record);
    }
    if (instance->phase == INSTANCE_READING) {
        return instance->task->take_row(instance->task->take_row_self, output, record);
    }
    (void)allowed(instance, false, true, "leat_forward");
    return LEAT_ERR_FATAL;
}

/* Counts a forwarded record in the node's metrics. */
static inline void count_forward(struct instance *instance, const struct graph_output *port,
                                 uint32_t output)
{
    enum meter meter = METER_UNREAD;
    if (output == 0 || port->edge_count > 0) {
        instance->filters_record = false;
        meter = METER_OUT;
    }
    if (!port->inner) {
        meters_add(instance->task->meters, meter_slot(instance->graph_node->owner, meter), 1);
    }
}

static leat_status host_forward(leat_context *context, uint32_t output, const leat_record *record)
{
    struct instance *instance = instance_of(context);
    struct task *task = instance->task;
    require_thread(instance, "leat_forward");
    if (instance->phase != INSTANCE_CALLBACK) {
        return forward_outside_callback(instance, output, record);
    }
    if (task->abort_reason != STATUS_OK || task->work->failed) {
        return to_leat_status(task->abort_reason != STATUS_OK ? task->abort_reason
                                                              : task->work->failure.status);
    }
    if (output >= instance->graph_node->output_count) {
        return to_leat_status(task_fail(task, instance->node, STATUS_FATAL, ERROR_OPERATOR,
                                        "forwards to output %u, but has %u", output,
                                        instance->graph_node->output_count));
    }
    const struct graph_output *port = &instance->graph_node->outputs[output];
    count_forward(instance, port, output);
    if (port->edge_count == 0 && !port->assigns && record->timestamp_ms >= 0) {
        return LEAT_OK; /* This is where a filter sends most records. */
    }
    if (record_limits_count_result(instance, 0) != STATUS_OK) {
        return LEAT_ERR_RECORD;
    }
    leat_record passed = *record;
    if (record->timestamp_ms == 0) {
        passed.timestamp_ms = instance->time_ms;
    }
    if (passed.header_count > 0 && task->work->input != NULL) {
        schema_headers_update(task, task->work->input, &passed);
    }
    passed.flags = 0;
    passed.topic = NULL;
    passed.partition = task->partition;
    passed.offset = -1;
    if (task->work->origin != NULL) {
        passed.topic = task->work->source_topic;
        passed.offset = task->work->origin->offset;
        if (passed.timestamp_ms < instance->time_ms && passed.timestamp_ms >= 0 &&
            !instance->graph_node->time_use.declared) {
            late_note_backdating(task->program->late, instance->node);
        }
    }
    if (task->work->firing == instance) {
        note_timer_result(instance, port, passed.timestamp_ms);
    }
    if (passed.value.data == NULL && port->to_table) {
        instance->forwarded_tombstone = true;
    }
    if (instance->graph_node->emit.holds && output == 0 && task->work->rewritten == NULL) {
        return to_leat_status(held_results_add(instance, &passed));
    }
    return to_leat_status(port->assigns ? deliver_assigned(instance, port, &passed)
                                        : task_deliver(task, port, &passed));
}

/* ---- Stores ---- */

/* Reads a value, as a view of the store's own memory. */
__attribute__((always_inline)) static inline leat_status
read_value(leat_store *store, leat_bytes key, leat_bytes *value, const char *call)
{
    struct instance *instance = store->instance;
    struct task *task = instance->task;
    ensure(store->host == &context_host && store->table < task->table_count);
    if (!allowed(instance, true, true, call)) {
        return LEAT_ERR_FATAL;
    }
    if (key.data == NULL || key.size == 0 || key.size > TASK_KEY_LIMIT) {
        return task->abort_reason != STATUS_OK ? to_leat_status(task->abort_reason)
                                               : LEAT_NOT_FOUND;
    }
    struct bytes found;
    enum status status = task_read(task, store->table, to_bytes(key), &found);
    if (status == STATUS_OK) {
        *value = (leat_bytes){found.data, found.size};
    }
    return to_leat_status(status);
}

static leat_status host_get(leat_store *store, leat_bytes key, leat_bytes *value)
{
    leat_status status = read_value(store, key, value, "leat_get");
    if (status == LEAT_OK && store->instance->loans.copies_views) {
        *value = loans_view(store->instance, store->table, *value);
    }
    return status;
}

static bool host_load(leat_store *store, leat_bytes key, void *to, size_t size)
{
    leat_bytes value = {0};
    bool found = read_value(store, key, &value, "leat_load") == LEAT_OK;
    if (found && value.size != size) {
        struct instance *instance = store->instance;
        leat_context *context = &instance->context;
        host_reject(context,
                    leat_fail(context, LEAT_ERR_FATAL,
                              "leat_load expects %zu bytes, but the store \"%s\" holds %zu under "
                              "this key; if their layout has changed, see \"Upgrading an "
                              "operator\" in docs/extend/upgrading-operators.md",
                              size, instance->plugin->stores[store - instance->stores].name,
                              value.size),
                    NULL);
        found = false;
    }
    if (size > 0) {
        (void)(found ? memcpy(to, value.data, size) : memset(to, 0, size));
    }
    return found;
}

/* Checks the sizes and writes a value. A null value removes the key. */
__attribute__((always_inline)) static inline leat_status
write_value(leat_store *store, leat_bytes key, leat_bytes value, const char *call)
{
    struct instance *instance = store->instance;
    ensure(store->host == &context_host && store->table < instance->task->table_count);
    if (!allowed(instance, false, true, call)) {
        return LEAT_ERR_FATAL;
    }
    if (instance->task->abort_reason != STATUS_OK) {
        return to_leat_status(instance->task->abort_reason);
    }
    if (key.data == NULL || key.size == 0 || key.size > TASK_KEY_LIMIT) {
        (void)snprintf(instance->fail_text, sizeof instance->fail_text,
                       "a key of %zu bytes: a store takes 1 to %d", key.size, TASK_KEY_LIMIT);
        instance->failed_call = call;
        return LEAT_ERR_RECORD;
    }
    if (value.data != NULL && value.size > STORE_VALUE_LIMIT) {
        (void)snprintf(instance->fail_text, sizeof instance->fail_text,
                       "a value of %zu bytes: a store takes at most %d", value.size,
                       STORE_VALUE_LIMIT);
        instance->failed_call = call;
        return LEAT_ERR_RECORD;
    }
    enum status status = task_write(instance->task, store->table, to_bytes(key), to_bytes(value));
    if (instance->loans.are_exact) {
        instance_warn_of_stored_pointer(instance, value.data, to_bytes(value).size);
        loans_note_write(instance, store->table);
    }
    return to_leat_status(status);
}

static leat_status host_put(leat_store *store, leat_bytes key, leat_bytes value)
{
    return write_value(store, key, value, "leat_put");
}

static leat_status host_remove(leat_store *store, leat_bytes key)
{
    return write_value(store, key, (leat_bytes){0}, "leat_remove");
}

static void host_save(leat_store *store, leat_bytes key, const void *from, size_t size)
{
    ensure(from != NULL || size == 0);
    leat_status status =
        write_value(store, key, (leat_bytes){size == 0 ? "" : from, size}, "leat_save");
    if (status != LEAT_OK) {
        host_reject(&store->instance->context, status,
                    key.data == NULL ? "the key is null; leat_save needs one" : NULL);
    }
}

static leat_status host_scan(leat_store *store, leat_bytes from, leat_bytes to, uint32_t flags,
                             leat_cursor **cursor)
{
    ensure(store->host == &context_host && cursor != NULL);
    struct instance *instance = store->instance;
    struct task *task = instance->task;
    if (!allowed(instance, true, true, "leat_scan")) {
        return LEAT_ERR_FATAL;
    }
    if (task->abort_reason != STATUS_OK) {
        return to_leat_status(task->abort_reason);
    }
    struct leat_cursor *made = arena_take(&task->arena, sizeof *made + CURSOR_KEY_SIZE);
    *made = (struct leat_cursor){.host = &context_host,
                                 .task = task,
                                 .instance = instance,
                                 .table = store->table,
                                 .views.key = {made + 1, CURSOR_KEY_SIZE, NULL}};
    instance->loans.any = true;
    struct store_table *table = task->tables[store->table].table;
    if (table != NULL) {
        struct error error;
        enum status status =
            store_scan(table, to_bytes(from), to_bytes(to), flags, &made->cursor, &error);
        if (status != STATUS_OK) {
            return to_leat_status(task_store_failed(task, &error));
        }
    }
    made->next = task->work->cursors;
    task->work->cursors = made;
    *cursor = made;
    return LEAT_OK;
}

static leat_status host_next(leat_cursor *cursor, leat_bytes *key, leat_bytes *value)
{
    ensure(cursor->host == &context_host && key != NULL && value != NULL);
    struct task *task = cursor->task;
    require_thread(cursor->instance, "leat_next");
    if (task->abort_reason != STATUS_OK) {
        return to_leat_status(task->abort_reason);
    }
    if (cursor->cursor == NULL) {
        return LEAT_NOT_FOUND;
    }
    struct error error;
    struct bytes found_key;
    struct bytes found_value;
    enum status status = store_next(cursor->cursor, &found_key, &found_value, &error);
    if (status == STATUS_OK) {
        struct bytes newer = changes_find_deferred(&task->changes, cursor->table, found_key);
        found_value = newer.data != NULL ? newer : found_value;
        *key = (leat_bytes){found_key.data, found_key.size};
        *value = (leat_bytes){found_value.data, found_value.size};
        if (cursor->instance->loans.copies_views || key->size > CURSOR_KEY_SIZE) {
            loans_view_entry(cursor, key, value);
        } else { /* This fast path copies only the key, into the space after the cursor. */
            key->data = memcpy(cursor + 1, key->data, key->size);
        }
    } else if (status != STATUS_NOT_FOUND) {
        status = task_store_failed(task, &error);
    }
    return to_leat_status(status);
}

static void host_cursor_close(leat_cursor *cursor)
{
    ensure(cursor->host == &context_host);
    require_thread(cursor->instance, "leat_cursor_close");
    for (struct leat_cursor **link = &cursor->task->work->cursors; *link != NULL;
         link = &(*link)->next) {
        if (*link == cursor) {
            *link = cursor->next;
            store_cursor_close(cursor->cursor);
            return;
        }
    }
    bool open = false; /* The cursor was already closed, or its callback has returned. */
    ensure(open);
}

/* ---- Timers ---- */

static leat_status host_timer_set(leat_context *context, leat_time_kind kind, uint32_t id,
                                  int64_t time_ms, leat_bytes key)
{
    if (!allowed(instance_of(context), false, true, "leat_timer_set") ||
        !instance_may_call(instance_of(context), "leat_timer_set",
                           kind == LEAT_WALL_TIME ? GUARDS_CLOCK_TIMER : "leat_key_timer")) {
        return LEAT_ERR_FATAL;
    }
    timer_warn_if_early(instance_of(context), kind, time_ms);
    if (instance_of(context)->sorter != NULL) {
        task_sorter_note_timer(instance_of(context), kind);
    }
    return to_leat_status(timer_set(instance_of(context), kind, id, time_ms, key));
}

static leat_status host_timer_cancel(leat_context *context, leat_time_kind kind, uint32_t id,
                                     int64_t time_ms, leat_bytes key)
{
    if (!allowed(instance_of(context), false, true, "leat_timer_cancel") ||
        !instance_may_call(instance_of(context), "leat_timer_cancel", "leat_key_cancel")) {
        return LEAT_ERR_FATAL;
    }
    return to_leat_status(timer_cancel(instance_of(context), kind, id, time_ms, key));
}

/* ---- In any callback ---- */

static int64_t host_stream_time(leat_context *context)
{
    const struct instance *instance = instance_of(context);
    int64_t time = task_event_time(instance->task, instance->node);
    /* In init and in a state query, the result is at least the watermark. */
    if (instance->phase == INSTANCE_INIT || instance->phase == INSTANCE_READING) {
        int64_t watermark = node_times_watermark(instance->task->times, instance->node);
        time = watermark > time ? watermark : time;
    }
    time = time == NO_TIME && instance->task->work->origin != NULL ? instance->time_ms : time;
    return time < 0 ? INT64_MIN
                    : larger(instance_time(instance, time), instance->closed.least_seen_ms);
}
static bool host_is_deletion(leat_context *context)
{
    const struct instance *instance = instance_of(context);
    return instance->phase == INSTANCE_CALLBACK &&
           instance->task->work->record_time.deletion != NO_DELETION;
}

static int64_t host_partition_time(leat_context *context)
{
    const struct instance *instance = instance_of(context);
    if (instance->phase != INSTANCE_CALLBACK) {
        return NO_TIME;
    }
    return work_partition_time(instance->task->work);
}

static int64_t host_wall_time(leat_context *context)
{
    return instance_of(context)->task->wall_ms;
}
static void *host_scratch(leat_context *context, size_t size)
{
    struct instance *instance = instance_of(context);
    return instance->loans.are_exact ? loans_exact(instance, size)
                                     : arena_take(&instance->task->arena, size);
}

/* Returns whether to drop log lines and warnings. That is so in the dry run, since the init of a
   task repeats them. The `make` of leat_shared runs only once, so its lines stay. */
static bool is_muted(const struct instance *instance)
{
    return instance->task->program->declaring != NULL && !instance->makes_shared;
}

static void host_log(leat_context *context, leat_log_level level, const char *text)
{
    const struct instance *instance = instance_of(context);
    if (is_muted(instance)) {
        return;
    }
    enum log_level as =
        level < LEAT_LOG_ERROR || level > LEAT_LOG_DEBUG ? LOG_INFO : (enum log_level)level;
    log_write(as, "operator", "%s node=%s task=%s", text, instance->graph_node->name,
              instance->task->name);
}

static void host_count(leat_context *context, const char *name, int64_t delta)
{
    const struct instance *instance = instance_of(context);
    struct meters *meters = instance->task->meters;
    uint32_t slot = meters_name(meters, instance->graph_node->owner, name);
    if (instance->phase == INSTANCE_CALLBACK || instance->phase == INSTANCE_LOOKING) {
        meters_add(meters, slot, delta);
    } else {
        meters_count(meters, slot, delta); /* Init, prepare and close cannot be undone. */
    }
}

static void host_request_commit(leat_context *context)
{
    instance_of(context)->task->commit_requested = true;
}
static int32_t host_partition(leat_context *context)
{
    return instance_of(context)->task->partition;
}
static const char *host_node(leat_context *context)
{
    return instance_of(context)->graph_node->name;
}
/* Adds `flags` to those of the node's warning `id`, and returns the flags from all tasks of the
   process, or 0 once the warning was logged (record/extensions/sightings.h). */
static unsigned host_sight(leat_context *context, const char *id, unsigned flags)
{
    return warnings_sight(instance_of(context)->task->program->warnings, host_node(context), id,
                          flags);
}
static leat_status host_secret_read(leat_context *context, const char *name, const char **text)
{
    const char *file = parameters_secret_file(instance_of(context)->parameters, name);
    return secret_calls_read(context, file, text);
}
static leat_status host_secret_run(leat_context *context, const char *command, const char **text)
{
    return secret_calls_run(context, instance_of(context)->task->program->config->directory,
                            command, text);
}

/* Returns the table of further functions that has this id (record/extensions/), or NULL. */
static struct leat_words host_spell(leat_context *context, leat_bytes sql)
{
    const struct instance *instance = instance_of(context);
    AUTO_FREE char *text = memory_format("%.*s", (int)sql.size, (const char *)sql.data);
    return sql_quotation_print(instance->task->program->config, instance->graph_node->name, text);
}

static struct leat_words host_advise_on_column(leat_context *context,
                                               const struct leat_misfit *misfit)
{
    const struct instance *instance = instance_of(context);
    return wire_forms_advise(instance->task->program->graph, instance->node, misfit);
}

static struct leat_time_zone host_time_zone(leat_context *context)
{
    const struct instance *instance = instance_of(context);
    const struct program *program = instance->task->program;
    return time_zone_of_node(program->config, program->graph, instance->node);
}

static const void *host_extension(leat_context *context, const char *id)
{
    static const struct leat_wording wording = {wording_is_view, wording_advise, wording_origins,
                                                host_spell, host_advise_on_column};
    if (strcmp(id, LEAT_WORDING) == 0) {
        return wording_is_sql() && instance_of(context)->task->program->config->sql != NULL
                   ? &wording
                   : NULL;
    }
    static const struct leat_sightings sightings = {host_sight, input_end_report_empty_window};
    static const struct leat_time_zones time_zones = {host_time_zone};
    static const struct {
        const char *id;
        const void *table;
    } extensions[] = {
        {LEAT_CALL_LIMIT, &call_limit_extension},
        {LEAT_FIELDS, &declare_fields},
        {LEAT_PARTS, &declare_parts},
        {LEAT_UPGRADE, &declare_upgrade},
        {LEAT_TIMER_ROLES, &declare_timer_roles},
        {LEAT_CONTINUATIONS, &continuations_extension},
        {LEAT_RECORD_LIMITS, &record_limits_extension},
        {LEAT_STORE_FORMAT, &store_format_extension},
        {LEAT_WRITE_BUFFER, &write_buffer_extension},
        {LEAT_SPLIT, &key_finder_extension},
        {LEAT_SIGHTINGS, &sightings},
        {LEAT_TIME_ZONE, &time_zones},
    };
    for (size_t i = 0; i < sizeof extensions / sizeof *extensions; i++) {
        if (strcmp(id, extensions[i].id) == 0) {
            return extensions[i].table;
        }
    }
    if (strcmp(id, LEAT_USER_FUNCTIONS) == 0) {
        return &instance_of(context)->task->program->functions;
    }
    if (strcmp(id, LEAT_WORK_COUNT) == 0) {
        return &instance_of(context)->task->work_count;
    }
    return strcmp(id, LEAT_SHARED_PICKS) == 0 ? &instance_of(context)->task->shared
                                              : held_results_extension(instance_of(context), id);
}

/* ---- Warnings ---- */

static struct warnings *warnings_of(const leat_context *context)
{
    return instance_of(context)->task->program->warnings;
}
static void host_warn_once(leat_context *context, const char *id, const char *text)
{
    if (!is_muted(instance_of(context))) {
        warnings_once(warnings_of(context), host_node(context), id, "%s", text);
    }
}
static bool host_expect(leat_context *context, const char *id, bool met)
{
    return warnings_expect(warnings_of(context), host_node(context), id, met);
}
static void host_expect_text(leat_context *context, const char *id, const char *text)
{
    warnings_expect_text(warnings_of(context), host_node(context), id, text);
}

/* ---- Sampling keys, to detect wrong partitioning ---- */

static void host_declare_keys(leat_context *context, int64_t ttl_ms)
{
    struct instance *instance = instance_of(context);
    if (allowed(instance, true, false, "leat_declare_keys") &&
        instance_may_call(instance, "leat_declare_keys", "no declaration")) {
        instance->keys.declared = true;
        instance->keys.ttl_ms = ttl_ms > 0 ? ttl_ms : 0;
    }
}
static void host_report_key(leat_context *context, leat_bytes key, leat_key_use use)
{
    const struct instance *instance = context->instance;
    if (instance->keys.reported != NULL) {
        key_sample_add(instance->keys.reported, key, use, instance->input, instance->time_ms);
    }
}

/* ---- Event time ---- */

static void host_report_late(leat_context *context, uint32_t output, int64_t grace_ms)
{
    if (allowed(instance_of(context), false, true, "leat_report_late")) {
        late_records_report(instance_of(context), output, grace_ms);
    }
}

static leat_status host_outlet_reject(leat_context *context, size_t index, const char *text)
{
    (void)index;
    (void)text;
    return host_fail(context, LEAT_ERR_FATAL,
                     "leat_outlet_reject is for sink plugins; an operator calls leat_reject");
}

static void refuse_outlet_call(leat_context *context)
{
    host_reject(context, LEAT_ERR_FATAL,
                "the calls of leat/outlet.h are for sink plugins, and an operator cannot use them");
}
static bool host_outlet_is_probing(leat_context *context)
{
    refuse_outlet_call(context);
    return false;
}
static void host_outlet_skip_probe(leat_context *context, const char *why)
{
    (void)why;
    refuse_outlet_call(context);
}
static void host_outlet_declare_advice(leat_context *context,
                                       const struct leat_outlet_advice *advice)
{
    (void)advice;
    refuse_outlet_call(context);
}

static const leat_keyed_host *host_keyed(leat_context *context)
{
    require_thread(context->instance, "a call of leat/keyed.h");
    return &keyed_host;
}

const leat_host context_host = {
    .struct_size = sizeof(leat_host),
    .abi_version = LEAT_ABI_VERSION,
    .param_string = host_param_string,
    .param_int = host_param_int,
    .param_double = host_param_double,
    .param_bool = host_param_bool,
    .param_count = host_param_count,
    .param_item = host_param_item,
    .store_open = host_store_open,
    .schedule = host_schedule,
    .forward = host_forward,
    .get = host_get,
    .put = host_put,
    .remove = host_remove,
    .scan = host_scan,
    .next = host_next,
    .cursor_close = host_cursor_close,
    .timer_set = host_timer_set,
    .timer_cancel = host_timer_cancel,
    .stream_time = host_stream_time,
    .wall_time = host_wall_time,
    .scratch = host_scratch,
    .fail = host_fail,
    .log = host_log,
    .count = host_count,
    .request_commit = host_request_commit,
    .partition = host_partition,
    .node = host_node,
    .extension = host_extension,
    .warn_once = host_warn_once,
    .expect = host_expect,
    .expect_text = host_expect_text,
    .declare_keys = host_declare_keys,
    .report_key = host_report_key,
    .param_given = host_param_given,
    .declare_time = declare_time,
    .report_late = host_report_late,
    .declare_input = declare_input,
    .declare_output = declare_output,
    .declare_note = declare_note,
    .declare_flags = declare_flags,
    .reject = host_reject,
    .load = host_load,
    .save = host_save,
    .param_path = host_param_path,
    .shared = host_shared,
    .declare_reader = declare_reader,
    .declare_state = declare_state,
    .prepare = answers_declare,
    .prepared = answers_prepared,
    .outlet_reject = host_outlet_reject,
    .fail_checked = host_fail_checked,
    .keyed = host_keyed,
    .note_field = guards_note_field,
    .declare_split = declare_split,
    .secret_read = host_secret_read,
    .secret_run = host_secret_run,
    .outlet_is_probing = host_outlet_is_probing,
    .outlet_skip_probe = host_outlet_skip_probe,
    .outlet_declare_appends = refuse_outlet_call,
    .outlet_declare_advice = host_outlet_declare_advice,
    .is_deletion = host_is_deletion,
    .partition_time = host_partition_time,
};
