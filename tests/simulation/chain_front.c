/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operator in front of the windows, for each enum front. None of them may change which records
 * are late or which windows close, so judge_windows.c stays the oracle of all.
 */
#include "scenario.h"

#include <string.h>

enum { STREAM, TABLE };

static leat_status declare_table(leat_context *context, void **self)
{
    (void)self;
    leat_declare_time(context, LEAT_TIME_LOOKUP, TABLE);
    return LEAT_OK;
}

static leat_status declare_assigning(leat_context *context, void **self)
{
    (void)self;
    leat_declare_time(context, LEAT_TIME_ASSIGNS, 0);
    return LEAT_OK;
}

/* Leaves out rows and tombstones. */
static leat_status pass(void *self, leat_context *context, const leat_record *record)
{
    (void)self;
    return record->input == TABLE || record->value.data == NULL ? LEAT_OK
                                                                : leat_forward(context, 0, record);
}

static leat_status open_rows(leat_context *context, void **self)
{
    leat_declare_time(context, LEAT_TIME_LOOKUP, TABLE);
    return leat_store_open(context, "rows", (leat_store **)self);
}

static leat_status look_up(void *self, leat_context *context, const leat_record *record)
{
    leat_bytes row;
    if (record->input == TABLE) {
        return leat_put(self, record->value, record->key);
    }
    if (strcmp(record->topic, "in") == 0 && record->offset % FRONT_ROW_EVERY == 0) {
        leat_status status = leat_get(self, record->value, &row);
        if (status != LEAT_OK) {
            return status == LEAT_NOT_FOUND
                       ? leat_fail(context, LEAT_ERR_FATAL, "the record has overtaken its row")
                       : status;
        }
    }
    return leat_forward(context, 0, record);
}

static leat_status branch(void *self, leat_context *context, const leat_record *record)
{
    (void)self;
    return leat_forward(context, (uint32_t)(record->offset % 2), record);
}

static leat_status assign(void *self, leat_context *context, const leat_record *record)
{
    leat_record dated = *record;
    (void)self;
    dated.timestamp_ms -= FRONT_ARRIVAL_MS;
    return leat_forward(context, 0, &dated);
}

static leat_status no_timer(void *self, leat_context *context, const leat_timer *timer)
{
    (void)self, (void)timer;
    return leat_fail(context, LEAT_ERR_FATAL, "it sets no timer");
}

const leat_operator *front_operator(enum front front)
{
    static const leat_port inputs[] = {{"in", "the stream"}, {"table", "its rows"}, {0}};
    static const leat_port outputs[] = {{"out", "records"}, {"round", "every second one"}, {0}};
    static const leat_store_spec stores[] = {{"rows", "the value of a row -> its key", 0}, {0}};
#define FRONT LEAT_OPERATOR_SIZES, .name = "front", .version = "1", .summary = "before the windows"
    static const leat_operator fronts[FRONT_KINDS] = {
        [FRONT_TABLE] = {FRONT, .inputs = inputs, .init = declare_table, .process = pass},
        [FRONT_WAIT] = {FRONT, .inputs = inputs, .init = declare_table, .process = pass,
                        .timer = no_timer},
        [FRONT_DIAMOND] = {FRONT, .outputs = outputs, .process = branch},
        [FRONT_TOMBSTONES] = {FRONT, .process = pass},
        [FRONT_ASSIGNS] = {FRONT, .init = declare_assigning, .process = assign},
        [FRONT_REGROUPED] = {FRONT, .inputs = inputs, .stores = stores, .init = open_rows,
                             .process = look_up},
    };
    ensure(front != FRONT_NONE);
    return &fronts[front];
}

const leat_operator *front_part_operator(void)
{
    static const leat_operator part = {FRONT, .process = pass};
    return &part;
}
