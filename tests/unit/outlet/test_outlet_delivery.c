/* SPDX-License-Identifier: Apache-2.0 */
/* Bad records of a sink with an outlet, and the weaker kinds of `delivery`. */
#include "tests/unit/broker/broker_steps.h"
#include "writer_case.h"

#include <criterion/criterion.h>
#include <string.h>

TestSuite(outlet_delivery, .fini = case_close);

/* ---- Bad records ---- */

/* Good ones, with bad ones at the front, in the middle and at the end; 4 of 24. */
static void send_some_bad(void)
{
    case_send_value(0, "bad");
    case_send(0, 10);
    case_send_value(0, "bad");
    case_send_value(0, "bad");
    case_send(0, 10);
    case_send_value(0, "bad");
}

Test(outlet_delivery, stops_at_a_bad_record_when_those_before_it_are_written)
{
    case_open((struct case_keys){0});
    case_send(0, 3);
    case_send_value(0, "bad");
    case_send(0, 2);
    case_expect_error("sink \"out\": topic in partition 0 offset 3: it is bad (\"on_error\" of the "
                      "sink can leave such records out)");
    case_expect_rows(3);
    cr_assert_eq(memory_position("in", 0).offset, 3);
}

Test(outlet_delivery, says_why_the_policy_of_the_file_does_not_apply)
{
    case_open((struct case_keys){.file = ",'on_error':'skip'", .sink = ",'on_error':'fail'"});
    case_send_value(0, "bad");
    case_expect_error(
        "it is bad (\"on_error\" of the sink is \"fail\", which overrides the file's)");
}

Test(outlet_delivery, skips_bad_records)
{
    case_open((struct case_keys){.sink = ",'on_error':'skip'"});
    send_some_bad();
    case_run_well();
    case_expect_rows(20);
    cr_assert_eq(case_meter(writer_case.recorder, METER_SKIPPED), 4);
    cr_assert_eq(memory_position("in", 0).offset, 24);
    case_expect_log("skipped topic in partition 0 offset 11: sink \"out\": it is bad");
    case_expect_log("skipped topic in partition 0 offset 12: sink \"out\": it is bad");
}

/* Like Redis, it undoes nothing and moves the position up to the bad record. */
static leat_status write_up_to_bad(void *self, leat_context *ctx, leat_batch *batch)
{
    leat_status status = memory_outlet.write(self, ctx, batch);
    if (status == LEAT_ERR_RECORD && batch->bad > 0) {
        leat_batch good = *batch;
        good.count = batch->bad;
        good.to.offset = batch->records[batch->bad].offset;
        good.to.hash = 0;
        cr_assert_eq(memory_outlet.write(self, ctx, &good), LEAT_OK);
    }
    return status;
}

Test(outlet_delivery, counts_the_records_that_were_written_before_a_bad_one)
{
    leat_outlet outlet = memory_outlet;
    outlet.write = write_up_to_bad;
    case_open((struct case_keys){.sink = ",'on_error':'skip'", .outlet = &outlet});
    send_some_bad();
    case_run_well();
    case_expect_rows(20);
    cr_assert_eq(case_meter(writer_case.recorder, METER_OUT), 20);
}

static leat_status fail_once_behind_bad(leat_context *ctx, const leat_batch *batch)
{
    static bool failed;
    if (failed || batch->count == 0 || batch->records[0].offset != 1) {
        return LEAT_OK;
    }
    failed = true;
    return leat_fail(ctx, LEAT_ERR_RETRY, "not now");
}

Test(outlet_delivery, skips_a_record_once_although_the_batch_behind_it_is_retried)
{
    case_open((struct case_keys){.sink = ",'on_error':'skip'"});
    send_some_bad();
    memory.before = fail_once_behind_bad;
    case_run_well();
    case_expect_rows(20);
    cr_assert_eq(case_meter(writer_case.recorder, METER_SKIPPED), 4);
}

Test(outlet_delivery, finds_bad_records_whose_numbers_are_not_told)
{
    case_open((struct case_keys){.sink = ",'on_error':'skip'"});
    send_some_bad();
    memory.no_number = true;
    case_run_well();
    case_expect_rows(20);
    cr_assert_eq(case_meter(writer_case.recorder, METER_SKIPPED), 4);
    cr_assert_leq(memory.calls, 40); /* halved, not counted down */
}

