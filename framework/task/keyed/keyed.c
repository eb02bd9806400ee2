/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The task fires a key's timers as work items of their own, and the plan keeps them in order with
 * the records. Two kinds of timer fire within the work item of a record instead:
 *
 *   overdue  It is for the record's time or earlier, but the watermark lags behind that record, as
 *            with "order": "arrival". It fires before `process`.
 *   past     `process` has just set it for the record's time or earlier. It fires after that call.
 *
 * A timer of the wall clock for time 0 means "at once". Here it removes a key's garbage (items.c).
 */
#include "task/keyed/keyed.h"

#include "base/try.h"
#include "base/wording.h"
#include "record/extensions/parts.h"
#include "record/utf8.h"
#include "task/keyed/broadcast.h"
#include "task/keyed/expiry.h"
#include "task/keyed/fired_timers.h"
#include "task/keyed/items.h"
#include "task/keyed/local_periods.h"
#include "task/keyed/show.h"
#include "task/keyed/timers.h"
#include "task/keyed/upgrade.h"
#include "task/program/declare.h"
#include "task/stores/store_format.h"
#include "task/time/closing.h"
#include "task/time/timer.h"
#include "task/time/timer_chains.h"
#include "task/work.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { TIMERS_IN_RECORD_LIMIT = 100000 };

/* Stores the key unless its callback has failed, and returns what the callback has returned. */
static inline leat_status finish_key(struct keyed *keyed, leat_status returned)
{
    struct key_state *key = &keyed->key;
    if (returned == LEAT_OK && !key->instance->task->work->failed) {
        if (key->has_garbage) {
            (void)timer_set(key->instance, LEAT_WALL_TIME, 0, 0, key->key);
        }
        if (key->expires) {
            expiry_update_timer(key);
        }
        key_state_save(key);
    }
    key->key = (leat_bytes){0};
    return returned;
}

/* ---- Expiry ---- */

static void note_expired(struct keyed *keyed, int64_t time_ms)
{
    if (time_ms < 0) {
        return;
    }
    if (keyed->expired == NULL) {
        keyed->expired = fired_timers_create_for_expiry(keyed->key.instance);
    }
    fired_timers_note(keyed->expired, keyed->key.key, time_ms);
}

/* Returns whether a record runs whose timestamp fires no timer and makes nothing expire. That is a
   deletion (D1), or a record of the initial load (N3). */
static inline bool moves_no_time(const struct keyed *keyed)
{
    const struct task *task = keyed->key.instance->task;
    return keyed->in_record && (task->work->record_time.deletion != NO_DELETION || task->loading);
}

/* Removes what has expired by `time_ms`. */
static inline void expire_until(struct keyed *keyed, int64_t time_ms)
{
    if (expiry_is_due(&keyed->key, time_ms) && !moves_no_time(keyed)) {
        note_expired(keyed, expiry_apply(&keyed->key, time_ms));
    }
}

/* A build without `broadcast` drops the timers of that table, as it ignores its store. */
void keyed_expire(struct instance *instance, const leat_timer *timer, int64_t now_ms)
{
    struct keyed *keyed = instance->keyed;
    task_enter(instance, NO_TIME);
    if (timer->id == EXPIRY_OF_KEY) {
        if (key_state_load(&keyed->key, timer->key)) {
            note_expired(keyed, expiry_apply_timer(&keyed->key, now_ms));
        }
        (void)finish_key(keyed, LEAT_OK);
    } else if (keyed->plugin->broadcast != NULL) {
        broadcast_expire(&keyed->key, timer);
    }
    (void)task_leave(instance, LEAT_OK);
}

/* ---- Timers ---- */

/* Takes a due timer from its key. A periodic one is set for its next period before its callback
   runs, so that the callback can cancel or move it. */
