/* SPDX-License-Identifier: Apache-2.0 */
/* The loop of a sink with an outlet: answers that fail or get lost, takeovers, the end. */
#include "base/clock.h"
#include "base/log.h"
#include "outlet/positions.h"
#include "tests/unit/broker/broker_steps.h"
#include "writer_case.h"

#include <criterion/criterion.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TestSuite(outlet_writer, .fini = case_close);

static atomic_int troubles; /* so many are still to come */

static leat_status lose(leat_context *ctx, const leat_batch *batch)
{
    return batch->count > 0 && troubles-- > 0 ? leat_fail(ctx, LEAT_ERR_RETRY, "the line is cut")
                                              : LEAT_OK;
}
static leat_status move(leat_context *ctx, const leat_batch *batch)
{
    (void)ctx;
    return batch->count > 0 && troubles-- > 0 ? LEAT_MOVED : LEAT_OK;
}

Test(outlet_writer, writes_once_what_it_got_no_answer_for)
{
    case_open((struct case_keys){.sink = ",'commit':{'records':10}"});
    case_send(0, 25);
    case_send(1, 5);
    troubles = 2;
    memory.after = lose;
    case_run_well();
    case_expect_all();
    cr_assert_eq(case_meter(writer_case.recorder, METER_RETRIES), 2);
    cr_assert_eq(case_meter(writer_case.recorder, METER_OUT), 30);
    case_expect_log("nothing is written for now, it is tried again: sink \"out\": memory: the line "
                    "is cut sink=out");
    case_expect_log("it writes again sink=out");
}

Test(outlet_writer, writes_again_what_was_not_written)
{
    case_open((struct case_keys){0});
    case_send(0, 25);
    troubles = 2;
    memory.before = lose;
    case_run_well();
    case_expect_all();
}

/* A consumer whose first polls fail. */
static struct {
    struct broker_ops broker;
    struct consumer_ops consumer;
    const struct broker_ops *good_broker;
    const struct consumer_ops *good_consumer;
} away;

static enum status fail_to_poll(struct consumer *consumer, int64_t timeout_ms,
                                struct consumer_event *event, struct error *error)
{
    if (troubles-- > 0) {
        return error_set(error, STATUS_RETRY, ERROR_NO_BROKER, "no broker answers");
    }
    consumer->ops = away.good_consumer;
    return consumer_poll(consumer, timeout_ms, event, error);
}

static enum status open_consumer(struct broker *broker, const struct consumer_options *options,
                                 struct consumer **consumer, struct error *error)
{
    broker->ops = away.good_broker;
    enum status status = consumer_open(broker, options, consumer, error);
    away.good_consumer = (*consumer)->ops;
    away.consumer = *away.good_consumer;
    away.consumer.poll = fail_to_poll;
    (*consumer)->ops = &away.consumer;
    return status;
}

Test(outlet_writer, tells_that_the_broker_is_away_and_waits)
{
    case_open((struct case_keys){0});
    case_send(0, 5);
    away.good_broker = writer_case.broker->ops;
    away.broker = *away.good_broker;
    away.broker.consumer_open = open_consumer;
    writer_case.broker->ops = &away.broker;
    troubles = 2;
    int64_t began_ms = clock_monotonic_ms(clock_system());
    case_run_well();
    cr_assert_geq(clock_monotonic_ms(clock_system()) - began_ms, 200);
    case_expect_all();
    case_expect_log("no broker answers sink=out");
}

Test(outlet_writer, asks_for_the_position_when_somebody_else_moved_it)
{
    case_open((struct case_keys){0});
    case_send(0, 25);
    troubles = 1;
    memory.before = move;
    case_run_well();
    case_expect_all();
    cr_assert_eq(recorder_counter(writer_case.recorder, COUNTER_CONFLICTS), 1);
}

static leat_status refuse(leat_context *ctx, const leat_batch *batch)
{
    return batch->count > 0 ? leat_fail(ctx, LEAT_ERR_FATAL, "there is no table t") : LEAT_OK;
}

