/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each function checks its arguments, and that the call is allowed at this moment. Other files
 * do the work. A mistake that depends on the record fails that record, and one in the
 * plugin's code stops the run.
 *
 * The calls go on working after a record has failed, since it is undone anyway. So a loop of the
 * plugin that waits for a size ends as usual.
 */
#include "task/keyed/calls.h"

#include "base/wording.h"
#include "task/keyed/broadcast.h"
#include "task/keyed/expiry.h"
#include "task/keyed/items.h"
#include "task/keyed/local_periods.h"
#include "task/keyed/self.h"
#include "task/keyed/timers.h"
#include "task/time/late_rows.h"
#include "task/time/timer.h"
#include "task/warnings/guards.h"
#include "task/work.h"

#include <inttypes.h>
#include <string.h>

enum access { READS, WRITES };

__attribute__((cold, noinline)) static void refuse_call(struct instance *instance, const char *call)
{
    const char *why = !plugin_is_keyed(instance->plugin)
                          ? "is for an operator that LEAT_KEYED_OPERATOR defines"
                      : instance->phase == INSTANCE_READING
                          ? "is not allowed in `show`, which can change nothing"
                          : "needs a key, so it belongs in `process`, `timer` or `show`";
    (void)task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_OPERATOR, "%s %s", call,
                    why);
}

/* Returns the operator if it has a key and may make the call, and otherwise fails the task. */
static inline struct keyed *keyed_of(leat_context *context, enum access access, const char *call)
{
    struct instance *instance = context->instance;
    struct keyed *keyed = instance->keyed;
    if (keyed == NULL || keyed->key.key.data == NULL ||
        (access == WRITES && instance->phase != INSTANCE_CALLBACK && !keyed->upgrading)) {
        refuse_call(instance, call);
        return NULL;
    }
    return keyed;
}

/* Returns the key as keyed_of does, if the number of a map or list is valid too. */
static inline struct key_state *key_with(leat_context *context, enum access access, uint32_t number,
                                         const char *call)
{
    struct keyed *keyed = keyed_of(context, access, call);
    if (keyed != NULL && number >= COLLECTIONS_OF_KIND) {
        KEY_FAIL(&keyed->key, STATUS_FATAL,
                 "%s got the number %" PRId32 "; maps and lists have the numbers 0 to %d", call,
                 (int32_t)number, COLLECTIONS_OF_KIND - 1);
        return NULL;
    }
    return keyed == NULL ? NULL : &keyed->key;
}

/* ---- The key ---- */

static void *host_self(leat_context *context)
{
    struct instance *instance = context->instance;
    if (instance->keyed == NULL) {
        refuse_call(instance, "leat_self");
        return instance->self;
    }
    return instance->keyed->self;
}

static leat_bytes host_key(leat_context *context)
{
    const struct keyed *keyed = keyed_of(context, READS, "leat_key");
    return keyed == NULL ? (leat_bytes){"", 0}
                         : loans_lend(context->instance, keyed->key.key.data, keyed->key.key.size);
}

/* leat_forward reads a timestamp of 0 as the time of the callback, so that is set to the result's
   own. A failure downstream has failed the work item already. */
static void host_emit(leat_context *context, uint32_t output, leat_bytes value)
{
    struct keyed *keyed = keyed_of(context, READS, "leat_emit");
    if (keyed == NULL) {
        return;
    }
    if (keyed->upgrading) {
        KEY_FAIL(&keyed->key, STATUS_FATAL,
                 "leat_emit is not allowed in `upgrade`, which emits nothing");
        return;
    }
    struct instance *instance = context->instance;
    const leat_record result = {.key = keyed->key.key,
                                .value = {value.data, value.data == NULL ? 0 : value.size},
                                .timestamp_ms = keyed->emit_ms};
    int64_t time_ms = instance->time_ms;
    instance->time_ms = result.timestamp_ms == 0 ? 0 : time_ms;
    leat_status status = leat_forward(context, output, &result);
    instance->time_ms = time_ms;
    keyed->shown = keyed->shown == LEAT_OK ? status : keyed->shown;
}

static void host_key_clear(leat_context *context)
{
    struct keyed *keyed = keyed_of(context, WRITES, "leat_key_clear");
    if (keyed != NULL) {
        expiry_clear_key(&keyed->key);
    }
}