static void pass_timer(struct keyed *keyed, struct key_timer timer)
{
    int64_t length_ms =
        timer.interval_ms < 0
            ? local_period_around(keyed, &timer, timer.time_ms).end_ms - timer.time_ms
            : timer.interval_ms;
    if (length_ms <= 0 || timer.time_ms >= INT64_MAX - 1 - length_ms) {
        key_timers_cancel(&keyed->key, timer.id);
        return;
    }
    timer.time_ms += length_ms;
    timer.by_record = keyed->in_record;
    timer.by_load = false;
    key_timers_set(&keyed->key, &timer);
}

/* Returns whether a periodic timer ends a period that has begun only after the end of the input. */
static bool is_past_end(struct keyed *keyed, const struct key_timer *timer)
{
    if (timer->interval_ms == 0 || timer->by_record || !keyed->key.instance->task->closing) {
        return false;
    }
    int64_t start_ms = timer->interval_ms < 0
                           ? local_period_around(keyed, timer, timer->time_ms - 1).start_ms
                           : timer->time_ms - timer->interval_ms;
    return task_input_ended_before(keyed->key.instance, start_ms);
}

/* Cancels a periodic timer that has just fired for its last period. is_past_end would cancel it
   too, but closing would first move the watermark one period further. */
static void end_periodic(struct keyed *keyed, uint32_t id)
{
    struct key_timer next;
    if (key_timers_find(&keyed->key, id, &next) && is_past_end(keyed, &next)) {
        key_timers_cancel(&keyed->key, id);
        timer_chains_note_end(keyed->key.instance);
    }
}

/* Returns whether the key still has a due timer, after all that has expired before it. */
static bool survives_expiry(struct keyed *keyed, const struct key_timer *due)
{
    if (!keyed->key.expires || due->by_clock || due->time_ms <= 0) {
        return true;
    }
    expire_until(keyed, due->time_ms - 1);
    return key_timers_find(&keyed->key, due->id, &(struct key_timer){0});
}

/* Upgrades the key of a due timer. Returns whether the timer is still due, since `upgrade` may move
   it, cancel it or let the key expire. */
__attribute__((cold, noinline)) static bool upgrade_before_timer(struct keyed *keyed,
                                                                 struct key_timer *due)
{
    const struct key_timer old = *due;
    return upgrade_key(keyed) && key_timers_find(&keyed->key, old.id, due) &&
           due->time_ms == old.time_ms && due->by_clock == old.by_clock &&
           survives_expiry(keyed, due);
}

static leat_status call_timer(struct keyed *keyed, struct key_timer *due, int64_t emit_ms)
{
    struct key_state *key = &keyed->key;
    const leat_timer timer = {key_timer_kind(due), due->id, due->time_ms, key->key};
    leat_status returned = LEAT_OK;
    keyed->timer = &timer;
    keyed->now_ms = due->by_clock ? emit_ms : timer.time_ms;
    keyed->emit_ms = emit_ms;
    if (survives_expiry(keyed, due) &&
        (!key_needs_upgrade(key) || upgrade_before_timer(keyed, due))) {
        pass_timer(keyed, *due);
        /* A timer that is part of a deletion or of the load goes by another clock, and so makes no
           row late. */
        if (!due->by_clock && !moves_no_time(keyed)) {
            fired_timers_note(keyed->fired, timer.key, timer.time_ms);
        }
        returned = keyed->plugin->timer(&key->instance->context, key->state, &timer);
    }
    keyed->timer = NULL;
    expire_until(keyed, larger(keyed->now_ms, 0) - 1);
    return returned;
}

/* Finds the first of the timers that the record has set in the past, and forgets those that have
   fired or were moved since. */