Test(outlet_delivery, does_not_wait_for_another_interval_at_each_bad_record)
{
    struct case_thread thread;
    case_open(
        (struct case_keys){.sink = ",'on_error':'skip','commit':{'interval':'10s','records':72}"});
    for (int i = 0; i < 3; i++) {
        send_some_bad();
    }
    case_start(&thread, 0);
    case_await_rows(60);
    case_stop(&thread);
}

static int64_t letters(void)
{
    struct error error = {0};
    int64_t start = 0;
    int64_t end = 0;
    must(broker_log_range(writer_case.broker, "letters", 0, &start, &end, &error));
    return end;
}

static bool passed_early;

/* The record at offset 3 is bad: the position may pass it when its letter is there. */
static leat_status see_letter(leat_context *ctx, const leat_batch *batch)
{
    (void)ctx;
    passed_early = passed_early || (batch->to.offset > 3 && letters() == 0);
    return LEAT_OK;
}

static void expect_header(const struct broker_record *record, const char *name, const char *value)
{
    for (uint32_t i = 0; i < record->header_count; i++) {
        if (strcmp(record->headers[i].name, name) == 0) {
            cr_assert(bytes_equal(record->headers[i].value, bytes_of(value)), "%s is %.*s", name,
                      (int)record->headers[i].value.size,
                      (const char *)record->headers[i].value.data);
            return;
        }
    }
    cr_assert_fail("no header %s", name);
}

Test(outlet_delivery, writes_a_bad_record_to_the_dead_letters_before_the_position_passes_it)
{
    struct consumer_event event;
    case_open((struct case_keys){.file = ",'dead_letter':'letters'",
                                 .sink = ",'on_error':'dead_letter'"});
    case_send(0, 3);
    case_send_value(0, "bad");
    case_send(0, 2);
    memory.after = see_letter;
    case_run_well();
    case_expect_rows(5);
    cr_assert_not(passed_early);
    cr_assert_eq(memory_position("in", 0).offset, 6);
    cr_assert_eq(case_meter(writer_case.recorder, METER_LETTERS), 1);
    struct consumer *reader = step_reader(writer_case.broker, "letters", 0, 0);
    step_event(reader, CASE_PATIENCE_MS, &event);
    cr_assert_eq(event.kind, CONSUMER_RECORD);
    cr_assert(bytes_equal(event.record.value, bytes_of("bad")));
    expect_header(&event.record, "leat.error.text", "it is bad");
    expect_header(&event.record, "leat.error.node", "out");
    expect_header(&event.record, "leat.error.topic", "in");
    expect_header(&event.record, "leat.error.partition", "0");
    expect_header(&event.record, "leat.error.offset", "3");
    consumer_release(reader, &event.record);
    consumer_close(reader);
}

/* ---- Positions that the group keeps ---- */

static int troubles;
static int64_t told; /* by the group, when a write began */

static leat_status note_group(leat_context *ctx, const leat_batch *batch)
{
    (void)batch;
    told = case_committed(0);
    return troubles-- > 0 ? leat_fail(ctx, LEAT_ERR_RETRY, "not now") : LEAT_OK;
}

Test(outlet_delivery, commits_behind_the_write_with_at_least_once)
{
    case_open(
        (struct case_keys){.sink = ",'delivery':'at_least_once'", .outlet = &memory_plain_outlet});
    case_send(0, 5);
    memory.before = note_group;
    troubles = 1;
    case_run_well();
    cr_assert_eq(told, 0);
    case_expect_all();
    cr_assert_eq(case_committed(0), 5);
    case_send(0, 3);
    case_run_well();
    cr_assert_eq(told, 5);
    case_expect_all();
    cr_assert_eq(memory.place_count, 0);
}

Test(outlet_delivery, writes_at_least_once_also_with_an_outlet_that_keeps_positions)
{
    case_open((struct case_keys){.sink = ",'delivery':'at_least_once'"});
    case_send(0, 5);
    case_run_well();
    case_expect_all();
    cr_assert_eq(memory.place_count, 0);
}

Test(outlet_delivery, writes_once_what_stands_before_a_bad_record_of_an_outlet_that_cannot_undo)
{
    case_open((struct case_keys){.sink = ",'delivery':'at_least_once','on_error':'skip'",
                                 .outlet = &memory_plain_outlet});
    send_some_bad();
    case_run_well();
    case_expect_rows(20);
    cr_assert_eq(case_committed(0), 24);
}