Test(outlet_writer, ends_with_the_text_of_a_failure_that_stays)
{
    case_open((struct case_keys){0});
    case_send(0, 1);
    memory.before = refuse;
    case_expect_error("sink \"out\": memory: there is no table t");
}

static leat_status refuse_nothing(leat_context *ctx, const leat_batch *batch)
{
    return batch->count == 0 ? leat_fail(ctx, LEAT_ERR_RECORD, "it is bad") : LEAT_OK;
}

Test(outlet_writer, ends_when_an_outlet_calls_a_record_bad_that_it_was_not_given)
{
    case_open((struct case_keys){0});
    memory.before = refuse_nothing;
    case_expect_error("sink \"out\": memory: it is bad");
}

static leat_status tell_password(leat_context *ctx, const leat_batch *batch)
{
    (void)batch;
    return leat_fail(ctx, LEAT_ERR_FATAL, "no login with hunter2");
}

Test(outlet_writer, hides_a_secret_in_the_text_of_an_outlet)
{
    case_open((struct case_keys){0});
    log_redact("hunter2"); /* as parameters_check does with a secret one */
    memory.before = tell_password;
    case_expect_error("memory: no login with *******");
}

/* ---- "start": "latest" after a takeover ---- */

/* Joins the group for one call of positions_resume, and returns the position. */
static int64_t resume(struct sink *sink, struct positions *positions, int32_t partition)
{
    struct error error = {0};
    struct consumer_event event;
    leat_position position = {.topic = "in", .partition = partition};
    const struct consumer_options options = {
        .group = "t/out", .topics = &position.topic, .topic_count = 1};
    int64_t start = 0;
    must(consumer_open(writer_case.broker, &options, &sink->consumer, &error));
    step_until(sink->consumer, CONSUMER_ASSIGNED, CASE_PATIENCE_MS, &event);
    must(consumer_assign(sink->consumer, NULL, 0, &error));
    must(positions_resume(positions, &position, partition == 0, &start, &error));
    consumer_close(sink->consumer);
    return position.offset;
}

/* A writer has resumed partition 2, which alone has got its first position. Returns where it begins
   partition 0, which has five records. */
static int64_t take_over_partition_0(bool recreated)
{
    struct error error = {0};
    case_open((struct case_keys){.source = ",'start':'latest'",
                                 .sink = ",'delivery':'at_least_once'",
                                 .outlet = &memory_plain_outlet});
    struct sink sink = {.options = {.graph = writer_case.graph,
                                    .outlet = writer_case.graph->outlets,
                                    .plugin = writer_case.plugin,
                                    .broker = writer_case.broker},
                        .config = writer_case.config->sinks,
                        .source = writer_case.config->sources};
    struct positions *positions = positions_create(&sink);
    const struct broker_offset first = {"in", 2, 0, ""};
    must(broker_set_offsets(writer_case.broker, "t/out", &first, 1, &error));
    cr_assert_eq(resume(&sink, positions, 2), 0);
    if (recreated) {
        must(broker_topic_delete(writer_case.broker, "in", &error));
        step_topic(writer_case.broker, "in", CASE_PARTITIONS);
    }
    case_send(0, 5);
    int64_t offset = resume(&sink, positions, 0);
    free(positions);
    return offset;
}

Test(outlet_writer, begins_at_the_end_where_a_dead_writer_left_first_positions_undone)
{
    cr_assert_eq(take_over_partition_0(false), 5);
}

Test(outlet_writer, reads_all_of_a_recreated_topic_also_if_it_never_had_partition_0)
{
    cr_assert_eq(take_over_partition_0(true), 0);
}

/* ---- How much at once ---- */

static char counts[256];

static leat_status note_count(leat_context *ctx, const leat_batch *batch)
{
    (void)ctx;
    size_t size = strlen(counts);
    if (batch->count > 0) {
        (void)snprintf(counts + size, sizeof counts - size, "%zu ", batch->count);
    }
    return LEAT_OK;
}

Test(outlet_writer, ends_a_batch_by_records)
{
    case_open((struct case_keys){.sink = ",'commit':{'records':10,'interval':'1h'}"});
    case_send(0, 25);
    memory.before = note_count;
    case_run_well();
    case_expect_all();
    cr_assert_str_eq(counts, "10 10 5 ");
}