static bool find_past(struct keyed *keyed, struct key_timer *first)
{
    uint32_t *ids = (void *)keyed->past_ids.data;
    size_t kept = 0;
    for (size_t i = 0; i < keyed->past_ids.size / sizeof *ids; i++) {
        struct key_timer timer;
        if (key_timers_find(&keyed->key, ids[i], &timer) && !timer.by_clock &&
            timer.time_ms <= keyed->record_ms) {
            *first = kept == 0 || key_timer_is_before(&timer, first) ? timer : *first;
            ids[kept++] = ids[i];
        }
    }
    keyed->past_ids.size = kept * sizeof *ids;
    return kept > 0;
}

/* Fires the key's timers up to the time of the running record, as overdue or as past ones. */
static leat_status fire_in_record(struct keyed *keyed, int64_t timestamp_ms, bool overdue)
{
    struct key_state *key = &keyed->key;
    leat_status returned = LEAT_OK;
    struct key_timer due;
    for (int count = 0; returned == LEAT_OK && !key_has_failed(key) &&
                        (overdue ? key_timers_first(key, &due) : find_past(keyed, &due)) &&
                        due.time_ms <= timestamp_ms;
         count++) {
        if (count == TIMERS_IN_RECORD_LIMIT) {
            KEY_FAIL(key, STATUS_BAD_RECORD,
                     "more than %d timers of the key are due before the record's time %" PRId64
                     ", last timer %" PRIu32 " for %" PRId64 "; give times in milliseconds since "
                     "1970, and use leat_key_every for a periodic timer",
                     TIMERS_IN_RECORD_LIMIT, timestamp_ms, due.id, due.time_ms);
            break;
        }
        if (!overdue && due.time_ms == timestamp_ms) {
            fired_timers_note_own_time(keyed->fired, key->key, timestamp_ms);
        }
        key->instance->time_ms = overdue ? due.time_ms : timestamp_ms;
        returned = call_timer(keyed, &due, overdue ? due.time_ms - 1 : timestamp_ms);
    }
    key->instance->time_ms = timestamp_ms;
    return returned;
}

/* Loads the key of one of the task's timers, and finds that timer there. The key lacks it if
   another kind of operator has left the timer behind. */
static bool load_timer(struct keyed *keyed, const leat_timer *timer, struct key_timer *due)
{
    keyed->in_record = false;
    return key_state_load(&keyed->key, timer->key) &&
           key_timers_find(&keyed->key, timer->id, due) && key_timer_kind(due) == timer->kind &&
           due->time_ms == timer->time_ms;
}

/* Adds the timer to the text of its failure, since no offset tells which one it was. */
static void name_failed_timer(struct keyed *keyed, const leat_timer *timer, leat_status returned)
{
    struct instance *instance = keyed->key.instance;
    struct work *work = instance->task->work;
    if (work->failed ? work->failed_node != instance->node : returned == LEAT_OK) {
        return;
    }
    char *text = work->failed ? work->failure.text : instance->fail_text;
    size_t size = work->failed ? sizeof work->failure.text : sizeof instance->fail_text;
    size_t used = strlen(text);
    (void)snprintf(text + used, size - used,
                   "%s(in timer %" PRIu32 " of key \"%s\" for %" PRId64 ")", used > 0 ? " " : "",
                   timer->id, leat_utf8_excerpt(timer->key.data, timer->key.size).text,
                   timer->time_ms);
}

static leat_status keyed_timer(void *self, leat_context *context, const leat_timer *timer)
{
    struct keyed *keyed = self;
    struct key_timer due;
    leat_status returned = LEAT_OK;
    bool found = timer->key.data != NULL && load_timer(keyed, timer, &due);
    if (found && (keyed->plugin->timer == NULL || is_past_end(keyed, &due))) {
        key_timers_cancel(&keyed->key, due.id);
    } else if (found) {
        if (due.by_clock) {
            context->instance->time_ms = larger(leat_stream_time(context), -1);
        }
        returned =
            call_timer(keyed, &due, due.by_clock ? context->instance->time_ms : due.time_ms - 1);
        name_failed_timer(keyed, timer, returned);
        end_periodic(keyed, due.id);
    } else if (timer->key.data != NULL && timer->kind == LEAT_WALL_TIME && timer->time_ms == 0) {
        items_remove_garbage(&keyed->key);
    } else if (!key_has_failed(&keyed->key)) {
        leat_warn_once(context, "foreign_timer",
                       "timers that another operator has set under this node's name are dropped");
    }
    return timer->key.data == NULL ? LEAT_OK : finish_key(keyed, returned);
}

