/* SPDX-License-Identifier: Apache-2.0 */
/* An operator for time_warnings.py: it passes its events on, and ignores the rows of its table. */
#include "leat/operator.h"

#ifndef FIRST
#define FIRST false
#endif

enum { EVENTS, ROWS };

static leat_status listing_init(leat_context *ctx, void **self)
{
    (void)self;
    if (leat_param_bool(ctx, "declares")) {
        leat_declare_input(ctx, EVENTS, 0, INT64_MAX);
        leat_declare_input(ctx, ROWS, leat_param_bool(ctx, "has_rows") ? LEAT_PORT_TABLE : 0,
                           INT64_MAX);
    }
    leat_declare_output(ctx, 0, LEAT_PORT_KEEPS_KEY, 0);
    if (!leat_param_bool(ctx, "timed")) {
        leat_declare_time(ctx, LEAT_TIME_UNUSED, 0);
    }
    if (leat_param_bool(ctx, "looks_up")) {
        leat_declare_time(ctx, LEAT_TIME_LOOKUP, ROWS);
    }
    return LEAT_OK;
}

static leat_status listing_process(void *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    return record->input == EVENTS ? leat_forward(ctx, 0, record) : LEAT_OK;
}

static leat_status listing_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    (void)self;
    (void)ctx;
    (void)timer;
    return LEAT_OK;
}

static const leat_param params[] = {
    {"declares", LEAT_PARAM_BOOL, "true", "it declares its inputs"},
    {"has_rows", LEAT_PARAM_BOOL, "false", "it declares the second input as a table"},
    {"looks_up", LEAT_PARAM_BOOL, "false", "it declares the second input as a lookup table"},
    {"timed", LEAT_PARAM_BOOL, "false", "its timers use event time"},
    {0},
};

static const leat_port inputs[] = {{.name = "events"}, {.name = "rows", .first = FIRST}, {0}};

static const leat_store_spec stores[] = {{"rows", "it stays empty", 0}, {0}};

static const leat_operator listing = {
    LEAT_OPERATOR_HEAD,   .name = "listing",          .params = params,       .inputs = inputs,
    .init = listing_init, .process = listing_process, .timer = listing_timer, .stores = stores,
};

const leat_operator *leat_operator_entry(void)
{
    return &listing;
}
