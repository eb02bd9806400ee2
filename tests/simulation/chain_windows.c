/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operator "chain" as tumbling windows per key, closed by a timer of stream time.
 * judge_windows.c says what must come out.
 *
 *   record  counts at "<key>@<window>": "<count>:<sum>", whatever the order; or it is late, and
 *           goes to the second output unchanged. Each item of partials is such a record
 *   timer   sends "<key>@<window> <count>:<sum>" and removes the entry. The last letter of the key
 *           is the new key, so that windows of windows can follow behind another repartition.
 */
#include "record/extensions/partials.h"
#include "scenario.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static leat_bytes text_bytes(const char *text)
{
    return (leat_bytes){text, strlen(text)};
}

int64_t chain_window(int64_t timestamp_ms)
{
    return timestamp_ms / CHAIN_WINDOW_MS;
}

int64_t chain_window_closes_ms(int64_t window)
{
    return (window + 1) * CHAIN_WINDOW_MS + CHAIN_GRACE_MS;
}

static leat_status count_record(leat_store *store, leat_context *context, const leat_record *record)
{
    char name[CHAIN_NAME_SIZE];
    char text[CHAIN_TEXT_SIZE] = "";
    char value[CHAIN_NAME_SIZE];
    leat_bytes old;
    int64_t window = chain_window(record->timestamp_ms);
    int64_t closes_ms = chain_window_closes_ms(window);
    if (closes_ms <= leat_stream_time(context)) {
        return leat_forward(context, 1, record);
    }
    snprintf(name, sizeof name, "%.*s@%" PRId64, (int)record->key.size,
             (const char *)record->key.data, window);
    snprintf(value, sizeof value, "%.*s", (int)record->value.size,
             (const char *)record->value.data);
    leat_status status = leat_get(store, text_bytes(name), &old);
    if (status == LEAT_OK) {
        snprintf(text, sizeof text, "%.*s", (int)old.size, (const char *)old.data);
    } else if (status == LEAT_NOT_FOUND) {
        status = leat_timer_set(context, LEAT_STREAM_TIME, 1, closes_ms, text_bytes(name));
    }
    chain_fire(text, value);
    return status == LEAT_OK ? leat_put(store, text_bytes(name), text_bytes(text)) : status;
}

static leat_status count_items(leat_store *store, leat_context *context, const leat_record *record)
{
    const char *partials = record->value.data;
    leat_record item = *record;
    leat_status status = LEAT_OK;
    for (size_t at = PARTIALS_HEAD_SIZE; status == LEAT_OK && at < record->value.size;
         at += 8 + item.value.size + 1) {
        item.timestamp_ms = (int64_t)get_u64((const uint8_t *)partials + at);
        item.value = text_bytes(partials + at + 8);
        status = count_record(store, context, &item);
    }
    return status;
}

static leat_status process_record(void *self, leat_context *context, const leat_record *record)
{
    ensure(leat_stream_time(context) >= record->timestamp_ms);
    if (partials_kind_of(record->value) != PARTIALS_NONE) {
        return count_items(self, context, record);
    }
    chain_check_answer(context, record);
    chain_take_time(record->value);
    leat_status status = count_record(self, context, record);
    if (status == LEAT_OK && chain_ends_with(record->value, CHAIN_BAD)) {
        return leat_fail(context, LEAT_ERR_RECORD, "bad after all that it did");
    }
    return status;
}

static leat_status close_window(void *self, leat_context *context, const leat_timer *timer)
{
    char name[CHAIN_NAME_SIZE];
    char result[CHAIN_NAME_SIZE + CHAIN_TEXT_SIZE];
    leat_bytes text;
    ensure(leat_stream_time(context) == timer->time_ms - 1);
    leat_status status = leat_get(self, timer->key, &text);
    if (status != LEAT_OK) {
        return leat_fail(context, LEAT_ERR_FATAL, "a window is closed that is not there");
    }
    snprintf(name, sizeof name, "%.*s", (int)timer->key.size, (const char *)timer->key.data);
    snprintf(result, sizeof result, "%s %.*s", name, (int)text.size, (const char *)text.data);
    leat_record output = {.key = {strchr(name, '@') - 1, 1},
                          .value = text_bytes(result),
                          .timestamp_ms = timer->time_ms - CHAIN_GRACE_MS - 1};
    status = leat_remove(self, timer->key);
    return status == LEAT_OK ? leat_forward(context, 0, &output) : status;
}

static leat_status open_windows(leat_context *context, void **self)
{
    leat_declare_time(context, LEAT_TIME_RELEASES, 0);
    return chain_open(context, self);
}

const leat_operator *windows_chain_operator(void)
{
    static const leat_store_spec stores[] = {{"state", "count and checksum per window", 0}, {0}};
    static const leat_port outputs[] = {
        {"out", "closed windows"}, {"late", "records that came too late"}, {0}};
    static const leat_operator descriptor = {
        LEAT_OPERATOR_SIZES,   .name = "chain",
        .version = "1",        .summary = "count and checksum of the records of a key and an hour",
        .outputs = outputs,    .stores = stores,
        .init = open_windows,  .process = process_record,
        .timer = close_window,
    };
    return &descriptor;
}
