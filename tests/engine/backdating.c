/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An operator for plan.py. A minute after each record, a timer forwards the record's key with the
 * record's timestamp to both outputs. The operator does not declare that delay.
 */
#include "leat/operator.h"

enum { DELAY_MS = 60000 };

static leat_status backdating_process(void *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, record->timestamp_ms + DELAY_MS + 1,
                          record->key);
}

static leat_status backdating_timer(void *self, leat_context *ctx, const leat_timer *timer)
{
    (void)self;
    leat_record result = {timer->key, {"{}", 2}, .timestamp_ms = timer->time_ms - DELAY_MS - 1};
    leat_status status = leat_forward(ctx, 0, &result);
    return status == LEAT_OK ? leat_forward(ctx, 1, &result) : status;
}

static const leat_port outputs[] = {{"first", "", false}, {"second", "", false}, {0}};

static const leat_operator backdating = {
    LEAT_OPERATOR_SIZES,
    .name = "backdating",
    .version = "1",
    .summary = "forwards keys a minute after their time",
    .outputs = outputs,
    .process = backdating_process,
    .timer = backdating_timer,
};

const leat_operator *leat_operator_entry(void)
{
    return &backdating;
}