Test(outlet_delivery, commits_before_the_write_with_at_most_once)
{
    case_open((struct case_keys){.sink = ",'delivery':'at_most_once','commit':{'records':5}",
                                 .outlet = &memory_plain_outlet});
    case_send(0, 5);
    memory.before = note_group;
    troubles = 1;
    case_run_well();
    cr_assert_eq(told, 5);
    case_expect_rows(0); /* there is no second try */
    cr_assert_eq(case_meter(writer_case.recorder, METER_SKIPPED), 5);
    case_send(0, 3);
    case_run_well();
    cr_assert_eq(told, 8);
    case_expect_rows(3);
}

/* An outlet that posts one record after the other has time for three. */
static leat_status write_three(void *self, leat_context *ctx, leat_batch *batch)
{
    leat_batch some = *batch;
    some.count = batch->count < 3 ? batch->count : 3;
    leat_status status = memory_plain_outlet.write(self, ctx, &some);
    batch->written = some.count;
    return status;
}

static void expect_all_in_parts(const char *sink)
{
    leat_outlet outlet = memory_plain_outlet;
    outlet.write = write_three;
    case_open((struct case_keys){.sink = sink, .outlet = &outlet});
    case_send(0, 10);
    case_run_well();
    case_expect_all();
    cr_assert_eq(case_meter(writer_case.recorder, METER_SKIPPED), 0);
    cr_assert_eq(case_committed(0), 10);
}

Test(outlet_delivery, goes_on_at_least_once_behind_the_records_for_which_there_was_time)
{
    expect_all_in_parts(",'delivery':'at_least_once'");
}

Test(outlet_delivery, goes_on_at_most_once_behind_the_records_for_which_there_was_time)
{
    expect_all_in_parts(",'delivery':'at_most_once'");
}

static struct case_thread stopped;

static leat_status stop_it(leat_context *ctx, const leat_batch *batch)
{
    (void)ctx;
    (void)batch;
    atomic_store(&stopped.stop, 1);
    return LEAT_OK;
}

Test(outlet_delivery, loses_nothing_by_a_stop_with_at_most_once)
{
    leat_outlet outlet = memory_plain_outlet;
    outlet.write = write_three;
    case_open((struct case_keys){.sink = ",'delivery':'at_most_once'", .outlet = &outlet});
    case_send(0, 10);
    memory.before = stop_it;
    case_start(&stopped, 0);
    case_await_rows(1);
    case_stop(&stopped);
    case_run_well();
    case_expect_all();
}

Test(outlet_delivery, loses_nothing_behind_a_bad_record_that_stops_it_with_at_most_once)
{
    case_open((struct case_keys){.sink = ",'delivery':'at_most_once'"});
    send_some_bad();
    case_expect_error("offset 0: it is bad");
    case_change((struct case_keys){.sink = ",'delivery':'at_most_once','on_error':'skip'"});
    case_run_well();
    case_expect_rows(20);
}

static leat_status give_up(leat_context *ctx, const leat_batch *batch)
{
    (void)batch;
    return leat_fail(ctx, LEAT_ERR_FATAL, "no more");
}

Test(outlet_delivery, does_not_try_again_what_failed_for_good_with_at_most_once)
{
    case_open((struct case_keys){.sink = ",'delivery':'at_most_once'"});
    case_send(0, 5);
    memory.after = give_up;
    case_expect_error("no more");
    memory.after = NULL;
    case_run_well();
    case_expect_all();
}

/* ---- A service that takes one record after the other ---- */

static struct {
    int requests;
    int troubled; /* calls that followed a pause of the writer */
    int every;    /* each request with a multiple of this number fails */
    leat_status failure;
    int64_t retry_after_ms;
    int64_t failed_ms, least_pause_ms;
} service = {.least_pause_ms = INT64_MAX};

static leat_status write_to_service(void *self, leat_context *ctx, leat_batch *batch)
{
    int64_t pause_ms = leat_wall_time(ctx) - service.failed_ms;
    service.least_pause_ms = pause_ms < service.least_pause_ms ? pause_ms : service.least_pause_ms;
    service.troubled += recorder_state(writer_case.recorder) == THREAD_STALLED;
    for (size_t i = 0; i < batch->count; i++) {
        if (++service.requests % service.every == 0) {
            batch->bad = batch->written = i;
            batch->retry_after_ms = service.retry_after_ms;
            service.failed_ms = leat_wall_time(ctx);
            return leat_fail(ctx, service.failure, "refused");
        }
        leat_batch one = {.records = &batch->records[i], .count = 1};
        cr_assert_eq(memory_plain_outlet.write(self, ctx, &one), LEAT_OK);
    }
    return LEAT_OK;
}

