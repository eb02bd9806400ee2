/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A user's plugin for job cases (job_case.h), whose results show the order of its records and
 * timers. It answers each event with the time of its key's row. Unless the rows are a lookup table,
 * it also reports each tombstone of a key that has ever had a row. Times are those of the case.
 */
#include "job_time.h"

#include <leat/json.h>

enum { EVENTS, ROWS };

static leat_status init(leat_context *context, void **self)
{
    if (leat_param_bool(context, "lookup")) {
        leat_declare_time(context, LEAT_TIME_LOOKUP, ROWS);
    } else {
        leat_declare_input(context, EVENTS, LEAT_PORT_NEEDS_ORDER, -1);
        leat_declare_input(context, ROWS, LEAT_PORT_NEEDS_ORDER, -1);
    }
    leat_declare_time(context, LEAT_TIME_RELEASES, 0);
    leat_store *rows = NULL;
    leat_status status = leat_store_open(context, "rows", &rows);
    *self = rows;
    return status;
}

/* Forwards {NAME: TIME}, with the field `found` unless `row_ms` is 0. */
static leat_status report(leat_context *context, leat_bytes key, const char *name, int64_t time_ms,
                          int64_t row_ms)
{
    leat_json_writer *json = leat_json_begin(context);
    leat_json_put_integer(json, name, job_time_second(time_ms), 0);
    if (row_ms != 0) {
        leat_json_put_integer(json, "found", job_time_second(row_ms), 0);
    }
    const leat_record result = {.key = key, .value = leat_json_end(json), .timestamp_ms = time_ms};
    return leat_forward(context, 0, &result);
}

static leat_status process(void *rows, leat_context *context, const leat_record *record)
{
    int64_t time_ms = record->timestamp_ms;
    int64_t row_ms = 0;
    bool is_known = leat_load(rows, record->key, &row_ms, sizeof row_ms);
    if (record->input == EVENTS) {
        int64_t timer_ms = leat_param_int(context, "timer");
        leat_status status = report(context, record->key, "at", time_ms, row_ms);
        return status == LEAT_OK && timer_ms > 0
                   ? leat_timer_set(context, LEAT_STREAM_TIME, (uint32_t)job_time_second(time_ms),
                                    time_ms + timer_ms, record->key)
                   : status;
    }
    if (!leat_is_deletion(context) && record->value.data != NULL) {
        leat_save(rows, record->key, &time_ms, sizeof time_ms);
    } else if (is_known) {
        leat_save(rows, record->key, &(int64_t){0}, sizeof(int64_t));
        if (!leat_param_bool(context, "lookup")) {
            return report(context, record->key, "deleted", time_ms, 0);
        }
    }
    return LEAT_OK;
}

static leat_status run_timer(void *rows, leat_context *context, const leat_timer *timer)
{
    (void)rows;
    return report(context, timer->key, "timer", timer->time_ms, 0);
}

const leat_operator *leat_operator_entry(void)
{
    static const leat_param params[] = {
        {"lookup", LEAT_PARAM_BOOL, "false", "whether the rows are a lookup table"},
        {"timer", LEAT_PARAM_DURATION, "0ms", "a timer fires so long after each event; 0ms: none"},
        {0}};
    static const leat_port inputs[] = {{"events", "the stream"}, {"rows", "the table"}, {0}};
    static const leat_store_spec stores[] = {{"rows", "a key -> the time of its row, or 0", 0},
                                             {0}};
    static const leat_operator descriptor = {
        LEAT_OPERATOR_HEAD, .name = "lookup_plugin", .version = "1",   .summary = "looks rows up",
        .params = params,   .inputs = inputs,        .stores = stores, .init = init,
        .process = process, .timer = run_timer};
    return &descriptor;
}
