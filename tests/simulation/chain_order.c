/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operator "chain" after a sorter. Each record is a link of its key's chain and sets a timer,
 * which is a link too. So one record or timer out of its order shows in every later output.
 * judge_order.c says what must come out.
 */
#include "scenario.h"

#include <stdio.h>
#include <string.h>

static bool has_second;

int64_t chain_order_timer_ms(int64_t timestamp_ms)
{
    return (timestamp_ms / CHAIN_TICK_MS + 2) * CHAIN_TICK_MS;
}

/* The first of two levels takes the last letter as the new key, so that several tasks feed one. */
static leat_status add_link(leat_store *store, leat_context *context, leat_bytes key,
                            leat_bytes link)
{
    char text[CHAIN_TEXT_SIZE] = "";
    leat_bytes old = {"", 0};
    leat_status status = leat_get(store, key, &old);
    if (status != LEAT_OK && status != LEAT_NOT_FOUND) {
        return status;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)old.size, (const char *)old.data);
    chain_next(text, link.data, link.size);
    leat_record output = {.key = key, .value = {text, strlen(text)}};
    if (has_second && strcmp(leat_node(context), "chain") == 0) {
        output.key = (leat_bytes){(const char *)key.data + key.size - 1, 1};
    }
    status = leat_put(store, key, output.value);
    return status == LEAT_OK ? leat_forward(context, 0, &output) : status;
}

static leat_status process_record(void *self, leat_context *context, const leat_record *record)
{
    ensure(record->header_count == 0);
    chain_check_answer(context, record);
    chain_take_time(record->value);
    leat_status status = leat_timer_set(context, LEAT_STREAM_TIME, 1,
                                        chain_order_timer_ms(record->timestamp_ms), record->key);
    status = status == LEAT_OK ? add_link(self, context, record->key, record->value) : status;
    if (status == LEAT_OK && chain_ends_with(record->value, CHAIN_BAD)) {
        return leat_fail(context, LEAT_ERR_RECORD, "bad after all that it did");
    }
    return status;
}

static leat_status run_timer(void *self, leat_context *context, const leat_timer *timer)
{
    return add_link(self, context, timer->key, (leat_bytes){CHAIN_TIMER, strlen(CHAIN_TIMER)});
}

static leat_status open_ordered(leat_context *context, void **self)
{
    leat_declare_time(context, LEAT_TIME_RELEASES, 0);
    leat_declare_input(context, 0, LEAT_PORT_NEEDS_ORDER, -1);
    return chain_open(context, self);
}

const leat_operator *order_chain_operator(bool second)
{
    static const leat_store_spec stores[] = {{"state", "count and checksum per key", 0}, {0}};
    static const leat_port outputs[] = {{"out", "each link"}, {"late", "nothing"}, {0}};
    static const leat_operator descriptor = {
        LEAT_OPERATOR_SIZES,
        .name = "chain",
        .version = "1",
        .summary = "count and checksum of a key's records and timers in order",
        .outputs = outputs,
        .stores = stores,
        .init = open_ordered,
        .process = process_record,
        .timer = run_timer,
    };
    has_second = second;
    return &descriptor;
}
