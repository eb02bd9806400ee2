/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operator in front of the windows, for each enum front. None of them may change which records
 * are late or which windows close, so judge_windows.c stays the oracle of all.
 */
#include "record/extensions/partials.h"
#include "record/extensions/timer_roles.h"
#include "scenario.h"

#include <string.h>

enum { STREAM, TABLE };

static bool sends_partials;

/* Does what part_combine does for `aggregate`: a record that is bad, slow or late goes whole. */
static leat_status forward(leat_context *context, const leat_record *record)
{
    if (!sends_partials || chain_ends_with(record->value, CHAIN_BAD) ||
        chain_ends_with(record->value, CHAIN_SLOW) ||
        chain_window_closes_ms(chain_window(record->timestamp_ms)) <= leat_stream_time(context)) {
        return leat_forward(context, 0, record);
    }
    uint8_t partials[PARTIALS_HEAD_SIZE + 8 + CHAIN_NAME_SIZE] = PARTIALS_MAGIC;
    ensure(record->value.size < CHAIN_NAME_SIZE);
    partials[PARTIALS_MAGIC_SIZE] = PARTIALS_COMBINABLE;
    put_u64(partials + PARTIALS_HEAD_SIZE, (uint64_t)record->timestamp_ms);
    memcpy(partials + PARTIALS_HEAD_SIZE + 8, record->value.data, record->value.size);
    leat_record reduced = *record;
    reduced.value = (leat_bytes){partials, PARTIALS_HEAD_SIZE + 8 + record->value.size + 1};
    return leat_forward(context, 0, &reduced);
}

static leat_status declare_table(leat_context *context, void **self)
{
    (void)self;
    leat_declare_time(context, LEAT_TIME_LOOKUP, TABLE);
    return LEAT_OK;
}

/* Declares itself as `join_table` does. A table would not move the timers of a user's plugin. */
static leat_status declare_waiting(leat_context *context, void **self)
{
    leat_declare_timer_roles(context, (struct leat_timer_roles){0});
    return declare_table(context, self);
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
                                                                : forward(context, record);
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
    return forward(context, record);
}

static leat_status branch(void *self, leat_context *context, const leat_record *record)
{
    (void)self;
    return record->offset % 2 == 0 ? forward(context, record) : leat_forward(context, 1, record);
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

const leat_operator *front_operator(enum front front, bool combines)
{
    static const leat_port inputs[] = {{"in", "the stream"}, {"table", "its rows"}, {0}};
    static const leat_port outputs[] = {{"out", "records"}, {"round", "every second one"}, {0}};
    static const leat_store_spec stores[] = {{"rows", "the value of a row -> its key", 0}, {0}};
#define FRONT LEAT_OPERATOR_SIZES, .name = "front", .version = "1", .summary = "before the windows"
    static const leat_operator fronts[FRONT_KINDS] = {
        [FRONT_TABLE] = {FRONT, .inputs = inputs, .init = declare_table, .process = pass},
        [FRONT_WAIT] = {FRONT, .inputs = inputs, .init = declare_waiting, .process = pass,
                        .timer = no_timer},
        [FRONT_DIAMOND] = {FRONT, .outputs = outputs, .process = branch},
        [FRONT_TOMBSTONES] = {FRONT, .process = pass},
        [FRONT_ASSIGNS] = {FRONT, .init = declare_assigning, .process = assign},
        [FRONT_REGROUPED] = {FRONT, .inputs = inputs, .stores = stores, .init = open_rows,
                             .process = look_up},
    };
    ensure(front != FRONT_NONE);
    sends_partials = combines;
    return front == FRONT_LOOKUP ? lookup_join_operator() : &fronts[front];
}

static leat_status pass_row(void *self, leat_context *context, const leat_record *record)
{
    (void)self;
    return leat_forward(context, 0, record);
}

const leat_operator *front_part_operator(void)
{
    static const leat_operator part = {FRONT, .process = pass_row};
    return &part;
}
