/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A user's plugin for the random jobs. Its parameters decide what it declares and what it does.
 *
 * For each key it counts the records and folds one of their fields into a checksum. A timer of the
 * key, a tick of a schedule or the record itself reports both. It never compares times, so its
 * results show the order in which the host calls it. Built with WITH_TABLE, it has a second input,
 * a lookup table whose row goes into the checksum too.
 */
#include "faults.h"
#include "leat/json.h"
#include "leat/operator.h"

#include <stdlib.h>
#include <string.h>

enum { MODULUS = 1009, TABLE_INPUT = 1 };
enum { KEY_TIMER, TICK };

struct timed {
    leat_store *states, *rows;
    const char *field, *next_record, *split;
    int64_t timeout_ms, reports;
    bool passes, tick_clears;
};

struct state {
    int64_t count, checksum, timer_ms, reports_left;
};

/* ---- Set-up ---- */

static bool param_is(leat_context *ctx, const char *name, const char *text)
{
    return strcmp(leat_param_string(ctx, name), text) == 0;
}

/* All values of `split` but "right" are faults, which planted.py must find. */
static leat_status find_key(void *self, leat_context *ctx, leat_stored *stored)
{
    const struct timed *timed = self;
    (void)ctx;
    if (strcmp(timed->split, "timer_time") == 0 && stored->timer != NULL) {
        stored->record_key = (leat_bytes){&stored->timer->time_ms, sizeof stored->timer->time_ms};
    } else if (strcmp(timed->split, "stored_value") == 0 && stored->timer == NULL) {
        stored->record_key = stored->value;
    }
    stored->input = stored->timer == NULL && strcmp(stored->store, "rows") == 0 ? TABLE_INPUT : 0;
    return strcmp(timed->split, "copies") == 0 ? LEAT_NOT_FOUND : LEAT_OK;
}

static void declare(leat_context *ctx)
{
    leat_declare_split(ctx, find_key);
    if (!param_is(ctx, "input", "absent")) {
        uint32_t flags = param_is(ctx, "input", "ordered") ? LEAT_PORT_NEEDS_ORDER : 0;
        leat_declare_input(ctx, 0, flags, leat_param_int(ctx, "grace_ms"));
    }
    if (!param_is(ctx, "time", "absent")) {
        leat_time_use use = param_is(ctx, "time", "expires") ? LEAT_TIME_EXPIRES : LEAT_TIME_UNUSED;
        leat_declare_time(ctx, param_is(ctx, "time", "releases") ? LEAT_TIME_RELEASES : use, 0);
    }
    uint32_t flags = (leat_param_bool(ctx, "keeps_key") ? LEAT_PORT_KEEPS_KEY : 0) |
                     (leat_param_bool(ctx, "at_close") ? LEAT_PORT_AT_CLOSE : 0);
    if (flags != 0) {
        leat_declare_output(ctx, 0, flags, 0);
    }
#ifdef WITH_TABLE
    leat_declare_input(ctx, TABLE_INPUT, LEAT_PORT_TABLE, INT64_MAX);
    leat_declare_time(ctx, LEAT_TIME_LOOKUP, TABLE_INPUT);
#endif
}

static leat_status timed_init(leat_context *ctx, void **self)
{
    declare(ctx);
    struct timed timed = {.field = leat_param_string(ctx, "field"),
                          .next_record = leat_param_string(ctx, "next_record"),
                          .split = leat_param_string(ctx, "split"),
                          .timeout_ms = leat_param_int(ctx, "timeout"),
                          .reports = leat_param_int(ctx, "reports"),
                          .passes = leat_param_bool(ctx, "passes"),
                          .tick_clears = leat_param_bool(ctx, "tick_clears")};
    leat_status status = leat_store_open(ctx, "states", &timed.states);
    status = status == LEAT_OK ? leat_store_open(ctx, "rows", &timed.rows) : status;
    if (status == LEAT_OK && leat_param_int(ctx, "every") > 0) {
        status = leat_schedule(ctx, LEAT_STREAM_TIME, leat_param_int(ctx, "every"), TICK);
    }
    if (status != LEAT_OK) {
        return status;
    }
    *self = malloc(sizeof timed);
    if (*self == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    memcpy(*self, &timed, sizeof timed);
    return LEAT_OK;
}

/* ---- Records and timers ---- */

/* Gives the field modulo MODULUS, or 0 if the field is not a number. */
static int64_t number_of(leat_context *ctx, leat_bytes value, const char *name)
{
    leat_json_field field = {.name = name};
    if (leat_json_read(ctx, value, &field, 1) != LEAT_OK) {
        leat_reject(ctx, "the value is not an object");
    }
    int64_t number = 0;
    if (field.kind == LEAT_JSON_NUMBER && !leat_json_integer(field.text, 0, &number, NULL)) {
        leat_reject(ctx, "the number is out of range");
    }
    return (number % MODULUS + MODULUS) % MODULUS;
}

/* The result repeats its timestamp as a field, since `topology test` shows none. */
static leat_status report(leat_context *ctx, leat_bytes key, const struct state *state,
                          const char *cause, int64_t time_ms)
{
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_put_text(json, "cause", (leat_bytes){cause, strlen(cause)});
    leat_json_put_integer(json, "seen", state->count, 0);
    leat_json_put_integer(json, "checksum", state->checksum, 0);
    leat_json_put_integer(json, "at", time_ms, 0);
    return leat_forward(ctx, 0, &(leat_record){.key = key, .value = leat_json_end(json)});
}

static leat_status timed_process(void *self, leat_context *ctx, const leat_record *record)
{
    const struct timed *timed = self;
    leat_bytes key = record->key, row;
    if (key.size == 0) {
        return LEAT_OK;
    }
    if (record->input == TABLE_INPUT) {
        return leat_put(timed->rows, key, record->value);
    }
    struct state state;
    leat_load(timed->states, key, &state, sizeof state);
    int64_t number = number_of(ctx, record->value, timed->field);
    number += leat_get(timed->rows, key, &row) == LEAT_OK ? number_of(ctx, row, "id") : 0;
    state.count++;
    state.checksum = (state.checksum * 31 + number) % MODULUS;
    if (state.timer_ms != 0 && strcmp(timed->next_record, "cancels") == 0) {
        leat_timer_move(ctx, LEAT_STREAM_TIME, KEY_TIMER, key, &state.timer_ms, 0);
    } else if (timed->timeout_ms > 0 &&
               (state.timer_ms == 0 || strcmp(timed->next_record, "moves") == 0)) {
        leat_timer_move(ctx, LEAT_STREAM_TIME, KEY_TIMER, key, &state.timer_ms,
                        record->timestamp_ms + timed->timeout_ms);
        state.reports_left = timed->reports;
    }
    leat_save(timed->states, key, &state, sizeof state);
    leat_status status =
        timed->passes ? report(ctx, key, &state, "record", record->timestamp_ms) : LEAT_OK;
    return finish_call(ctx, status, key, record->timestamp_ms);
}

static leat_status on_key_timer(const struct timed *timed, leat_context *ctx, const leat_timer *due)
{
    struct state state;
    leat_load(timed->states, due->key, &state, sizeof state);
    if (state.timer_ms != due->time_ms) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "a timer fires that is not set");
    }
    leat_status status =
        state.reports_left > 0 ? report(ctx, due->key, &state, "timer", due->time_ms) : LEAT_OK;
    if (status != LEAT_OK) {
        return status;
    }
    if (--state.reports_left <= 0) {
        return leat_remove(timed->states, due->key);
    }
    state.timer_ms += timed->timeout_ms;
    leat_save(timed->states, due->key, &state, sizeof state);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, KEY_TIMER, state.timer_ms, due->key);
}

