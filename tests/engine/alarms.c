/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An operator for plugin_timers.py, which never compares times. It declares what its parameters
 * say, and counts the records of each key. A timer or a tick forwards that count.
 */
#include "leat/operator.h"

#include <inttypes.h>
#include <stdlib.h>

enum { RECORDS, TABLE };

struct alarms {
    leat_store *store;
    int64_t timeout_ms, step_ms, steps, fatal_ms;
    bool keeps, shows_rows;
};

struct state {
    int64_t count, due_ms, steps;
};

static leat_status alarms_init(leat_context *ctx, void **self)
{
    if (leat_param_given(ctx, "flags")) {
        leat_declare_input(ctx, RECORDS, (uint32_t)leat_param_int(ctx, "flags"),
                           leat_param_int(ctx, "grace"));
    }
    if (leat_param_bool(ctx, "releases")) {
        leat_declare_time(ctx, LEAT_TIME_RELEASES, 0);
    }
    if (leat_param_bool(ctx, "lookup")) {
        leat_declare_time(ctx, LEAT_TIME_LOOKUP, TABLE);
    }
    if (leat_param_int(ctx, "every") > 0) {
        (void)leat_schedule(ctx, leat_param_bool(ctx, "wall") ? LEAT_WALL_TIME : LEAT_STREAM_TIME,
                            leat_param_int(ctx, "every"), 0);
    }
    struct alarms *alarms = calloc(1, sizeof *alarms);
    if (alarms == NULL) {
        return LEAT_ERR_FATAL;
    }
    *alarms = (struct alarms){.timeout_ms = leat_param_int(ctx, "timeout"),
                              .step_ms = leat_param_int(ctx, "step"),
                              .steps = leat_param_int(ctx, "steps"),
                              .fatal_ms = leat_param_int(ctx, "fatal"),
                              .keeps = leat_param_bool(ctx, "keeps"),
                              .shows_rows = leat_param_bool(ctx, "shows_rows")};
    *self = alarms;
    return leat_store_open(ctx, "state", &alarms->store);
}

static leat_status forward_number(leat_context *ctx, leat_bytes key, int64_t number)
{
    char text[40];
    int size = snprintf(text, sizeof text, "{\"n\":%" PRId64 "}", number);
    return leat_forward(ctx, 0, &(leat_record){key, {text, (size_t)size}});
}

/* Keeps the timestamp of the newest row, and forwards it for each record. */
static leat_status show_row(const struct alarms *alarms, leat_context *ctx,
                            const leat_record *record)
{
    const leat_bytes key = {"row", 3};
    int64_t row_ms = record->timestamp_ms;
    if (record->input == TABLE) {
        leat_save(alarms->store, key, &row_ms, sizeof row_ms);
        return LEAT_OK;
    }
    leat_load(alarms->store, key, &row_ms, sizeof row_ms);
    return forward_number(ctx, record->key, row_ms);
}

static leat_status alarms_process(void *self, leat_context *ctx, const leat_record *record)
{
    const struct alarms *alarms = self;
    struct state state;
    leat_status status = alarms->shows_rows ? show_row(alarms, ctx, record) : LEAT_OK;
    if (record->input == TABLE || status != LEAT_OK) {
        return status;
    }
    leat_load(alarms->store, record->key, &state, sizeof state);
    state.count += 1;
    if (alarms->timeout_ms != 0) {
        leat_timer_move(ctx, LEAT_STREAM_TIME, 0, record->key, &state.due_ms,
                        record->timestamp_ms + alarms->timeout_ms);
    }
    leat_save(alarms->store, record->key, &state, sizeof state);
    return LEAT_OK;
}

static leat_status flush(const struct alarms *alarms, leat_context *ctx, leat_bytes key,
                         int64_t count)
{
    leat_status status = alarms->shows_rows ? LEAT_OK : forward_number(ctx, key, count);
    return status == LEAT_OK && !alarms->keeps ? leat_remove(alarms->store, key) : status;
}

static leat_status flush_all(const struct alarms *alarms, leat_context *ctx)
{
    leat_cursor *cursor = NULL;
    leat_bytes key;
    leat_bytes value;
    leat_status status = leat_scan(alarms->store, (leat_bytes){0}, (leat_bytes){0}, 0, &cursor);
    while (status == LEAT_OK && leat_next(cursor, &key, &value) == LEAT_OK) {
        status = flush(alarms, ctx, key, ((const struct state *)value.data)->count);
    }
    return status;
}

static leat_status alarms_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    const struct alarms *alarms = self;
    struct state state;
    if (timer->time_ms == alarms->fatal_ms) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "this timer is fatal");
    }
    if (timer->key.data == NULL) {
        return flush_all(alarms, ctx);
    }
    leat_load(alarms->store, timer->key, &state, sizeof state);
    if (state.steps == alarms->steps) {
        return flush(alarms, ctx, timer->key, state.count);
    }
    state.steps += alarms->steps > 0;
    leat_timer_move(ctx, LEAT_STREAM_TIME, 0, timer->key, &state.due_ms,
                    timer->time_ms + alarms->step_ms);
    leat_save(alarms->store, timer->key, &state, sizeof state);
    return LEAT_OK;
}

static const leat_param params[] = {
    {"flags", LEAT_PARAM_INT, "0", "the input is declared only if this is given"},
    {"grace", LEAT_PARAM_INT, "-1", "of the input"},
    {"releases", LEAT_PARAM_BOOL, "false", "it declares LEAT_TIME_RELEASES"},
    {"lookup", LEAT_PARAM_BOOL, "false", "it declares LEAT_TIME_LOOKUP"},
    {"every", LEAT_PARAM_INT, "0", "a schedule flushes all keys at this interval"},
    {"wall", LEAT_PARAM_BOOL, "false", "the schedule goes by the wall clock"},
    {"timeout", LEAT_PARAM_INT, "0", "a timer flushes a key so long after its last record"},
    {"keeps", LEAT_PARAM_BOOL, "false", "a flush keeps the count"},
    {"shows_rows", LEAT_PARAM_BOOL, "false",
     "only records have results: the time of the newest row"},
    {"fatal", LEAT_PARAM_INT, "0", "the timer or tick of this time stops the run"},
    {"steps", LEAT_PARAM_INT, "0", "that timer first sets itself so often; -1 is for ever"},
    {"step", LEAT_PARAM_INT, "0", "each time so much later"},
    {0},
};
static const leat_port inputs[] = {{"in", "records", false}, {"table", "is ignored", true}, {0}};
static const leat_store_spec stores[] = {{"state", "a key -> its count and its timer", 0}, {0}};

const leat_operator *leat_operator_entry(void)
{
    static const leat_operator alarms = {
        LEAT_OPERATOR_HEAD,        .name = "alarms",      .params = params,
        .inputs = inputs,          .stores = stores,      .init = alarms_init,
        .process = alarms_process, .timer = alarms_timer, .close = free};
    return &alarms;
}