bool keyed_is_upgrading(const struct instance *instance)
{
    return instance->keyed != NULL && instance->keyed->upgrading;
}

void keyed_skip_timer(struct instance *instance, const leat_timer *timer)
{
    struct key_timer due;
    if (instance->keyed == NULL || timer->key.data == NULL) {
        return;
    }
    task_enter(instance, timer->time_ms);
    if (load_timer(instance->keyed, timer, &due)) {
        pass_timer(instance->keyed, due);
        end_periodic(instance->keyed, due.id);
    }
    (void)task_leave(instance, finish_key(instance->keyed, LEAT_OK));
}

/* ---- Records ---- */

/* Upgrades the key of a record, and applies the timers and the expiry that `upgrade` has set in
   the past. */
__attribute__((cold, noinline)) static leat_status upgrade_before_record(struct keyed *keyed,
                                                                         int64_t timestamp_ms)
{
    leat_status returned =
        upgrade_key(keyed) ? fire_in_record(keyed, timestamp_ms, false) : LEAT_OK;
    keyed->now_ms = keyed->emit_ms = timestamp_ms;
    expire_until(keyed, timestamp_ms);
    return returned;
}

static inline leat_status call_process(struct keyed *keyed, const leat_record *record)
{
    keyed->now_ms = keyed->emit_ms = record->timestamp_ms;
    keyed->past_ids.size = keyed->own_ids.size = 0;
    expire_until(keyed, record->timestamp_ms);
    if (key_needs_upgrade(&keyed->key)) {
        leat_status returned = upgrade_before_record(keyed, record->timestamp_ms);
        if (returned != LEAT_OK || key_has_failed(&keyed->key)) {
            return returned;
        }
    }
    return keyed->plugin->process(&keyed->key.instance->context, keyed->key.state, record);
}

/* Returns whether the task has yet to fire the node's timers up to this time. */
static bool is_ahead_of_timers(const struct instance *instance, int64_t time_ms)
{
    return time_ms >
           instance_time(instance, node_times_fired(instance->task->times, instance->node));
}

static leat_status process_between_timers(struct keyed *keyed, const leat_record *record)
{
    struct key_state *key = &keyed->key;
    int64_t timestamp_ms = record->timestamp_ms;
    leat_status returned = LEAT_OK;
    keyed->record_ms = timestamp_ms;
    if (timestamp_ms >= 0 && !moves_no_time(keyed)) {
        if (key->instance->time_use.releases) { /* Otherwise the timers only remove state. */
            fired_timers_check(keyed->fired, record);
        }
        if (is_ahead_of_timers(key->instance, timestamp_ms)) {
            returned = fire_in_record(keyed, timestamp_ms, true);
        }
    }
    if (returned != LEAT_OK || key_has_failed(key)) {
        return returned;
    }
    returned = call_process(keyed, record);
    return returned == LEAT_OK && keyed->past_ids.size > 0
               ? fire_in_record(keyed, timestamp_ms, false)
               : returned;
}

__attribute__((cold, noinline)) static leat_status refuse_key(leat_context *context, leat_bytes key)
{
    if (key.data == NULL && leat_input_has_by(context)) {
        return leat_fail(context, LEAT_ERR_RECORD,
                         "the key is null, and the record has passed the repartition already, so "
                         "%s cannot leave it out",
                         wording_key("where"));
    }
    return key.data == NULL
               ? leat_fail(context, LEAT_ERR_RECORD,
                           "the key is null, but this operator keeps its state for each key; give "
                           "the node a %s with a field or an expression that is never null",
                           wording_key("by"))
               : leat_fail(context, LEAT_ERR_RECORD,
                           "the key has %zu bytes, and the limit is %d; give the node another %s",
                           key.size, TASK_KEY_LIMIT, wording_key("by"));
}

