/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A sink plugin for tests/jobs/plugin_calls.py, which makes the calls of leat/outlet.h for checks
 * and messages. It writes nothing, and the hash of its position fits no record.
 */
#include "leat/outlet.h"

#include <inttypes.h>

static void spell_move(const char *application, const char *sink, const leat_position *position,
                       char *text, size_t size)
{
    (void)snprintf(text, size, "MOVE %s %s %s %" PRId64, application, sink, position->topic,
                   position->offset);
}

static leat_status open_outlet(leat_context *ctx, void **self)
{
    static const leat_outlet_advice advice = {"wipe the log", spell_move};
    leat_outlet_declare_advice(ctx, &advice);
    leat_outlet_declare_appends(ctx);
    const char *secret = NULL;
    if (!leat_param_given(ctx, "token")) {
        leat_outlet_skip_probe(ctx, "it has no token");
    } else if (self != NULL && leat_outlet_is_probing(ctx) &&
               leat_secret_read(ctx, "token", &secret) == LEAT_OK &&
               leat_secret_run(ctx, secret, &secret) != LEAT_OK) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "the probe says %s", secret);
    }
    return LEAT_OK;
}

static leat_status find_position(void *self, leat_context *ctx, leat_position *position)
{
    (void)self, (void)ctx;
    position->offset = 1;
    position->hash = 1;
    return LEAT_OK;
}

static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    (void)self, (void)ctx, (void)batch;
    return LEAT_OK;
}

static const leat_param params[] = {
    {"token", LEAT_PARAM_SECRET, "", "a file with the command of the probe"}, {0}};

static const leat_outlet descriptor = {
    LEAT_OUTLET_SIZES,         .flags = LEAT_OUTLET_POSITIONS | LEAT_OUTLET_CHECKS,
    .name = "advising",        .version = "1",
    .summary = "gives advice", .params = params,
    .open = open_outlet,       .position = find_position,
    .write = write_batch,
};

const leat_outlet *leat_outlet_entry(void)
{
    return &descriptor;
}
