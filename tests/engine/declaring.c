/* SPDX-License-Identifier: Apache-2.0 */
/* An operator for plan.py: it declares what its parameters say, and passes records on. */
#include "leat/operator.h"

static leat_status declaring_init(leat_context *ctx, void **self)
{
    (void)self;
    if (leat_param_given(ctx, "input_flags")) {
        leat_declare_input(ctx, 0, (uint32_t)leat_param_int(ctx, "input_flags"),
                           leat_param_int(ctx, "grace"));
    }
    leat_declare_output(ctx, 0, (uint32_t)leat_param_int(ctx, "output_flags"),
                        leat_param_int(ctx, "delay"));
    if (leat_param_given(ctx, "note")) {
        leat_declare_note(ctx, leat_param_string(ctx, "note"));
    }
    if (leat_param_given(ctx, "period")) {
        leat_warn_once(ctx, "period", "its period is %lld",
                       (long long)leat_param_int(ctx, "period"));
    }
    return LEAT_OK;
}

static leat_status declaring_process(void *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    if (leat_param_bool(ctx, "too_late")) {
        leat_declare_output(ctx, 0, 0, 0);
    }
    return leat_forward(ctx, 0, record);
}

static leat_status declaring_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    (void)self;
    (void)ctx;
    (void)timer;
    return LEAT_OK;
}

static const leat_param params[] = {
    {"input_flags", LEAT_PARAM_INT, "0", "the input is declared only if this is given"},
    {"grace", LEAT_PARAM_INT, "-1", ""},
    {"output_flags", LEAT_PARAM_INT, "0", ""},
    {"delay", LEAT_PARAM_INT, "0", ""},
    {"field", LEAT_PARAM_STRING, "", "it has no effect, unlike that of `distinct`"},
    {"note", LEAT_PARAM_STRING, "", ""},
    {"period", LEAT_PARAM_PERIOD, "1y", "init warns with its value"},
    {"too_late", LEAT_PARAM_BOOL, "false", "it declares its output in process"},
    {0},
};

static const leat_store_spec stores[] = {{"unused", "nothing", 0}, {0}};

/* It has the name of the shipped operator, which must not mean anything to the host. */
static const leat_operator declaring = {
    LEAT_OPERATOR_SIZES,      .name = "aggregate",
    .version = "1",           .summary = "declares what its parameters say",
    .params = params,         .stores = stores,
    .init = declaring_init,   .process = declaring_process,
    .timer = declaring_timer,
};

const leat_operator *leat_operator_entry(void)
{
    return &declaring;
}
