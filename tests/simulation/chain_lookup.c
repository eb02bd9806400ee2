/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operators of a lookup in a table that the job computes (docs/internals/protocol.md, S9 to
 * S11). The table gives each row LOOKUP_DELAY_MS after its time. The join stores the latest time
 * that it has looked up, and stops the run if a row of that time or an earlier one comes
 * afterwards.
 */
#include "scenario.h"

enum { STREAM, TABLE };

static const leat_store_spec stores[] = {{"state", "the latest time that was looked up", 0}, {0}};

/* ---- The table ---- */

static leat_status open_table(leat_context *context, void **self)
{
    (void)self;
    leat_declare_time(context, LEAT_TIME_RELEASES, 0);
    leat_declare_input(context, 0, 0, LOOKUP_DELAY_MS);
    leat_declare_output(context, 0, 0, LOOKUP_DELAY_MS);
    return LEAT_OK;
}

static leat_status hold_row(void *self, leat_context *context, const leat_record *record)
{
    (void)self;
    return chain_ends_with(record->value, LOOKUP_NO_ROW)
               ? LEAT_OK
               : leat_timer_set(context, LEAT_STREAM_TIME, 1,
                                record->timestamp_ms + LOOKUP_DELAY_MS + 1, record->key);
}

static leat_status release_row(void *self, leat_context *context, const leat_timer *timer)
{
    const leat_record row = {.key = timer->key,
                             .value = {"row", 3},
                             .timestamp_ms = timer->time_ms - LOOKUP_DELAY_MS - 1};
    (void)self;
    return leat_forward(context, 0, &row);
}

const leat_operator *lookup_table_operator(void)
{
    static const leat_port outputs[] = {{"out", "the rows"}, {"late", "nothing"}, {0}};
    static const leat_operator descriptor = {
        LEAT_OPERATOR_SIZES,      .name = "chain",     .version = "1",
        .summary = "delays rows", .outputs = outputs,  .stores = stores,
        .init = open_table,       .process = hold_row, .timer = release_row,
    };
    return &descriptor;
}

/* ---- The join ---- */

static leat_status open_join(leat_context *context, void **self)
{
    leat_declare_time(context, LEAT_TIME_LOOKUP, TABLE);
    leat_declare_input(context, STREAM, 0, LOOKUP_DELAY_MS); /* It picks rows by time. */
    return leat_store_open(context, "state", (leat_store **)self);
}

static leat_status look_up(void *self, leat_context *context, const leat_record *record)
{
    const leat_bytes key = {"latest", 6};
    leat_bytes stored;
    leat_status status = leat_get(self, key, &stored);
    if (status != LEAT_OK && status != LEAT_NOT_FOUND) {
        return status;
    }
    int64_t latest_ms = status == LEAT_OK ? (int64_t)get_u64(stored.data) : 0;
    if (record->input == TABLE) {
        return record->timestamp_ms > latest_ms
                   ? LEAT_OK
                   : leat_fail(context, LEAT_ERR_FATAL, "a record has overtaken its row");
    }
    uint8_t latest[8];
    chain_take_time(record->value);
    put_u64(latest, (uint64_t)larger(latest_ms, record->timestamp_ms));
    status = leat_put(self, key, (leat_bytes){latest, sizeof latest});
    return status == LEAT_OK ? leat_forward(context, 0, record) : status;
}

const leat_operator *lookup_join_operator(void)
{
    static const leat_port inputs[] = {{"in", "the stream"}, {"table", "its rows"}, {0}};
    static const leat_operator descriptor = {
        LEAT_OPERATOR_SIZES, .name = "front",
        .version = "1",      .summary = "looks rows up by time",
        .inputs = inputs,    .stores = stores,
        .init = open_join,   .process = look_up,
    };
    return &descriptor;
}
