/* SPDX-License-Identifier: Apache-2.0 */
/*
 * long_rides: names each ride that has not ended two hours after its start. The store holds the
 * time of the timer of each ride that is under way.
 */
#include <leat/json.h>

enum { LONGEST_MS = 2 * 3600000 };

static leat_status init(leat_context *ctx, void **self)
{
    leat_declare_time(ctx, LEAT_TIME_RELEASES, 0);
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX);
    return leat_store_open(ctx, "due", (leat_store **)self);
}

static leat_status process(void *store, leat_context *ctx, const leat_record *record)
{
    leat_json_field start = {.name = "start"};
    leat_json_read(ctx, record->value, &start, 1);
    if (start.kind != LEAT_JSON_TRUE && start.kind != LEAT_JSON_FALSE) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "\"start\" must be true or false");
    }
    int64_t due_ms, to_ms = start.kind == LEAT_JSON_TRUE ? record->timestamp_ms + LONGEST_MS : 0;
    leat_load(store, record->key, &due_ms, sizeof due_ms);
    leat_timer_move(ctx, LEAT_STREAM_TIME, 0, record->key, &due_ms, to_ms);
    /* A null value removes the key. */
    return leat_put(store, record->key, (leat_bytes){due_ms ? &due_ms : NULL, sizeof due_ms});
}

static leat_status timer(void *store, leat_context *ctx, const leat_timer *due)
{
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_put_text(json, "ride", due->key);
    leat_status status = leat_forward(ctx, 0, &(leat_record){due->key, leat_json_end(json)});
    return status == LEAT_OK ? leat_remove(store, due->key) : status;
}

static const leat_store_spec stores[] = {{"due", "a ride -> the time of its timer", 0}, {0}};

static const leat_operator rides = {
    LEAT_OPERATOR_HEAD, .name = "long_rides", .version = "1.0.0", .summary = "finds long rides",
    .stores = stores,   .init = init,         .process = process, .timer = timer};

const leat_operator *leat_operator_entry(void)
{
    return &rides;
}