static leat_status on_tick(const struct timed *timed, leat_context *ctx, int64_t time_ms)
{
    leat_cursor *cursor = NULL;
    leat_bytes key, value;
    leat_status status = leat_scan(timed->states, (leat_bytes){0}, (leat_bytes){0}, 0, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &key, &value)) == LEAT_OK) {
        struct state state;
        memcpy(&state, value.data, sizeof state);
        if (state.count == 0) {
            continue;
        }
        status = report(ctx, key, &state, "tick", time_ms);
        if (status == LEAT_OK && timed->tick_clears) {
            state.count = state.checksum = 0;
            leat_save(timed->states, key, &state, sizeof state);
        }
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status timed_timer(void *self, leat_context *ctx, const leat_timer *due)
{
    leat_status status =
        due->id == TICK ? on_tick(self, ctx, due->time_ms) : on_key_timer(self, ctx, due);
    return finish_call(ctx, status, due->key, -due->time_ms);
}

/* ---- The descriptor ---- */

static const leat_param params[] = {
    {"field", LEAT_PARAM_STRING, NULL, "the integer that goes into the checksum"},
    {"passes", LEAT_PARAM_BOOL, "false", "whether each record gives a result"},
    {"timeout", LEAT_PARAM_DURATION, "0ms", "from a record to the timer of its key; 0 for none"},
    {"next_record", LEAT_PARAM_ENUM, "moves", "moves|keeps|cancels: what it does to a set timer"},
    {"reports", LEAT_PARAM_INT, "0", "the results of a chain of timers, which then ends the state"},
    {"every", LEAT_PARAM_DURATION, "0ms", "the interval of the schedule; 0 for none"},
    {"tick_clears", LEAT_PARAM_BOOL, "true", "whether a tick sets count and checksum to 0"},
    {"input", LEAT_PARAM_ENUM, "absent", "absent|any|ordered: how the input is declared"},
    {"grace_ms", LEAT_PARAM_INT, "-1", "the grace that is declared with the input"},
    {"time", LEAT_PARAM_ENUM, "absent", "absent|unused|expires|releases: the declared use of time"},
    {"keeps_key", LEAT_PARAM_BOOL, "false", "declares LEAT_PORT_KEEPS_KEY"},
    {"at_close", LEAT_PARAM_BOOL, "false", "declares LEAT_PORT_AT_CLOSE"},
    {"split", LEAT_PARAM_ENUM, "right", "right|timer_time|stored_value|copies: the keys it tells"},
    {0},
};

static const leat_store_spec stores[] = {{.name = "states"}, {.name = "rows"}, {0}};

#ifdef WITH_TABLE
static const leat_port inputs[] = {{.name = "left"}, {.name = "right", .first = true}, {0}};
#define NAME_AND_INPUTS .name = "timed_with_table", .inputs = inputs
#else
#define NAME_AND_INPUTS .name = "timed"
#endif

static const leat_operator timed_operator = {
    LEAT_OPERATOR_HEAD,
    NAME_AND_INPUTS,
    .summary = "counts and folds the records of each key, and reports by timers",
    .params = params,
    .stores = stores,
    .init = timed_init,
    .process = timed_process,
    .timer = timed_timer,
    .close = free,
};

const leat_operator *leat_operator_entry(void)
{
    return &timed_operator;
}
