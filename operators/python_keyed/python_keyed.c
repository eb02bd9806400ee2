/* SPDX-License-Identifier: Apache-2.0 */
/*
 * python_keyed: calls a Python function for each record, with a state and a timer for its key. See
 * README.md.
 *
 * A key's timer is a time in its entry. An alarm is the host's timer that stands for it. Most
 * timers move later with each record, so the alarm stays, and is set again when it comes too early.
 *
 * Invariants
 *  - A key has an alarm exactly if it has a timer, and the alarm is not after the timer.
 *  - An alarm is two timers of the host at one time. The first cancels the second, which therefore
 *    fires only if the first has failed and on_error has skipped it. It then clears the key's
 *    timer, which would otherwise be called before each further record of the key, and fail it.
 */
#include "base/try.h"
#include "python/call.h"

#include "base/scratch.h"
#include "base/stored.h"
#include "record/extensions/parts.h"
#include "record/extensions/timer_roles.h"

/* No result waits for the second, so the end of a run does not count it. */
enum { ALARM_CALLS, ALARM_CLEARS = 0x7fff7e00 };
enum { LONGEST_KEY = 64 << 10, TIMES_SIZE = 16 };

struct keyed {
    struct caller caller;
    leat_store *store;
};

/* One key during a callback. */
struct kept {
    leat_bytes key;
    struct entry entry, stored;
    int64_t alarm_ms, stored_alarm_ms;
};

/* ---- The store ---- */

/* A value is the state's JSON. With a timer, its time and that of the alarm stand before it. Times
   are at most 2^60, so their first byte is below all that JSON begins with. */
static void decode(leat_bytes value, struct kept *kept)
{
    kept->entry.timer_ms = kept->alarm_ms = NO_TIMER;
    if (value.size >= TIMES_SIZE && *(const unsigned char *)value.data < ' ') {
        (void)stored_take_time(&value, &kept->entry.timer_ms);
        (void)stored_take_time(&value, &kept->alarm_ms);
    }
    kept->entry.state = value.size == 0 ? (leat_bytes){0} : value;
    kept->stored = kept->entry;
    kept->stored_alarm_ms = kept->alarm_ms;
}

static leat_bytes encode(leat_context *ctx, const struct kept *kept)
{
    const leat_bytes state = kept->entry.state;
    if (kept->entry.timer_ms == NO_TIMER) {
        return state;
    }
    struct stored_key value = {leat_scratch(ctx, TIMES_SIZE + state.size), 0};
    stored_key_add_time(&value, kept->entry.timer_ms);
    stored_key_add_time(&value, kept->alarm_ms);
    if (state.size > 0) {
        memcpy(value.data + TIMES_SIZE, state.data, state.size);
    }
    return (leat_bytes){value.data, TIMES_SIZE + state.size};
}