static leat_status take_long(leat_context *ctx, const leat_batch *batch)
{
    (void)note_count(ctx, batch);
    if (batch->count <= 4) {
        return LEAT_OK;
    }
    case_pass_ms(200);
    return leat_fail(ctx, LEAT_ERR_RETRY, "out of time");
}

Test(outlet_writer, halves_a_batch_that_takes_too_long)
{
    case_open((struct case_keys){.sink = ",'timeout':'100ms','commit':{'records':16}"});
    case_send(0, 16);
    memory.before = take_long;
    case_run_well();
    case_expect_all();
    cr_assert_eq(strncmp(counts, "16 8 4 ", 7), 0, "%s", counts);
}

/* It does not tell which record is the cause. */
static leat_status hold_up(leat_context *ctx, const leat_batch *batch)
{
    for (size_t i = 0; i < batch->count && troubles > 0; i++) {
        if (batch->records[i].partition == 1 && batch->records[i].offset == 5) {
            return leat_fail(ctx, LEAT_ERR_RETRY, "the row is locked");
        }
    }
    return LEAT_OK;
}

/* Ends the backoff, and waits for the next failure. */
static void retry(const struct case_thread *thread)
{
    int64_t before = case_meter(thread->recorder, METER_RETRIES);
    case_pass_ms(5000);
    for (int ms = 0; case_meter(thread->recorder, METER_RETRIES) == before; ms++) {
        cr_assert_lt(ms, CASE_PATIENCE_MS);
        clock_sleep_ms(clock_system(), 1);
    }
}

Test(outlet_writer, names_the_record_that_holds_it_up_also_while_other_partitions_are_written)
{
    struct case_thread thread;
    case_open((struct case_keys){.sink = ",'commit':{'interval':'1ms'}"});
    case_send(1, 8);
    troubles = 1;
    memory.before = hold_up;
    case_start(&thread, 0);
    for (int tries = 0; tries < 16; tries++) {
        retry(&thread);
    }
    case_send(2, 1);
    for (int tries = 0; tries < 100 && case_meter(thread.recorder, METER_OUT) < 6; tries++) {
        retry(&thread);
    }
    cr_expect_eq(case_meter(thread.recorder, METER_OUT), 6);
    cr_expect_eq(recorder_state(thread.recorder), THREAD_STALLED);
    troubles = 0;
    case_pass_ms(5000);
    case_await_rows(9);
    case_stop(&thread);
    case_expect_all();
    case_expect_log("the writer waits at topic in partition 1 offset 5; if that record is the "
                    "cause, raise \"timeout\", or skip it by setting next_offset to 6");
    case_expect_log("it writes again");
}

static atomic_int stuck_partitions; /* So many of the first ones fail. */

static leat_status hold_up_partitions(leat_context *ctx, const leat_batch *batch)
{
    bool stuck = batch->count > 0 && batch->to.partition < stuck_partitions;
    return stuck ? leat_fail(ctx, LEAT_ERR_RETRY, "the row is locked") : LEAT_OK;
}

/* Lets the time run until the writer has failed so often, or has written a record. */
static void pass_retries(const struct case_thread *thread, int64_t count)
{
    int64_t until = case_meter(thread->recorder, METER_RETRIES) + count;
    for (int ms = 0; case_meter(thread->recorder, METER_RETRIES) < until &&
                     case_meter(thread->recorder, METER_OUT) == 0;
         ms++) {
        cr_assert_lt(ms, CASE_PATIENCE_MS);
        case_pass_ms(500);
        clock_sleep_ms(clock_system(), 1);
    }
}

Test(outlet_writer, writes_other_partitions_beside_a_stuck_one_also_with_a_long_interval)
{
    struct case_thread thread;
    case_open((struct case_keys){.sink = ",'commit':{'interval':'1m'}"});
    case_send(0, 1);
    stuck_partitions = 1;
    memory.before = hold_up_partitions;
    case_start(&thread, 0);
    pass_retries(&thread, 3);
    case_send(2, 1);
    pass_retries(&thread, 30);
    case_stop(&thread);
    case_expect_rows(1);
}

