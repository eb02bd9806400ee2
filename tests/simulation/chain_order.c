/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operator "chain" after a sorter. Each record is a link of its key's chain and sets a timer,
 * which is a link too. So one record or timer out of its order shows in every later output.
 * judge_order.c says what must come out.
 */
#include "record/extensions/continuations.h"
#include "scenario.h"

#include <stdio.h>
#include <string.h>

enum { LAST_STEP_MS = 100 };

static bool has_second;
static int64_t first_grace_ms;

int64_t chain_order_timer_ms(int64_t timestamp_ms)
{
    return (timestamp_ms / CHAIN_TICK_MS + 2) * CHAIN_TICK_MS;
}

static bool is_first_of_two(leat_context *context)
{
    return has_second && strcmp(leat_node(context), "chain") == 0;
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
    if (is_first_of_two(context)) {
        output.key = (leat_bytes){(const char *)key.data + key.size - 1, 1};
    }
    status = leat_put(store, key, output.value);
    return status == LEAT_OK ? leat_forward(context, 0, &output) : status;
}

/* The first of two levels suspends some records before it adds their link, which must change no
   output. Many steps give a reader the time to fetch a watermark between two of them. */
static uint8_t count_steps(leat_context *context, const leat_record *record)
{
    enum { MANY_STEPS = 10 };
    if (!is_first_of_two(context)) {
        return 0;
    }
    if (scenario_is_last_time(record->timestamp_ms) || chain_ends_with(record->value, '7')) {
        return MANY_STEPS;
    }
    return chain_ends_with(record->value, CHAIN_BAD) ? 1 : 0;
}

/* The position is one byte: the number of steps that are left. */
static leat_status resume(void *self, leat_context *context, const leat_record *record,
                          leat_bytes position)
{
    const struct leat_continuations *continuations = leat_extension(context, LEAT_CONTINUATIONS);
    uint8_t left = *(const uint8_t *)position.data;
    if (left == 0) {
        return add_link(self, context, record->key, record->value);
    }
    if (scenario_is_last_time(record->timestamp_ms)) {
        chain_wait_ms(LAST_STEP_MS);
    }
    left -= 1;
    return continuations->suspend(context, record, (leat_bytes){&left, 1});
}

static leat_status process_record(void *self, leat_context *context, const leat_record *record)
{
    ensure(record->header_count == 0);
    chain_check_answer(context, record);
    chain_take_time(record->value);
    leat_status status = leat_timer_set(context, LEAT_STREAM_TIME, 1,
                                        chain_order_timer_ms(record->timestamp_ms), record->key);
    uint8_t steps = count_steps(context, record);
    status = status == LEAT_OK ? resume(self, context, record, (leat_bytes){&steps, 1}) : status;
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
    const struct leat_continuations *continuations = leat_extension(context, LEAT_CONTINUATIONS);
    (void)continuations->declare(context, resume);
    leat_declare_time(context, LEAT_TIME_RELEASES, 0);
    bool is_first = strcmp(leat_node(context), "chain") == 0;
    leat_declare_input(context, 0, LEAT_PORT_NEEDS_ORDER, is_first ? first_grace_ms : -1);
    return chain_open(context, self);
}

const leat_operator *order_chain_operator(bool second, int64_t grace_ms)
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
    first_grace_ms = grace_ms;
    return &descriptor;
}
