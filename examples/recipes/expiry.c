/* SPDX-License-Identifier: Apache-2.0 */
/* expiry: counts the records of each key, and forgets a key that had none for an hour. */
#include <leat/json.h>

enum { HOUR_MS = 3600000 };

static leat_status init(leat_context *ctx, void **self)
{
    leat_declare_time(ctx, LEAT_TIME_EXPIRES, 0);
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX);
    leat_declare_output(ctx, 0, LEAT_PORT_KEEPS_KEY, 0);
    return leat_store_open(ctx, "state", (leat_store **)self);
}

struct state {
    int64_t count, until_ms;
};

static leat_status process(void *store, leat_context *ctx, const leat_record *record)
{
    struct state state;
    leat_load(store, record->key, &state, sizeof state);
    state.count = record->timestamp_ms < state.until_ms ? state.count + 1 : 1;
    leat_timer_move(ctx, LEAT_STREAM_TIME, 0, record->key, &state.until_ms,
                    record->timestamp_ms + HOUR_MS);
    leat_save(store, record->key, &state, sizeof state);
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_put_integer(json, "count", state.count, 0);
    return leat_forward(ctx, 0, &(leat_record){.key = record->key, .value = leat_json_end(json)});
}

static leat_status timer(void *store, leat_context *ctx, const leat_timer *due)
{
    (void)ctx;
    return leat_remove(store, due->key);
}

static const leat_store_spec stores[] = {{"state", "a key -> its count and its end", 0}, {0}};

static const leat_operator description = {
    LEAT_OPERATOR_HEAD, .name = "expiry",
    .version = "1.0.0", .summary = "counts records, and forgets quiet keys",
    .stores = stores,   .init = init,
    .process = process, .timer = timer};

const leat_operator *leat_operator_entry(void)
{
    return &description;
}