static leat_status load(const struct keyed *keyed, leat_context *ctx, leat_bytes key,
                        struct kept *kept)
{
    leat_bytes value = {0};
    leat_status status = leat_get(keyed->store, stored_key_of(key), &value);
    kept->key = key;
    decode(status == LEAT_OK ? scratch_copy(ctx, value.data, value.size) : (leat_bytes){0}, kept);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status move_alarm(leat_context *ctx, struct kept *kept, int64_t to_ms)
{
    static const uint32_t ids[] = {ALARM_CALLS, ALARM_CLEARS};
    leat_status status = LEAT_OK;
    for (size_t i = 0; i < sizeof ids / sizeof *ids && status == LEAT_OK; i++) {
        if (kept->alarm_ms != NO_TIMER) {
            status = leat_timer_cancel(ctx, LEAT_STREAM_TIME, ids[i], kept->alarm_ms, kept->key);
        }
        if (status == LEAT_OK && to_ms != NO_TIMER) {
            status = leat_timer_set(ctx, LEAT_STREAM_TIME, ids[i], to_ms, kept->key);
        }
    }
    kept->alarm_ms = to_ms;
    return status;
}

static bool is_unchanged(const struct kept *kept)
{
    const leat_bytes state = kept->entry.state;
    return kept->entry.timer_ms == kept->stored.timer_ms &&
           kept->alarm_ms == kept->stored_alarm_ms && state.size == kept->stored.state.size &&
           (state.size == 0 || memcmp(state.data, kept->stored.state.data, state.size) == 0);
}

static leat_status save(const struct keyed *keyed, leat_context *ctx, struct kept *kept)
{
    int64_t timer_ms = kept->entry.timer_ms;
    leat_status status = LEAT_OK;
    if (timer_ms < kept->alarm_ms || (kept->alarm_ms == NO_TIMER && timer_ms != NO_TIMER)) {
        status = move_alarm(ctx, kept, timer_ms); /* NO_TIMER is below every time. */
    }
    return status != LEAT_OK || is_unchanged(kept)
               ? status
               : leat_put(keyed->store, stored_key_of(kept->key), encode(ctx, kept));
}

/* ---- Callbacks ---- */

static leat_status fire(const struct keyed *keyed, leat_context *ctx, struct kept *kept)
{
    const leat_record origin = {.key = kept->key, .timestamp_ms = kept->entry.timer_ms};
    struct call call = {.ctx = ctx, .origin = &origin, .entry = &kept->entry};
    kept->entry.timer_ms = NO_TIMER;
    if (keyed->caller.script->timer == NULL) {
        return LEAT_OK; /* The task has started only with --accept-loss. */
    }
    return call_timer(&keyed->caller, &call);
}

/* The watermark can lag behind the record, so the alarm may not have come yet. A timer that sets
   itself for no later time is left to its alarm, or this loop would not end. */
static leat_status fire_overdue(const struct keyed *keyed, leat_context *ctx, struct kept *kept)
{
    int64_t fired_ms = NO_TIMER;
    while (kept->entry.timer_ms > fired_ms && kept->entry.timer_ms <= leat_stream_time(ctx)) {
        fired_ms = kept->entry.timer_ms;
        TRY(fire(keyed, ctx, kept));
    }
    return LEAT_OK;
}

static leat_status keyed_process(void *self, leat_context *ctx, const leat_record *record)
{
    const struct keyed *keyed = self;
    struct call call = {.ctx = ctx, .origin = record};
    if (record->key.data == NULL || record->key.size > LONGEST_KEY) {
        call.stateless = record->key.size > 0
                             ? "needs a key of at most 64 KiB; give the node another \"by\""
                             : "needs a key, but the record's is null; give the node a \"by\"";
        return call_process(&keyed->caller, &call);
    }
    struct kept kept;
    call.entry = &kept.entry;
    leat_report_key(ctx, record->key, LEAT_KEY_STATE);
    TRY(load(keyed, ctx, record->key, &kept));
    TRY(fire_overdue(keyed, ctx, &kept));
    TRY(call_process(&keyed->caller, &call));
    return save(keyed, ctx, &kept);
}

static leat_status keyed_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    const struct keyed *keyed = self;
    struct kept kept;
    TRY(load(keyed, ctx, timer->key, &kept));
    if (kept.alarm_ms != timer->time_ms) {
        return LEAT_OK;
    }
    TRY(move_alarm(ctx, &kept, NO_TIMER));
    if (kept.entry.timer_ms == timer->time_ms) {
        if (timer->id == ALARM_CALLS) {
            TRY(fire(keyed, ctx, &kept));
        } else {
            kept.entry.timer_ms = NO_TIMER;
        }
    }
    return save(keyed, ctx, &kept);
}

static leat_status keyed_read(void *self, leat_context *ctx, leat_bytes from, leat_bytes to)
{
    const struct keyed *keyed = self;
    leat_cursor *cursor = NULL;
    leat_record row = {.timestamp_ms = -1};
    leat_status status = leat_scan(keyed->store, from, to, 0, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &row.key, &row.value)) == LEAT_OK) {
        struct kept kept;
        decode(row.value, &kept);
        row.key = stored_record_key(row.key);
        row.value = kept.entry.state;
        status = row.value.data == NULL ? LEAT_OK : leat_forward(ctx, 0, &row);
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status keyed_init(leat_context *ctx, void **self)
{
    struct keyed *keyed = calloc(1, sizeof *keyed);
    if (keyed == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_status status = call_init(&keyed->caller, ctx);
    status = status == LEAT_OK ? leat_store_open(ctx, "state", &keyed->store) : status;
    if (status != LEAT_OK) {
        free(keyed);
        return status;
    }
    leat_declare_timer_roles(ctx, (struct leat_timer_roles){.first_expiry_id = ALARM_CLEARS});
    leat_declare_user_timers(ctx);
    leat_declare_time(
        ctx, keyed->caller.script->timer != NULL ? LEAT_TIME_RELEASES : LEAT_TIME_UNUSED, 0);
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, -1);
    leat_declare_keys(ctx, 0);
    leat_declare_parts(ctx, LEAT_PARTS_NEEDS_KEY, 0);
    leat_declare_reader(ctx, keyed_read);
    leat_declare_split(ctx, stored_find_plain_key);
    leat_declare_state(ctx, 1, NULL, 0); /* Only the user knows what a state means. */
    *self = keyed;
    return LEAT_OK;
}

static const leat_store_spec stores[] = {
    {"state", "the key -> the times of its timer, if it has one, and its state as JSON", 0},
    {0},
};

LEAT_OPERATOR(.name = "python_keyed", .version = "0.1.0",
              .summary =
                  "calls a Python function for each record, with a state and a timer for its key",
              .params = script_params, .outputs = script_outputs, .stores = stores,
              .init = keyed_init, .process = keyed_process, .timer = keyed_timer, .close = free);
