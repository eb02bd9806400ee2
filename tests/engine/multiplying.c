/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A user's operator that knows nothing of limits. A record's value is a count, and the operator
 * forwards that many results and ignores their status. With `timer`, a timer forwards them. With
 * `writes`, it writes that many keys in place of all results but three. With `hourly`, each tick of
 * a schedule forwards the results of the last record.
 */
#include "leat/operator.h"

#include <stdlib.h>
#include <string.h>

static leat_status init(leat_context *ctx, void **self)
{
    if (leat_param_bool(ctx, "hourly")) {
        (void)leat_schedule(ctx, LEAT_STREAM_TIME, 3600000, 0);
    }
    return leat_store_open(ctx, "keys", (leat_store **)self);
}

static leat_status multiply(void *self, leat_context *ctx, leat_bytes text)
{
    char digits[32] = {0};
    memcpy(digits, text.data, text.size < sizeof digits ? text.size : sizeof digits - 1);
    const leat_record result = {.key = text, .value = text};
    bool writes = leat_param_bool(ctx, "writes");
    long count = strtol(digits, NULL, 10);
    for (long i = 0; i < count; i++) {
        if (writes && i > 1 && i < count - 1) {
            (void)leat_put(self, (leat_bytes){&i, sizeof i}, text);
        } else {
            (void)leat_forward(ctx, 0, &result);
        }
    }
    return LEAT_OK;
}

static leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    if (leat_param_bool(ctx, "hourly")) {
        return leat_put(self, (leat_bytes){"n", 1}, record->value);
    }
    return leat_param_bool(ctx, "timer") ? leat_timer_set(ctx, LEAT_WALL_TIME, 0, 0, record->value)
                                         : multiply(self, ctx, record->value);
}

static leat_status timer(void *self, leat_context *ctx, const leat_timer *due)
{
    leat_bytes count = due->key;
    leat_status status =
        leat_param_bool(ctx, "hourly") ? leat_get(self, (leat_bytes){"n", 1}, &count) : LEAT_OK;
    return status == LEAT_OK ? multiply(self, ctx, count) : status;
}

static const leat_param params[] = {{"timer", LEAT_PARAM_BOOL, "false", "forward from a timer"},
                                    {"writes", LEAT_PARAM_BOOL, "false", "write instead"},
                                    {"hourly", LEAT_PARAM_BOOL, "false", "forward from a schedule"},
                                    {0}};
static const leat_store_spec stores[] = {{"keys", "a number -> the count", 0}, {0}};
static const leat_operator multiplying = {
    LEAT_OPERATOR_SIZES, .name = "multiplying", .version = "1.0", .summary = "gives many results",
    .params = params,    .stores = stores,      .init = init,     .process = process,
    .timer = timer,
};

const leat_operator *leat_operator_entry(void)
{
    return &multiplying;
}