Test(outlet_writer, writes_a_partition_that_has_recovered_while_others_stay_stuck)
{
    struct case_thread thread;
    case_open((struct case_keys){.sink = ",'commit':{'interval':'1s'}"});
    for (int32_t p = 0; p < CASE_PARTITIONS; p++) {
        case_send(p, 1);
    }
    stuck_partitions = CASE_PARTITIONS;
    memory.before = hold_up_partitions;
    case_start(&thread, 0);
    pass_retries(&thread, 12);
    stuck_partitions = CASE_PARTITIONS - 1;
    pass_retries(&thread, 30);
    case_stop(&thread);
    case_expect_rows(1);
}

static leat_status hold_up_and_tell(leat_context *ctx, const leat_batch *batch)
{
    leat_status status = hold_up(ctx, batch);
    if (status != LEAT_OK) {
        ((leat_batch *)(uintptr_t)batch)->bad = (size_t)(5 - batch->records[0].offset);
    }
    return status;
}

/* Otherwise the position that the log suggests would skip them too. */
Test(outlet_writer, writes_the_records_before_one_that_the_outlet_names_as_holding_it_up)
{
    struct case_thread thread;
    case_open((struct case_keys){.sink = ",'commit':{'interval':'1ms'}"});
    case_send(1, 8);
    troubles = 1;
    memory.before = hold_up_and_tell;
    case_start(&thread, 0);
    for (int tries = 0; tries < 16; tries++) {
        retry(&thread);
    }
    case_stop(&thread);
    case_expect_log("offset 5; if that record is the cause");
    cr_expect_eq(memory_position("in", 1).offset, 5);
}

/* ---- While it runs ---- */

Test(outlet_writer, fills_again_a_database_that_is_restored_while_nothing_comes)
{
    struct case_thread thread;
    case_open((struct case_keys){0});
    case_start(&thread, 0);
    case_send(0, 4);
    case_await_rows(4);
    memory_save();
    case_send(0, 6);
    case_await_rows(10);
    memory_restore();
    case_pass_ms(10001);
    case_await_rows(10);
    case_stop(&thread);
    case_expect_all();
}

static int64_t log_start(void)
{
    struct error error = {0};
    int64_t start = 0;
    int64_t end = 0;
    must(broker_log_range(writer_case.broker, "t-out-repartition", 0, &start, &end, &error));
    return start;
}

static void await_writing(struct case_thread *thread)
{
    for (int i = 0; i < CASE_PATIENCE_MS; i++) {
        if (recorder_state(thread->recorder) == THREAD_RUNNING) {
            return;
        }
        clock_sleep_ms(clock_system(), 1);
    }
    cr_assert_fail("it does not write");
}

/* Moves the clock, and waits until the writer has done what is due then. */
static void pass(const struct case_thread *thread, int64_t ms)
{
    int64_t until_us = recorder_status(thread->recorder).heartbeat_us + ms * 1000;
    case_pass_ms(ms);
    for (int i = 0;
         i < CASE_PATIENCE_MS && recorder_status(thread->recorder).heartbeat_us < until_us; i++) {
        clock_sleep_ms(clock_system(), 1);
    }
}

Test(outlet_writer, deletes_what_it_wrote_long_ago_from_its_own_topic_also_if_it_was_started_anew)
{
    struct case_thread thread;
    case_open((struct case_keys){.source = "},'other':{'topic':'letters'",
                                 .from = "['in','other']",
                                 .sink = ",'keep':'5m'"});
    case_send(0, 5);
    for (int i = 0; i < 2; i++) {
        case_start(&thread, 0);
        case_await_rows(5);
        await_writing(&thread);
        cr_assert_eq(log_start(), 0);
        pass(&thread, 61000);
        case_stop(&thread);
        case_pass_ms(300000);
    }
    cr_assert_eq(log_start(), 5);
}

Test(outlet_writer, deletes_from_its_own_topic_also_if_no_run_lasts_a_minute)
{
    case_open((struct case_keys){.source = "},'other':{'topic':'letters'",
                                 .from = "['in','other']",
                                 .sink = ",'keep':'5m'"});
    for (int i = 0; i < 3; i++) {
        case_send(0, 5);
        case_run_well();
        case_pass_ms(300000);
    }
    cr_assert_eq(log_start(), 10);
}

