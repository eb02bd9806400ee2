/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fraud: passes a payment above 500 that follows one below 1 of the same account within a minute.
 * The store holds, for an account whose last payment was small, when that minute ends.
 */
#include <leat/json.h>

static leat_status init(leat_context *ctx, void **self)
{
    leat_declare_time(ctx, LEAT_TIME_EXPIRES, 0);
    leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, INT64_MAX);
    return leat_store_open(ctx, "until", (leat_store **)self);
}

static leat_status process(void *store, leat_context *ctx, const leat_record *record)
{
    leat_json_field amount = {.name = "amount"};
    leat_json_object(ctx, record->value, &amount, 1);
    int64_t cents = leat_field_integer(ctx, &amount, 2), now = record->timestamp_ms, until;
    bool alert = leat_load(store, record->key, &until, sizeof until) && now < until;
    leat_timer_move(ctx, LEAT_STREAM_TIME, 0, record->key, &until, cents < 100 ? now + 60000 : 0);
    /* A null value removes the key. */
    leat_status status = leat_put(store, record->key, (leat_bytes){until ? &until : NULL, 8});
    return status == LEAT_OK && alert && cents > 50000 ? leat_forward(ctx, 0, record) : status;
}

static leat_status timer(void *store, leat_context *ctx, const leat_timer *due)
{
    return leat_remove(store, due->key);
}

static const leat_store_spec stores[] = {{"until", "an account -> the end of its minute", 0}, {0}};

static const leat_operator fraud = {
    LEAT_OPERATOR_HEAD, .name = "fraud", .version = "1.0.0", .summary = "small, then large",
    .stores = stores,   .init = init,    .process = process, .timer = timer};

const leat_operator *leat_operator_entry(void)
{
    return &fraud;
}