/* Returns whether `process` has a record that is behind the node's event time, such as a straggler
   or a replayed dead letter. The times that it derives from its timestamp are out of date. */
static bool is_behind(struct keyed *keyed)
{
    return keyed->in_record && keyed->timer == NULL && !keyed->upgrading && keyed->now_ms >= 0 &&
           keyed->now_ms < leat_stream_time(&keyed->key.instance->context);
}

/* A time that is not after the record's own means "now", and always applies. */
static bool may_bring_forward(struct keyed *keyed, int64_t time_ms)
{
    return time_ms <= keyed->now_ms || !is_behind(keyed);
}

static void host_key_expire(leat_context *context, int64_t time_ms)
{
    struct keyed *keyed = keyed_of(context, WRITES, "leat_key_expire");
    if (keyed != NULL) {
        timer_warn_if_early(context->instance, TIMER_EXPIRY, time_ms);
        int64_t old_ms = expiry_of_key(&keyed->key);
        if (time_ms >= old_ms || old_ms == INT64_MAX || may_bring_forward(keyed, time_ms)) {
            expiry_set_key(&keyed->key, time_ms);
        }
    }
}

/* ---- Timers ---- */

/* Returns the operator as keyed_of does, if it can set a timer too. */
static struct keyed *keyed_with_time(leat_context *context, const char *call)
{
    struct keyed *keyed = keyed_of(context, WRITES, call);
    if (keyed != NULL && keyed->plugin->timer == NULL) {
        KEY_FAIL(&keyed->key, STATUS_FATAL,
                 "%s needs a timer callback; add .timer to LEAT_KEYED_OPERATOR", call);
        return NULL;
    }
    if (keyed != NULL && keyed->in_record && keyed->timer == NULL && keyed->now_ms < 0) {
        KEY_FAIL(&keyed->key, STATUS_BAD_RECORD,
                 "the record has no timestamp, and %s needs one; %s", call,
                 wording_either("set \"timestamp\" of the source",
                                "declare WATERMARK FOR in the source"));
        return NULL;
    }
    return keyed;
}

static void set_timer(struct keyed *keyed, uint32_t id, int64_t time_ms, int64_t interval_ms)
{
    /* The task takes INT64_MAX for the time of no timer. */
    const struct key_timer timer = {
        id, smaller(time_ms, INT64_MAX - 1), interval_ms, keyed->in_record,
        .by_load = interval_ms != 0 && keyed->key.instance->task->loading};
    if (keyed->in_record && time_ms <= keyed->record_ms) {
        buffer_append(&keyed->past_ids, &id, sizeof id);
    }
    if (is_behind(keyed)) {
        buffer_append(&keyed->own_ids, &id, sizeof id);
    }
    key_timers_set(&keyed->key, &timer);
}

static bool is_own_timer(const struct keyed *keyed, uint32_t id)
{
    const uint32_t *ids = (const void *)keyed->own_ids.data;
    bool is_own = false;
    for (size_t i = 0; i < keyed->own_ids.size / sizeof *ids; i++) {
        is_own |= ids[i] == id;
    }
    return is_own;
}

/* A timeout that a newer record has set must not fire because of an older one. */
static bool would_move_into_past(struct keyed *keyed, uint32_t id, int64_t time_ms)
{
    struct key_timer old;
    return time_ms <= leat_stream_time(&keyed->key.instance->context) && is_behind(keyed) &&
           key_timers_find(&keyed->key, id, &old) && !is_own_timer(keyed, id);
}

/* `upgrade` cannot know that a timer has brought it, so it may name an earlier time. */
static void host_key_timer(leat_context *context, uint32_t id, int64_t time_ms)
{
    struct keyed *keyed = keyed_with_time(context, "leat_key_timer");
    bool is_too_early = keyed != NULL && keyed->timer != NULL &&
                        keyed->timer->kind == LEAT_STREAM_TIME && time_ms <= keyed->timer->time_ms;
    if (is_too_early && keyed->upgrading) {
        set_timer(keyed, id, keyed->timer->time_ms, 0);
    } else if (is_too_early) {
        KEY_FAIL(&keyed->key, STATUS_BAD_RECORD,
                 "timer %" PRIu32 " for %" PRId64 " has set timer %" PRIu32 " for %" PRId64
                 "; a timer can only set one for a later time than its own",
                 keyed->timer->id, keyed->timer->time_ms, id, time_ms);
    } else if (keyed != NULL && !would_move_into_past(keyed, id, time_ms)) {
        timer_warn_if_early(context->instance, LEAT_STREAM_TIME, time_ms);
        set_timer(keyed, id, time_ms, 0);
    }
}

