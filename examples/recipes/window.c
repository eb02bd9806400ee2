/* SPDX-License-Identifier: Apache-2.0 */
/* window: adds up the amounts of each key and minute. */
#include "numbered.h"

#include <leat/json.h>

enum { MINUTE_MS = 60000, LATE = 1 };

static leat_status init(leat_context *ctx, void **self)
{
    leat_declare_time(ctx, LEAT_TIME_RELEASES, 0);
    leat_declare_input(ctx, 0, LEAT_PORT_ADDS_UP, 0);
    leat_declare_output(ctx, 0, LEAT_PORT_KEEPS_KEY | LEAT_PORT_AT_CLOSE, 0);
    return leat_store_open(ctx, "state", (leat_store **)self);
}

static leat_status process(void *store, leat_context *ctx, const leat_record *record)
{
    int64_t end_ms = (record->timestamp_ms / MINUTE_MS + 1) * MINUTE_MS, cents;
    if (end_ms <= leat_stream_time(ctx)) {
        leat_report_late(ctx, LATE, leat_stream_time(ctx) - end_ms + 1);
        return leat_forward(ctx, LATE, record);
    }
    leat_json_field amount = {.name = "amount"};
    leat_json_read(ctx, record->value, &amount, 1);
    leat_bytes key = numbered(ctx, record->key, (uint64_t)end_ms);
    leat_load(store, key, &cents, sizeof cents);
    cents += leat_field_integer(ctx, &amount, 2);
    leat_save(store, key, &cents, sizeof cents);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, end_ms, record->key);
}

static leat_status timer(void *store, leat_context *ctx, const leat_timer *due)
{
    int64_t cents;
    leat_bytes key = numbered(ctx, due->key, (uint64_t)due->time_ms);
    leat_load(store, key, &cents, sizeof cents);
    leat_remove(store, key);
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_put_integer(json, "total", cents, 2);
    leat_record out = {due->key, leat_json_end(json), .timestamp_ms = due->time_ms - 1};
    return leat_forward(ctx, 0, &out);
}

static const leat_port outputs[] = {
    {"out", "the totals", false}, {"late", "records whose minute has ended", false}, {0}};

static const leat_store_spec stores[] = {{"state", "a key and an end -> cents", 0}, {0}};

static const leat_operator description = {
    LEAT_OPERATOR_HEAD, .name = "window",
    .version = "1.0.0", .summary = "adds up amounts by the minute",
    .stores = stores,   .init = init,
    .process = process, .outputs = outputs,
    .timer = timer};

const leat_operator *leat_operator_entry(void)
{
    return &description;
}