static leat_status keyed_process(void *self, leat_context *context, const leat_record *record)
{
    struct keyed *keyed = self;
    struct instance *instance = context->instance;
    if (record->input == instance->plugin->broadcast_input) {
        return broadcast_put(&keyed->key, record);
    }
    if (record->key.data == NULL || record->key.size > TASK_KEY_LIMIT) {
        return refuse_key(context, record->key);
    }
    if (instance->keys.reported != NULL) {
        key_sample_add(instance->keys.reported, record->key, LEAT_KEY_STATE, record->input,
                       record->timestamp_ms);
    }
    keyed->in_record = true;
    if (keyed->expired != NULL && record->timestamp_ms >= 0 && !moves_no_time(keyed)) {
        fired_timers_check(keyed->expired, record);
    }
    leat_status returned = !key_state_load(&keyed->key, record->key) ? LEAT_OK
                           : keyed->fired == NULL                    ? call_process(keyed, record)
                                                  : process_between_timers(keyed, record);
    expire_until(keyed, record->timestamp_ms);
    return finish_key(keyed, returned);
}

/* ---- More partitions ---- */

/* A timer without a key is one that another kind of operator has left, and has no effect. Each
   task gets a copy of it, and of all that belongs to the broadcast table. */
static leat_status keyed_find_key(void *self, leat_context *context, leat_stored *stored)
{
    (void)self;
    const struct plugin *plugin = context->instance->plugin;
    if (plugin->keyed.broadcast != NULL) {
        stored->input = plugin->broadcast_input == 0 ? 1 : 0;
    }
    if (stored->timer != NULL) {
        bool of_table =
            stored->timer->kind == TIMER_EXPIRY && stored->timer->id == EXPIRY_OF_VERSIONS;
        return stored->key.data == NULL || of_table ? LEAT_NOT_FOUND : LEAT_OK;
    }
    bool is_head = strcmp(stored->store, plugin->stores[HEAD_STORE].name) == 0;
    if (!is_head && strcmp(stored->store, plugin->stores[ITEM_STORE].name) != 0) {
        return LEAT_NOT_FOUND;
    }
    stored->record_key =
        is_head ? key_state_record_key(stored->key) : items_record_key(stored->key);
    return stored->record_key.data != NULL
               ? LEAT_OK
               : leat_fail(context, LEAT_ERR_FATAL, "a key in %s is damaged", stored->store);
}

/* ---- Opening and closing ---- */

/* Fails if the node has a store with data that an operator of leat/operator.h has left. The check
   at a job's start finds that too, but only if the offsets describe the state, as those of the
   first releases do not. */
static enum status refuse_other_stores(struct instance *instance, struct error *error)
{
    struct store *store = instance->task->store;
    AUTO_FREE char *prefix = memory_format("%s/", instance->graph_node->name);
    char **names = NULL;
    size_t count = 0;
    enum status status = store_table_list(store, &names, &count, error);
    for (size_t i = 0; i < count; i++) {
        struct store_table *table = NULL;
        uint64_t keys = 0;
        if (status == STATUS_OK && strncmp(names[i], prefix, strlen(prefix)) == 0 &&
            strcmp(names[i] + strlen(prefix), instance->plugin->stores[HEAD_STORE].name) != 0 &&
            strcmp(names[i] + strlen(prefix), instance->plugin->stores[ITEM_STORE].name) != 0 &&
            strcmp(names[i] + strlen(prefix), PLUGIN_BROADCAST_STORE) != 0) {
            status = store_table_open(store, names[i], &table, error);
            status = status == STATUS_OK ? store_count(table, &keys, error) : status;
        }
        if (keys > 0) {
            leat_reject(&instance->context,
                        "the store %s holds state of an operator of leat/operator.h, which a keyed "
                        "operator cannot read; give the node a new name, or reset the job",
                        names[i]);
        }
        free(names[i]);
    }
    free((void *)names);
    return status;
}