/* Returns a time in the first period of a periodic timer. In a timer that `process` has set in the
   past, that is the period of the record. */
static int64_t first_period_time(const struct keyed *keyed)
{
    return larger(keyed->now_ms, keyed->emit_ms);
}

/* Returns whether the key has this periodic timer already. The initial load may be dated after the
   other records, whose periods would be left out. So its timer yields to an earlier call. */
static bool has_periodic(struct keyed *keyed, uint32_t id, int64_t interval_ms)
{
    struct key_timer old;
    return key_timers_find(&keyed->key, id, &old) && old.interval_ms == interval_ms &&
           !(old.by_load && first_period_time(keyed) < old.time_ms);
}

static void host_key_every(leat_context *context, uint32_t id, int64_t interval_ms)
{
    struct keyed *keyed = keyed_with_time(context, "leat_key_every");
    if (keyed != NULL && interval_ms <= 0) {
        KEY_FAIL(&keyed->key, STATUS_BAD_RECORD,
                 "leat_key_every needs an interval above 0 ms; found %" PRId64, interval_ms);
    } else if (keyed != NULL && !has_periodic(keyed, id, interval_ms)) {
        int64_t now_ms = first_period_time(keyed);
        int64_t start_ms = now_ms - now_ms % interval_ms;
        set_timer(keyed, id, start_ms + smaller(interval_ms, INT64_MAX - start_ms), interval_ms);
    }
}

static void host_key_every_local(leat_context *context, uint32_t id, const char *size,
                                 const char *zone)
{
    struct keyed *keyed = keyed_with_time(context, "leat_key_every_local");
    struct key_timer timer = {id, .interval_ms =
                                      keyed == NULL ? 0 : local_period_open(keyed, size, zone)};
    if (timer.interval_ms != 0 && !has_periodic(keyed, id, timer.interval_ms)) {
        local_period_store(keyed, &timer);
        int64_t end_ms = local_period_around(keyed, &timer, first_period_time(keyed)).end_ms;
        set_timer(keyed, id, end_ms, timer.interval_ms);
    }
}

static void warn_of_time_as_delay(leat_context *context, int64_t delay_ms)
{
    static const int64_t thirty_years_ms = 946684800000;
    if (delay_ms > thirty_years_ms && delay_ms < 4 * thirty_years_ms) {
        leat_warn_once(context, "clock_delay",
                       "leat_key_clock_timer got a delay of %" PRId64
                       " ms, which is more than 30 years; give it a duration, and not a time",
                       delay_ms);
    }
}

/* The time is at least 1 ms ahead. So a timer that sets itself again lets the clock move, and none
   has the time 0, which removes garbage. */
static void host_key_clock_timer(leat_context *context, uint32_t id, int64_t delay_ms)
{
    struct keyed *keyed = keyed_of(context, WRITES, "leat_key_clock_timer");
    int64_t wall_ms = context->instance->task->wall_ms;
    if (keyed != NULL && !keyed->plugin->clock) {
        KEY_FAIL(&keyed->key, STATUS_FATAL,
                 "leat_key_clock_timer needs .clock = true in LEAT_KEYED_OPERATOR, and a timer "
                 "callback");
    } else if (keyed != NULL) {
        int64_t time_ms = wall_ms + smaller(delay_ms, INT64_MAX - 1 - wall_ms);
        timer_warn_if_early(context->instance, LEAT_WALL_TIME, time_ms);
        warn_of_time_as_delay(context, delay_ms);
        key_timers_set(&keyed->key, &(struct key_timer){.id = id,
                                                        .time_ms = larger(time_ms, wall_ms + 1),
                                                        .by_clock = true});
    }
}

static void host_key_cancel(leat_context *context, uint32_t id)
{
    struct keyed *keyed = keyed_of(context, WRITES, "leat_key_cancel");
    if (keyed != NULL) {
        key_timers_cancel(&keyed->key, id);
    }
}

/* ---- Maps ---- */

static bool can_be_stored(const struct key_state *key, leat_bytes name)
{
    return name.data != NULL && name.size <= TASK_KEY_LIMIT - key->key.size;
}