Test(outlet_writer, deletes_nothing_of_its_own_topic_that_a_restored_database_lacks)
{
    struct case_thread thread;
    case_open((struct case_keys){.source = "},'other':{'topic':'letters'",
                                 .from = "['in','other']",
                                 .sink = ",'keep':'5m'"});
    memory.before = lose;
    case_start(&thread, 0);
    case_send(0, 4);
    case_await_rows(4);
    memory_save();
    case_send(0, 6);
    case_await_rows(10);
    pass(&thread, 61000); /* it notes that 10 are written */
    troubles = INT_MAX;
    memory_restore();
    pass(&thread, 301000);
    clock_sleep_ms(clock_system(), 200);
    cr_assert_leq(log_start(), 4);
    troubles = 0;
    case_pass_ms(5000);
    case_await_rows(10);
    pass(&thread, 61000);
    pass(&thread, 301000);
    cr_assert_eq(log_start(), 10);
    case_stop(&thread);
    case_expect_all();
}

Test(outlet_writer, tells_the_group_how_far_it_is)
{
    case_open((struct case_keys){0});
    case_send(0, 7);
    case_run_well();
    cr_assert_eq(case_committed(0), 7);
    cr_assert_eq(case_committed(1), 0);
}

Test(outlet_writer, ends_where_nothing_but_the_marks_of_transactions_follow)
{
    case_open((struct case_keys){0});
    struct producer *producer = step_producer(writer_case.broker, "id", CASE_PATIENCE_MS);
    step_write(producer, "in", 0, 5, CASE_PATIENCE_MS);
    producer_close(producer);
    case_run_well();
    case_expect_rows(5);
    case_run_well();
    case_expect_rows(5);
}

/* For each record that is written two more come. */
static leat_status write_one_of_many(void *self, leat_context *ctx, leat_batch *batch)
{
    leat_batch one = *batch;
    if (batch->records[0].offset > 100) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "it does not end");
    }
    case_send(0, 2);
    case_pass_ms(5);
    one.count = batch->written = 1;
    return memory_plain_outlet.write(self, ctx, &one);
}

Test(outlet_writer, ends_although_records_come_faster_than_it_writes)
{
    leat_outlet outlet = memory_plain_outlet;
    outlet.write = write_one_of_many;
    case_open((struct case_keys){.sink = ",'delivery':'at_least_once','commit':{'records':5}",
                                 .outlet = &outlet});
    case_send(0, 10);
    case_run_well();
    cr_assert_geq(memory.row_count, 10);
}

Test(outlet_writer, shares_partitions_with_a_second_writer_and_takes_them_back)
{
    struct case_thread first;
    struct case_thread second;
    size_t rows = 0;
    case_open((struct case_keys){.file = ",'broker':{'membership':'dynamic'}",
                                 .sink = ",'commit':{'interval':'1ms'}"});
    case_start(&first, 0);
    for (int round = 0; round < 3; round++) {
        for (int32_t p = 0; p < CASE_PARTITIONS; p++, rows += 50) {
            case_send(p, 50);
        }
        if (round == 0) {
            case_start(&second, 1);
            await_writing(&second);
        } else if (round == 1) {
            case_await_rows(rows);
            case_stop(&first);
        }
    }
    case_await_rows(rows);
    case_stop(&second);
    case_expect_all();
    cr_assert_gt(first.written, 0);
    cr_assert_gt(second.written, 50);
}

static leat_status call_shared(leat_context *ctx, const leat_batch *batch)
{
    (void)batch;
    cr_assert_null(leat_shared(ctx, NULL, NULL));
    return LEAT_OK;
}

Test(outlet_writer, a_call_that_is_for_operators_stops_the_sink_with_its_name)
{
    case_open((struct case_keys){0});
    memory.before = call_shared;
    case_send(0, 1);
    case_expect_error("leat_shared is for operators, and a sink plugin cannot call it");
}
