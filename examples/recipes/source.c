/* SPDX-License-Identifier: Apache-2.0 */
/* source: writes the next number each second. */
#include <leat/json.h>

static leat_status init(leat_context *ctx, void **self)
{
    leat_declare_time(ctx, LEAT_TIME_UNUSED, 0);
    leat_declare_input(ctx, 0, 0, INT64_MAX);
    leat_schedule(ctx, LEAT_WALL_TIME, 1000, 0);
    return leat_store_open(ctx, "state", (leat_store **)self);
}

static leat_status timer(void *store, leat_context *ctx, const leat_timer *tick)
{
    int64_t position;
    leat_load(store, (leat_bytes){"position", 8}, &position, sizeof position);
    position += 1; /* Here a real source fetches what follows `position`. */
    leat_save(store, (leat_bytes){"position", 8}, &position, sizeof position);
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_put_integer(json, "number", position, 0);
    return leat_forward(ctx, 0, &(leat_record){.key = tick->key, .value = leat_json_end(json)});
}

static leat_status process(void *store, leat_context *ctx, const leat_record *record)
{
    (void)store, (void)record;
    return leat_fail(ctx, LEAT_ERR_RECORD, "the topic of this node must stay empty");
}

static const leat_store_spec stores[] = {{"state", "how far it has come", 0}, {0}};

static const leat_operator description = {
    LEAT_OPERATOR_HEAD, .name = "source",
    .version = "1.0.0", .summary = "writes the next number each second",
    .stores = stores,   .init = init,
    .process = process, .timer = timer};

const leat_operator *leat_operator_entry(void)
{
    return &description;
}