/* Returns the bytes to store. If they cannot be stored, it fails the record and returns none. */
static struct bytes checked_value(struct key_state *key, const void *from, size_t size,
                                  const char *call)
{
    if (size > STORE_VALUE_LIMIT) {
        KEY_FAIL(key, STATUS_BAD_RECORD, "%s got a value of %zu bytes, and the limit is %d", call,
                 size, STORE_VALUE_LIMIT);
    } else if (from == NULL && size > 0) {
        KEY_FAIL(key, STATUS_FATAL, "%s got NULL for a value of %zu bytes", call, size);
    } else if (size > 0) {
        if (key->instance->loans.are_exact) {
            instance_warn_of_stored_pointer(key->instance, from, size);
        }
        return (struct bytes){from, size};
    }
    return (struct bytes){"", 0};
}

/* Stores the value, and leaves the entry's expiry as it is. Returns NULL if nothing was stored. */
static struct key_state *put_entry(leat_context *context, uint32_t map, leat_entry entry,
                                   const char *call)
{
    struct key_state *key = key_with(context, WRITES, map, call);
    if (key != NULL && entry.name.data == NULL) {
        KEY_FAIL(key, STATUS_BAD_RECORD,
                 "%s got a null name for map %" PRIu32 ", as an absent field gives", call, map);
    } else if (key != NULL && !can_be_stored(key, entry.name)) {
        KEY_FAIL(key, STATUS_BAD_RECORD,
                 "%s got a name of %zu bytes for a key of %zu; together they may have %d", call,
                 entry.name.size, key->key.size, TASK_KEY_LIMIT);
    } else if (key != NULL) {
        items_put(key, FIRST_MAP + map, entry.name,
                  checked_value(key, entry.value.data, entry.value.size, call));
        return key;
    }
    return NULL;
}

/* In `upgrade`, the entry keeps its expiry, since the plugin cannot read it to set it again. */
static void host_map_put(leat_context *context, uint32_t map, leat_bytes name, const void *from,
                         size_t size)
{
    const leat_entry entry = {name, {from, size}};
    struct key_state *key = put_entry(context, map, entry, "leat_map_put");
    if (key != NULL && !context->instance->keyed->upgrading) {
        expiry_set_entry(key, map, name, INT64_MAX, false);
    }
}

static void host_map_put_until(leat_context *context, uint32_t map, leat_bytes name,
                               const void *from, size_t size, int64_t time_ms)
{
    timer_warn_if_early(context->instance, TIMER_EXPIRY, time_ms);
    const leat_entry entry = {name, {from, size}};
    struct key_state *key = put_entry(context, map, entry, "leat_map_put_until");
    if (key != NULL) {
        expiry_set_entry(key, map, name, time_ms,
                         may_bring_forward(context->instance->keyed, time_ms));
    }
}

static void host_map_remove(leat_context *context, uint32_t map, leat_bytes name)
{
    struct key_state *key = key_with(context, WRITES, map, "leat_map_remove");
    if (key != NULL && can_be_stored(key, name)) {
        items_put(key, FIRST_MAP + map, name, (struct bytes){0});
        expiry_set_entry(key, map, name, INT64_MAX, false);
    }
}

static struct bytes find_value(struct key_state *key, uint32_t map, leat_bytes name)
{
    return key != NULL && can_be_stored(key, name) ? items_find(key, FIRST_MAP + map, name)
                                                   : (struct bytes){0};
}

static leat_bytes lend_value(leat_context *context, struct bytes value)
{
    return value.data == NULL ? (leat_bytes){0}
                              : loans_lend(context->instance, value.data, value.size);
}

static bool host_map_get(leat_context *context, uint32_t map, leat_bytes name, void *to,
                         size_t size)
{
    struct key_state *key = key_with(context, READS, map, "leat_map_get");
    struct bytes value = find_value(key, map, name);
    if (value.data != NULL && value.size != size) {
        KEY_FAIL(key, STATUS_FATAL,
                 "leat_map_get expects %zu bytes, but map %" PRIu32 " holds %zu under this name; "
                 "stored values do not grow, so read them with leat_map_find",
                 size, map, value.size);
        value.data = NULL;
    }
    if (size > 0) {
        (void)(value.data != NULL ? memcpy(to, value.data, size) : memset(to, 0, size));
    }
    return value.data != NULL;
}

static leat_bytes host_map_find(leat_context *context, uint32_t map, leat_bytes name)
{
    return lend_value(context,
                      find_value(key_with(context, READS, map, "leat_map_find"), map, name));
}