static void declare_all(leat_context *context, const struct plugin *plugin)
{
    leat_declare_flags(context, LEAT_NODE_NO_CACHE);
    if (plugin->keyed.timer != NULL) {
        leat_declare_time(context, LEAT_TIME_RELEASES, 0);
    }
    if (plugin->keyed.broadcast != NULL) {
        leat_declare_time(context, LEAT_TIME_EXPIRES, 0);
        leat_declare_time(context, LEAT_TIME_LOOKUP, plugin->broadcast_input);
    } else if (plugin->keyed.timer == NULL) {
        leat_declare_time(context, LEAT_TIME_UNUSED, 0);
    }
    for (uint32_t i = 0; i < plugin->input_count; i++) {
        leat_declare_input(context, i,
                           i == plugin->broadcast_input ? LEAT_PORT_TABLE | LEAT_PORT_ANY_KEY
                                                        : LEAT_PORT_NEEDS_ORDER,
                           -1);
    }
    if (plugin->keyed.clock) {
        leat_declare_note(context, "it sets timers by the wall clock, so its results depend on "
                                   "when the records arrive, and the job is not repeatable");
    }
    if (plugin->keyed.upgrade != NULL) {
        store_format_extension.declare_older(context);
    }
    leat_declare_keys(context, 0);
    leat_declare_reader(context, show_keys);
    leat_declare_split(context, keyed_find_key);
    declare_keyed(context);
}

static void keyed_close(void *self)
{
    struct keyed *keyed = self;
    keyed->key.instance->keyed = NULL;
    if (keyed->initialised && keyed->plugin->close != NULL) {
        keyed->plugin->close(keyed->self);
    }
    key_state_finish(&keyed->key);
    buffer_finish(&keyed->past_ids);
    buffer_finish(&keyed->own_ids);
    local_periods_free(keyed);
    free(keyed->fired);
    free(keyed->expired);
    free(keyed);
}

static leat_status keyed_init(leat_context *context, void **self)
{
    struct instance *instance = context->instance;
    struct task *task = instance->task;
    struct error error;
    declare_all(context, instance->plugin);
    if (task->store != NULL && refuse_other_stores(instance, &error) != STATUS_OK) {
        (void)task_store_failed(task, &error);
    }
    struct keyed *keyed = instance->keyed = memory_allocate(sizeof *keyed);
    key_state_init(&keyed->key, instance);
    keyed->plugin = &instance->plugin->keyed;
    keyed->fired = keyed->plugin->timer != NULL ? fired_timers_create(instance) : NULL;
    leat_status returned = LEAT_OK;
    if (key_state_open(&keyed->key) && keyed->plugin->init != NULL) {
        returned = keyed->plugin->init(context, &keyed->self);
    }
    keyed->initialised = returned == LEAT_OK && !task->work->failed;
    if (keyed->initialised) {
        *self = keyed;
    } else {
        keyed_close(keyed);
    }
    return returned;
}

bool keyed_has_items(const struct instance *instance)
{
    struct store_table *items = instance->task->tables[instance->stores[ITEM_STORE].table].table;
    struct error ignored; /* The next call on the store reports the same failure. */
    uint64_t count = 0;
    return store_count(items, &count, &ignored) != STATUS_OK || count > 0;
}

void keyed_set_callbacks(struct plugin *plugin)
{
    if (plugin_is_keyed(plugin)) {
        plugin->descriptor.init = keyed_init;
        plugin->descriptor.process = keyed_process;
        plugin->descriptor.timer = keyed_timer;
        plugin->descriptor.close = keyed_close;
    }
}