static void open_service(const char *sink, int every, leat_status failure)
{
    static leat_outlet outlet;
    outlet = memory_plain_outlet;
    outlet.write = write_to_service;
    service.every = every;
    service.failure = failure;
    case_open((struct case_keys){.sink = sink, .outlet = &outlet});
}

Test(outlet_delivery, does_not_pause_while_the_service_accepts_records_between_its_failures)
{
    open_service(",'delivery':'at_least_once'", 10, LEAT_ERR_RETRY);
    case_send(0, 400);
    case_run_well();
    case_expect_all();
    cr_assert_eq(case_meter(writer_case.recorder, METER_RETRIES), 44);
    cr_assert_eq(service.troubled, 0);
    case_expect_log(
        "some writes fail and are tried again: sink \"out\": topic in partition 0 offset 9");
}

Test(outlet_delivery, waits_as_long_as_the_service_asks_with_at_least_once)
{
    open_service(",'delivery':'at_least_once'", 4, LEAT_ERR_RETRY);
    service.retry_after_ms = 400;
    case_send(0, 5);
    case_run_well();
    case_expect_all();
    cr_assert_geq(service.least_pause_ms, 399);
    case_expect_log("topic in partition 0 offset 3: memory_plain: refused");
}

Test(outlet_delivery, waits_as_long_as_the_service_asks_and_loses_one_record_with_at_most_once)
{
    open_service(",'delivery':'at_most_once'", 4, LEAT_ERR_RETRY);
    service.retry_after_ms = 400;
    case_send(0, 7);
    case_run_well();
    case_expect_rows(6);
    cr_assert_geq(service.least_pause_ms, 399);
    cr_assert_eq(case_meter(writer_case.recorder, METER_SKIPPED), 1);
}

static void expect_stop_without_loss(const char *sink)
{
    open_service(sink, 4, LEAT_ERR_FATAL);
    case_send(0, 6);
    case_expect_error("sink \"out\": topic in partition 0 offset 3: memory_plain: refused");
    case_run_well();
    case_expect_all();
}

Test(outlet_delivery, names_the_record_of_a_fatal_error_and_resumes_there_with_at_least_once)
{
    expect_stop_without_loss(",'delivery':'at_least_once','on_error':'skip'");
}

Test(outlet_delivery, names_the_record_of_a_fatal_error_and_resumes_there_with_at_most_once)
{
    expect_stop_without_loss(",'delivery':'at_most_once','on_error':'skip'");
}

/* ---- A connection that the server has closed ---- */

/* So many calls fail, whichever they are. */
static leat_status use_connection(leat_context *ctx, const leat_batch *batch)
{
    (void)batch;
    return troubles-- > 0 ? leat_fail(ctx, LEAT_ERR_RETRY, "the connection was lost") : LEAT_OK;
}

static leat_status ask_over_connection(void *self, leat_context *ctx, leat_position *position)
{
    leat_status status = use_connection(ctx, NULL);
    return status == LEAT_OK ? memory_outlet.position(self, ctx, position) : status;
}

Test(outlet_delivery, loses_no_batch_to_a_closed_connection_or_an_outage_with_at_most_once)
{
    leat_outlet outlet = memory_outlet;
    outlet.position = ask_over_connection;
    case_open((struct case_keys){.sink = ",'delivery':'at_most_once'", .outlet = &outlet});
    memory.before = use_connection;
    for (int failures = 1; failures <= 3; failures += 2) {
        case_send(0, 5);
        troubles = failures;
        case_run_well();
        case_expect_all();
    }
}

/* ---- Timestamps in seconds ---- */

Test(outlet_delivery, refuses_seconds_after_a_restart_until_a_record_has_had_a_time)
{
    case_open((struct case_keys){.source = ",'timestamp':'t'", .sink = ",'on_error':'skip'"});
    for (int run = 0; run < 2; run++) {
        case_send_value(0, "{\"t\":1714554300}");
        case_run_well();
        case_expect_rows(0);
    }
    case_send_value(0, "{\"t\":5}");
    case_run_well();
    case_send_value(0, "{\"t\":1714554300}");
    case_run_well();
    case_expect_rows(2);
}
