/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An operator that uses the basic calls of leat/operator.h and forwards what it saw.
 * The stored fixtures hold its stores and timers, so their layout is frozen.
 */
#include "leat/operator.h"

#include <inttypes.h>
#include <string.h>

enum { OUT, TIMERS };
enum { REMINDER = 1, CANCELLED = 2, TICK = 3 };
enum { REMINDER_MS = 5500, TEXT_SIZE = 200 };

static leat_bytes text_of(const char *text)
{
    return (leat_bytes){text, strlen(text)};
}

static bool is(leat_bytes bytes, const char *text)
{
    return bytes.size == strlen(text) && memcmp(bytes.data, text, bytes.size) == 0;
}

static leat_status say(leat_context *ctx, uint32_t output, leat_bytes key, const char *text,
                       int64_t time_ms)
{
    const leat_record out = {.key = key, .value = text_of(text), .timestamp_ms = time_ms};
    return leat_forward(ctx, output, &out);
}

static leat_status probe_init(leat_context *ctx, void **self)
{
    if (strcmp(leat_param_string(ctx, "text"), "abc") != 0 || leat_param_int(ctx, "span") != 2000 ||
        leat_param_double(ctx, "share") != 0.5 || !leat_param_bool(ctx, "flag") ||
        leat_param_count(ctx, "list") != 2 || strcmp(leat_param_item(ctx, "list", 1), "b") != 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "a parameter has the wrong value");
    }
    if (strcmp(leat_node(ctx), "probe") != 0 || leat_partition(ctx) < 0 ||
        leat_extension(ctx, "none/1") != NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "the host tells something wrong of the node");
    }
    leat_log(ctx, LEAT_LOG_DEBUG, "ready");
    leat_store *store = NULL;
    leat_status status = leat_store_open(ctx, "counts", &store);
    *self = store;
    return status == LEAT_OK ? leat_schedule(ctx, LEAT_WALL_TIME, 3600000, TICK) : status;
}

/* Counts the record, and leaves the store and the timers as they are by writes that it undoes. */
static leat_status count_record(leat_store *store, leat_context *ctx, const leat_record *record,
                                uint64_t *count)
{
    leat_bytes key;
    leat_bytes value;
    if (leat_get(store, record->key, &value) == LEAT_OK) {
        memcpy(count, value.data, sizeof *count);
    }
    ++*count;
    leat_cursor *cursor = NULL;
    const leat_bytes passing = text_of("~");
    const int64_t soon = record->timestamp_ms + 1;
    if (leat_put(store, record->key, (leat_bytes){count, sizeof *count}) != LEAT_OK ||
        leat_put(store, passing, passing) != LEAT_OK ||
        leat_scan(store, passing, (leat_bytes){0}, LEAT_PREFIX, &cursor) != LEAT_OK ||
        leat_next(cursor, &key, &value) != LEAT_OK || !is(value, "~") ||
        leat_remove(store, passing) != LEAT_OK ||
        leat_timer_set(ctx, LEAT_STREAM_TIME, CANCELLED, soon, record->key) != LEAT_OK ||
        leat_timer_cancel(ctx, LEAT_STREAM_TIME, CANCELLED, soon, record->key) != LEAT_OK) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "a call on the store or the timers failed");
    }
    leat_cursor_close(cursor);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, REMINDER, record->timestamp_ms + REMINDER_MS,
                          record->key);
}

static leat_status probe_process(void *self, leat_context *ctx, const leat_record *record)
{
    if (is(record->value, "zero")) {
        return say(ctx, OUT, record->key, "zero", 0);
    }
    if (is(record->value, "negative")) {
        return say(ctx, OUT, record->key, "negative", -1);
    }
    if (is(record->value, "commit")) {
        leat_request_commit(ctx);
        return say(ctx, OUT, record->key, "clock", leat_wall_time(ctx));
    }
    uint64_t count = 0;
    leat_status status = count_record(self, ctx, record, &count);
    if (status != LEAT_OK) {
        return status;
    }
    leat_count(ctx, "probed", 1);
    char *text = leat_scratch(ctx, TEXT_SIZE);
    (void)snprintf(text, TEXT_SIZE, "%" PRIu64, count);
    return say(ctx, OUT, record->key, text, record->timestamp_ms);
}

static leat_status probe_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    (void)self;
    if (timer->id == TICK) {
        return LEAT_OK;
    }
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof text, "%" PRId64 " %s", timer->time_ms,
                   leat_stream_time(ctx) >= timer->time_ms ? "reached" : "ahead");
    return say(ctx, TIMERS, timer->key, text, timer->time_ms);
}

/* Each array has a second element, which only the right stride finds. */
static const leat_param params[] = {
    {"text", LEAT_PARAM_STRING, "abc", ""},  {"span", LEAT_PARAM_DURATION, "2s", ""},
    {"share", LEAT_PARAM_DOUBLE, "0.5", ""}, {"flag", LEAT_PARAM_BOOL, "true", ""},
    {"list", LEAT_PARAM_LIST, "a,b", ""},    {0}};
static const leat_port outputs[] = {{"out", ""}, {"timers", ""}, {0}};
static const leat_store_spec stores[] = {{"unused", ""}, {"counts", ""}, {0}};
static const leat_operator probe = {
    LEAT_OPERATOR_SIZES, .name = "probe",    .params = params,         .outputs = outputs,
    .stores = stores,    .init = probe_init, .process = probe_process, .timer = probe_timer};

LEAT_EXPORT const leat_operator *leat_operator_entry(void)
{
    return &probe;
}