static bool host_map_next(leat_context *context, uint32_t map, leat_entry *entry)
{
    struct key_state *key = key_with(context, READS, map, "leat_map_next");
    return key != NULL && items_step(key, FIRST_MAP + map, false, entry);
}

static bool host_map_previous(leat_context *context, uint32_t map, leat_entry *entry)
{
    struct key_state *key = key_with(context, READS, map, "leat_map_previous");
    return key != NULL && items_step(key, FIRST_MAP + map, true, entry);
}

/* Once the transaction must abort, no entry can be read or removed. So the map is empty then. */
static int64_t host_map_size(leat_context *context, uint32_t map)
{
    const struct key_state *key = key_with(context, READS, map, "leat_map_size");
    return key == NULL || key->instance->task->abort_reason != STATUS_OK
               ? 0
               : key->collections[FIRST_MAP + map].count;
}

/* ---- Lists ---- */

static void host_list_push(leat_context *context, uint32_t list, const void *from, size_t size)
{
    struct key_state *key = key_with(context, WRITES, list, "leat_list_push");
    if (key != NULL) {
        items_push(key, FIRST_LIST + list, checked_value(key, from, size, "leat_list_push"));
    }
}

static void host_list_drop(leat_context *context, uint32_t list, int64_t count)
{
    struct key_state *key = key_with(context, WRITES, list, "leat_list_drop");
    if (key != NULL) {
        items_drop(key, FIRST_LIST + list, count);
    }
}

static leat_bytes host_list_get(leat_context *context, uint32_t list, int64_t index)
{
    struct key_state *key = key_with(context, READS, list, "leat_list_get");
    return key == NULL ? (leat_bytes){0}
                       : lend_value(context, items_at(key, FIRST_LIST + list, index));
}

static int64_t host_list_size(leat_context *context, uint32_t list)
{
    const struct key_state *key = key_with(context, READS, list, "leat_list_size");
    return key == NULL ? 0 : key->collections[FIRST_LIST + list].count;
}

/* ---- The broadcast table ---- */

/* Returns the operator as keyed_of does, if it has the table. A change may come too late for a
   timer that reads it, as for a record. */
static struct keyed *keyed_with_table(leat_context *context, const char *call)
{
    struct keyed *keyed = keyed_of(context, READS, call);
    if (keyed != NULL && keyed->plugin->broadcast == NULL) {
        KEY_FAIL(&keyed->key, STATUS_FATAL,
                 "%s needs a table; name one of the inputs in .broadcast of LEAT_KEYED_OPERATOR",
                 call);
        return NULL;
    }
    if (keyed != NULL && keyed->timer != NULL && context->instance->graph_node->keeps_versions) {
        late_rows_note_record(context->instance, &(leat_record){.timestamp_ms = keyed->emit_ms});
    }
    return keyed;
}

static leat_bytes host_broadcast_find(leat_context *context, leat_bytes name)
{
    struct keyed *keyed = keyed_with_table(context, "leat_broadcast_find");
    return keyed == NULL ? (leat_bytes){0} : broadcast_find(&keyed->key, name, keyed->emit_ms);
}

static bool host_broadcast_next(leat_context *context, leat_entry *entry)
{
    struct keyed *keyed = keyed_with_table(context, "leat_broadcast_next");
    return keyed != NULL && broadcast_next(&keyed->key, entry, keyed->emit_ms);
}

const leat_keyed_host keyed_host = {
    .self = host_self,
    .key = host_key,
    .emit = host_emit,
    .key_timer = host_key_timer,
    .key_every = host_key_every,
    .key_cancel = host_key_cancel,
    .key_clear = host_key_clear,
    .map_put = host_map_put,
    .map_remove = host_map_remove,
    .map_get = host_map_get,
    .map_find = host_map_find,
    .map_next = host_map_next,
    .map_previous = host_map_previous,
    .map_size = host_map_size,
    .list_push = host_list_push,
    .list_drop = host_list_drop,
    .list_get = host_list_get,
    .list_size = host_list_size,
    .key_expire = host_key_expire,
    .map_put_until = host_map_put_until,
    .broadcast_find = host_broadcast_find,
    .broadcast_next = host_broadcast_next,
    .key_clock_timer = host_key_clock_timer,
    .key_every_local = host_key_every_local,
};
