/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A user's plugin for drawn jobs (drawn_plan.h), which declares nothing about time or order. It
 * sums the fields `n` and `v` of each key in tumbling windows. A timer closes each window. With the
 * parameter `tick` it sets no timers, and the first tick after a window's end closes it. It
 * stops the run if a record comes before a timer or tick of an earlier time.
 *
 * The key in the store is the end of the window in 16 hex digits, followed by the record's key.
 */
#include <leat/json.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { OUT, LATE };
enum { END_SIZE = 16, NAME_SIZE = 64 };

struct windows {
    leat_store *store;
    int64_t size_ms, tick_ms;
};

struct sums {
    int64_t end_ms, n, v;
};

static leat_status init(leat_context *context, void **self)
{
    struct windows *windows = calloc(1, sizeof *windows);
    if (windows == NULL) {
        return leat_fail(context, LEAT_ERR_FATAL, "out of memory");
    }
    *self = windows;
    windows->size_ms = leat_param_int(context, "size");
    windows->tick_ms = leat_param_int(context, "tick");
    leat_status status = leat_store_open(context, "sums", &windows->store);
    return status == LEAT_OK && windows->tick_ms > 0
               ? leat_schedule(context, LEAT_STREAM_TIME, windows->tick_ms, 0)
               : status;
}

/* Opens a cursor on the windows that end before `time_ms`. */
static leat_status scan_before(leat_store *store, int64_t time_ms, leat_cursor **cursor)
{
    char until[END_SIZE + 1];
    (void)snprintf(until, sizeof until, "%016" PRIx64, (uint64_t)time_ms);
    return leat_scan(store, (leat_bytes){0}, (leat_bytes){until, END_SIZE}, 0, cursor);
}

/* Stops the run if a timer or tick up to the record's time has yet to close its window. */
static leat_status check_order(const struct windows *windows, leat_context *context,
                               const leat_record *record)
{
    leat_cursor *cursor = NULL;
    leat_bytes name;
    leat_bytes value;
    leat_status status =
        scan_before(windows->store, record->timestamp_ms - windows->tick_ms + 1, &cursor);
    status = status == LEAT_OK ? leat_next(cursor, &name, &value) : status;
    if (status == LEAT_OK) {
        return leat_fail(context, LEAT_ERR_FATAL, "a record has overtaken an earlier timer");
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status process(void *self, leat_context *context, const leat_record *record)
{
    const struct windows *windows = self;
    int64_t end_ms = (record->timestamp_ms / windows->size_ms + 1) * windows->size_ms;
    if (end_ms <= leat_stream_time(context)) {
        return leat_forward(context, LATE, record);
    }
    leat_json_field fields[] = {{.name = "n"}, {.name = "v"}};
    leat_status status = check_order(windows, context, record);
    status = status == LEAT_OK ? leat_json_require(context, record->value, fields, 2) : status;
    if (status != LEAT_OK) {
        return status;
    }
    char text[NAME_SIZE];
    (void)snprintf(text, sizeof text, "%016" PRIx64 "%.*s", (uint64_t)end_ms, (int)record->key.size,
                   (const char *)record->key.data);
    const leat_bytes name = {text, strlen(text)};
    struct sums sums;
    (void)leat_load(windows->store, name, &sums, sizeof sums);
    sums.end_ms = end_ms;
    sums.n += leat_field_integer(context, &fields[0], 0);
    sums.v += leat_field_integer(context, &fields[1], 0);
    leat_save(windows->store, name, &sums, sizeof sums);
    return windows->tick_ms > 0 ? LEAT_OK
                                : leat_timer_set(context, LEAT_STREAM_TIME, 0, end_ms, name);
}

static leat_status close_window(leat_store *store, leat_context *context, leat_bytes name,
                                int64_t timestamp_ms)
{
    struct sums sums;
    if (!leat_load(store, name, &sums, sizeof sums)) {
        return leat_fail(context, LEAT_ERR_FATAL, "a window is closed that is not there");
    }
    leat_json_writer *json = leat_json_begin(context);
    leat_json_put_integer(json, "window_end", sums.end_ms, 0);
    leat_json_put_integer(json, "n", sums.n, 0);
    leat_json_put_integer(json, "v", sums.v, 0);
    const leat_record result = {.key = {(const char *)name.data + END_SIZE, name.size - END_SIZE},
                                .value = leat_json_end(json),
                                .timestamp_ms = timestamp_ms};
    leat_status status = leat_forward(context, OUT, &result);
    return status == LEAT_OK ? leat_remove(store, name) : status;
}

static leat_status run_timer(void *self, leat_context *context, const leat_timer *timer)
{
    const struct windows *windows = self;
    if (windows->tick_ms == 0) {
        return close_window(windows->store, context, timer->key, timer->time_ms - 1);
    }
    leat_cursor *cursor = NULL;
    leat_status status = scan_before(windows->store, timer->time_ms, &cursor);
    leat_bytes name;
    leat_bytes value;
    while (status == LEAT_OK && (status = leat_next(cursor, &name, &value)) == LEAT_OK) {
        status = close_window(windows->store, context, name, timer->time_ms - 1);
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

const leat_operator *leat_operator_entry(void)
{
    static const leat_param params[] = {
        {"size", LEAT_PARAM_DURATION, NULL, "the length of a window"},
        {"tick", LEAT_PARAM_DURATION, "0ms", "the interval of the schedule; 0ms: timers instead"},
        {0}};
    static const leat_port outputs[] = {
        {"out", "closed windows"}, {"late", "records that came too late"}, {0}};
    static const leat_store_spec stores[] = {{"sums", "a window and a key -> its sums", 0}, {0}};
    static const leat_operator descriptor = {
        LEAT_OPERATOR_HEAD, .name = "drawn_plugin", .version = "1",   .summary = "sums in windows",
        .params = params,   .outputs = outputs,     .stores = stores, .init = init,
        .process = process, .timer = run_timer,     .close = free};
    return &descriptor;
}
