/* SPDX-License-Identifier: Apache-2.0 */
/* What a task reads: in which order, with which time, and how much of it. */
#include "engine/offset_metadata.h"
#include "engine_run.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

static struct run run;

static void set_up(void)
{
    run_init(&run);
    run_topic(&run, "l", 1);
    run_topic(&run, "r", 1);
    run_topic(&run, "out", 1);
}
static void clean_up(void)
{
    run_finish(&run);
}
TestSuite(engine_inputs, .init = set_up, .fini = clean_up, .timeout = 300);

/* ---- Two sources ---- */

Test(engine_inputs, that_are_silent_are_not_waited_for_by_timers)
{
    run_topology(&run,
                 "'sources': {'sl': {'topic': 'l'}, 'sr': {'topic': 'r'}}, 'operators': {'n': "
                 "{'use': 'script', 'from': ['sl', 'sr']}}, 'sinks': {'k': {'topic': 'out', "
                 "'from': 'n'}}");
    run_start(&run, NULL);
    run_send(&run, "r", 0, 500, "k", "fwd old");
    run_await(&run, "out", 1);
    run_send(&run, "l", 0, 1000, "k", "set s 1 1500 t;fwd set");
    run_send(&run, "l", 0, 2000, "k", "fwd next");
    run_await(&run, "out", 4);
    run_expect(&run, "out", "k=old\nk=set\nt=stream 1 1500 t\nk=next\n");
    cr_assert_eq(run_signal(&run, SIGTERM), 0, "%s", run.log);
}

/* ---- Of a task that also writes them ---- */

Test(engine_inputs, that_their_own_readers_write_have_a_watermark_like_any_other)
{
    run_topology(&run,
                 "'sources': {'s': {'topic': 'l'}}, 'repartitions': {'by': {'from': 's'}, "
                 "'again': {'from': 'n'}}, 'operators': {'n': {'use': 'pure', 'from': 'by', "
                 "'params': {'do': 'pass'}}, 'w': {'use': 'script', 'from': 'again', 'params': "
                 "{'do': 'stream'}}}, 'sinks': {'k': {'topic': 'out', 'from': "
                 "['n', 'w']}}");
    run_send(&run, "l", 0, 1000, "k", "one");
    run_all(&run, NULL);
    run_expect(&run, "out", "k=one\nk=1000\n");
    cr_expect_eq(run_count_log(&run, "level=warn"), 0, "%s", run.log);
}

/* ---- Times from the data ---- */

Test(engine_inputs,
     which_a_node_makes_older_keep_their_time_behind_a_repartition_and_one_warning_says_so)
{
    run_topology(&run, "'sources': {'s': {'topic': 'l'}}, 'operators': {"
                       "'n': {'use': 'script', 'from': 's'}, 'same': {'use': 'pure', 'from': 'n', "
                       "'params': {'do': 'pass'}}, 'w': {'use': 'script', 'from': 'by', 'params': "
                       "{'do': 'stream'}}}, 'repartitions': {'by': {'from': 'same'}},"
                       "'sinks': {'k': {'topic': 'out', 'from': 'w'}}");
    run_send(&run, "l", 0, 1000, "k", "fwd one");
    run_send(&run, "l", 0, 2000, "k", "at 500;fwd older;at 600;fwd again");
    run_all(&run, NULL);
    run_expect(&run, "out", "k=1000\nk=2000\nk=2000\n");
    run_expect_log(&run, "node \"n\" gives records an older timestamp");
    cr_expect_eq(run_count_log(&run, "older timestamp"), 1, "%s", run.log);
}

Test(engine_inputs, are_dated_by_a_field_and_merged_by_that)
{
    run_topology(&run, "'sources': {'sl': {'topic': 'l', 'timestamp': 'at'}, 'sr': {'topic': 'r', "
                       "'timestamp': 'meta.at'}}, 'operators': {'n': {'use': 'pure', 'from': "
                       "['sl', 'sr'], 'params': {'do': 'when'}}},"
                       "'sinks': {'k': {'topic': 'out', 'from': 'n'}}");
    run_send(&run, "l", 0, 9000, "k", "{\"at\": 1000}");
    run_send(&run, "l", 0, 9000, "k", "{\"at\": \"1970-01-01T00:00:03Z\"}");
    run_send(&run, "r", 0, 1, "k", "{\"meta\": {\"at\": 2000}}");
    run_send(&run, "r", 0, 4000, "k", NULL);
    run_all(&run, NULL);
    run_expect(&run, "out", "k=1000\nk=2000\nk=3000\nk=4000\n");
}

Test(engine_inputs, without_a_good_time_are_bad_records_and_leave_stream_time_alone)
{
    run_topic(&run, "dead", 1);
    run_topology(&run,
                 "'on_error': 'dead_letter', 'dead_letter': 'dead', 'sources': {'s': {'topic': "
                 "'l', 'timestamp': 'at'}}, 'operators': {'n': {'use': 'script', 'from': 's', "
                 "'on_error': 'fail', 'params': {'do': 'stream'}}}, 'sinks': {'k': {'topic': "
                 "'out', 'from': 'n'}}");
    run_send(&run, "l", 0, 100, "k", "{\"at\": 1000}");
    run_send(&run, "l", 0, 100, "k", "{\"at\": \"soon\"}");
    run_send(&run, "l", 0, 100, "k", "{\"at\": \"2999-01-01T00:00:00Z\"}");
    run_send(&run, "l", 0, 100, "k", "{\"at\": 1001}");
    run_all(&run, NULL);
    run_expect(&run, "out", "k=1000\nk=1001\n");
    run.whole = true;
    const char *found = run_output(&run, "dead");
    cr_expect_not_null(
        strstr(found,
               "k={\"at\": \"soon\"} @100 one=a?b two=null leat.error.text=timestamp \"at\": "
               "expected ms since 1970 or a date like \"2024-05-01T12:00:00Z\", found "
               "\"soon\" leat.error.node=s leat.error.application=t leat.error.topic=l "
               "leat.error.partition=0 leat.error.offset=1 leat.error.attempts=1\n"),
        "%s", found);
    cr_expect_not_null(strstr(found, " ms ahead of the clock"), "%s", found);
    run_send(&run, "l", 0, 100, "k", "{}");
    cr_assert_eq(run_to_end(&run, "--set on_error=fail"), 1);
    run_expect_log(&run, "topology: topic l partition 0 offset 4: node \"s\": timestamp \"at\": ");
}

Test(engine_inputs, may_have_a_limit_for_their_own_time_too)
{
    run_topology(&run, "'on_error': 'skip', 'sources': {'s': {'topic': 'l', 'max_ahead': '1h'}}, "
                       "'sinks': {'k': {'topic': 'out', 'from': 's'}}");
    run_send(&run, "l", 0, INT64_C(32472144000000), "k", "2999");
    run_send(&run, "l", 0, 100, "k", "1970");
    run_all(&run, NULL);
    run_expect(&run, "out", "k=1970\n");
    run_all(&run, "--set application=u --set sources.s.max_ahead=0ms");
    run_expect(&run, "out", "k=1970\nk=2999\nk=1970\n");
}

/* By their own times the bad ones would come last, and hold up what lies behind them. */
Test(engine_inputs, without_a_good_time_do_not_stop_their_partition)
{
    run_topology(&run, "'on_error': 'skip', 'sources': {'sl': {'topic': 'l', 'timestamp': 'at'}, "
                       "'sr': {'topic': 'r', 'idle': '1h'}}, 'operators': {'n': {'use': 'pure', "
                       "'from': ['sl', 'sr'], 'params': {'do': 'when'}}},"
                       "'sinks': {'k': {'topic': 'out', 'from': 'n'}}");
    run_send(&run, "l", 0, 9000, "k", "no time");
    run_send(&run, "l", 0, INT64_C(32472144000000), "k", NULL);
    run_send(&run, "l", 0, 9000, "k", "{\"at\": 100}");
    run_send(&run, "r", 0, 200, "k", "x");
    run_start(&run, NULL);
    run_await(&run, "out", 2);
    cr_assert_eq(run_signal(&run, SIGTERM), 0);
    run_expect(&run, "out", "k=100\nk=200\n");
}

/* ---- Small tables ---- */

Test(engine_inputs, of_a_repartition_to_all_reach_every_task)
{
    run_topic(&run, "in", 1);
    run_topology(&run,
                 "'sources': {'s': {'topic': 'in'}, 'table': {'topic': 'r'}}, "
                 "'repartitions': {'by_key': {'from': 's', 'partitions': 3}, 'all': {'from': "
                 "'table', 'partition': 'all'}}, 'operators': {'n': {'use': 'script', 'from': "
                 "{'left': 'by_key', 'right': 'all'}}}, 'sinks': {'k': {'topic': 'out', "
                 "'from': 'n'}}");
    run_send(&run, "r", 0, 100, "k", "put a x 1");
    run_all(&run, NULL);
    run_expect_log(&run, "created topic=t-all-repartition partitions=3");
    for (const char *key = "abcdefgh"; *key != 0; key++) {
        run_send(&run, "in", 0, 200, (char[]){*key, 0}, "get a x;part");
    }
    run_all(&run, NULL);
    const char *found = run_output(&run, "out");
    for (int part = 0; part < 3; part++) {
        char expected[16];
        (void)snprintf(expected, sizeof expected, "=n %d\n", part);
        cr_expect_not_null(strstr(found, expected), "%s", found);
    }
    cr_expect_null(strstr(found, "null"), "%s", found);
}

Test(engine_inputs, of_a_repartition_are_waited_for_as_long_as_idle_says)
{
    run_topology(&run, "'sources': {'sl': {'topic': 'l'}, 'sr': {'topic': 'r'}}, 'repartitions': "
                       "{'g': {'from': 'sr', 'idle': '700ms'}}, 'operators': {'n': {'use': 'pure', "
                       "'from': {'left': 'sl', 'right': 'g'}}}, 'sinks': {'k': {'topic': 'out', "
                       "'from': 'n'}}");
    run_send(&run, "l", 0, 500, "k", "fwd one");
    run_start(&run, NULL);
    run_await_log(&run, "running");
    run_send(&run, "r", 0, 100, "k", "fwd earlier");
    run_await(&run, "out", 2);
    cr_assert_eq(run_signal(&run, SIGTERM), 0);
    run_expect(&run, "out", "k=earlier\nk=one\n");
}

/* ---- Read first ---- */

/* The table is newer than the stream, so by time it would come last. */
Test(engine_inputs, that_are_read_first_fill_a_table_before_a_new_task_begins)
{
    run_topology(&run, "'sources': {'s': {'topic': 'l'}, 'table': {'topic': 'r'}}, 'operators': {"
                       "'p': {'use': 'pure', 'from': 'table', 'params': {'do': 'pass'}}, "
                       "'n': {'use': 'newer', 'from': {'left': 's', 'right': 'p'}, 'params': "
                       "{'init': 'lookup'}}}, "
                       "'sinks': {'k': {'topic': 'out', 'from': 'n'}}");
    run_send(&run, "l", 0, 100, "k", "get a x;get a y");
    run_send(&run, "r", 0, 5000, "k", "put a x 1;fwd x");
    run_send(&run, "r", 0, 5000, "k", "kill once");
    run_send(&run, "r", 0, 6000, "k", "put a y 2;fwd y");
    run_start(&run, "--set commit.records=1");
    cr_assert_eq(run_wait(&run), -SIGKILL);
    run_expect(&run, "out", "k=x\n"); /* what came before the crash is done */
    run_all(&run, NULL);
    run_expect(&run, "out", "k=x\nk=y\nk=x=1\nk=y=2\n");
    /* From now on time decides again. */
    run_send(&run, "r", 0, 9000, "k", "put a x 3");
    run_send(&run, "l", 0, 8000, "k", "get a x");
    run_all(&run, NULL);
    run_expect(&run, "out", "k=x\nk=y\nk=x=1\nk=y=2\nk=x=1\n");
}

/* When the task begins, the table has not come into its repartition yet. */
Test(engine_inputs, that_are_read_first_are_waited_for_behind_repartitions)
{
    run_topology(&run,
                 "'sources': {'s': {'topic': 'l'}, 'table': {'topic': 'r'}}, 'repartitions': {"
                 "'by': {'from': 'table'}, 'all': {'from': 'by', 'partition': 'all'}}, "
                 "'operators': {'n': {'use': 'newer', 'from': {'left': 's', 'right': 'all'}, "
                 "'params': {'init': 'lookup'}}}, "
                 "'sinks': {'k': {'topic': 'out', 'from': 'n'}}");
    run_send(&run, "l", 0, 100, "k", "get a x;get a y");
    run_send(&run, "r", 0, 5000, "k", "put a x 1");
    run_send(&run, "r", 0, 5000, "k", "kill once");
    run_send(&run, "r", 0, 6000, "k", "put a y 2");
    run_start(&run, "--set commit.records=1");
    cr_assert_eq(run_wait(&run), -SIGKILL);
    run_start(&run, NULL);
    run_await(&run, "out", 2);
    cr_assert_eq(run_signal(&run, SIGTERM), 0);
    run_expect(&run, "out", "k=x=1\nk=y=2\n");
    /* From now on time decides again. */
    run_send(&run, "r", 0, 9000, "k", "put a x 3");
    run_send(&run, "l", 0, 8000, "k", "get a x");
    run_all(&run, NULL);
    run_expect(&run, "out", "k=x=1\nk=y=2\nk=x=1\n");
}

/* Where they ended was noted. A topic that was made anew has fewer records. */
Test(engine_inputs, that_are_read_first_may_be_made_anew)
{
    struct error error;
    run_topology(&run, "'sources': {'s': {'topic': 'l'}, 'table': {'topic': 'r', 'on_offset_lost': "
                       "'earliest'}}, 'operators': {'n': {'use': 'newer', 'from': {'left': 's', "
                       "'right': 'table'}, 'params': {'init': 'lookup'}}}, 'sinks': {'k': "
                       "{'topic': 'out', 'from': 'n'}}");
    run_send_many(&run, "r", 0, 100, 1, 9, "put a x 1");
    run_all(&run, NULL);
    cr_assert_eq(broker_topic_delete(run.broker, "r", &error), STATUS_OK, "%s", error.text);
    run_topic(&run, "r", 1);
    run_send(&run, "r", 0, 200, "k", "put a x 2");
    run_send(&run, "l", 0, 100, "k", "get a x");
    run_start(&run, "--continue-from state");
    run_await(&run, "out", 1);
    cr_assert_eq(run_signal(&run, SIGTERM), 0);
    run_expect(&run, "out", "k=x=2\n");
    run_send(&run, "l", 0, 300, "k", "get a x");
    run_all(&run, NULL);
    run_expect(&run, "out", "k=x=2\nk=x=2\n");
}

/* As `topology reset --to beginning`. */
static void reset(const char *const *topics, size_t count)
{
    struct broker_offset offsets[4];
    struct error error = {0};
    enum status status = STATUS_ABORT;
    for (size_t i = 0; i < count; i++) {
        offsets[i] = (struct broker_offset){topics[i], 0, 0, METADATA_RESET};
    }
    while (status == STATUS_ABORT) { /* until the last run's session is over */
        status = broker_set_offsets(run.broker, "t", offsets, count, &error);
    }
    cr_assert_eq(status, STATUS_OK, "%s", error.text);
}

Test(engine_inputs, that_are_read_first_are_so_after_a_reset_too)
{
    run_topology(&run, "'sources': {'s': {'topic': 'l'}, 'table': {'topic': 'r'}}, 'operators': {"
                       "'n': {'use': 'newer', 'from': {'left': 's', 'right': 'table'}, 'params': "
                       "{'init': 'lookup'}}}, 'sinks': "
                       "{'k': {'topic': 'out', 'from': 'n'}}");
    run_send(&run, "l", 0, 100, "k", "get a x");
    run_send(&run, "r", 0, 5000, "k", "put a x 1");
    run_all(&run, "--set broker.session_timeout=1s");
    run_send(&run, "r", 0, 6000, "k", "put a x 2");
    reset((const char *const[]){"l", "r"}, 2);
    run_all(&run, NULL);
    run_expect(&run, "out", "k=x=1\nk=x=2\n");
}

/* ---- A forgotten repartition ---- */

Test(engine_inputs, with_new_keys_before_a_store_stop_the_run)
{
    run_topic(&run, "in", 2);
    run_topology(&run,
                 "'sources': {'s': {'topic': 'in'}}, 'operators': {'p': {'use': 'pure', "
                 "'from': 's', 'params': {'do': 'key new;fwd x'}}, 'n': {'use': 'script', "
                 "'from': 'p', 'params': {'do': 'pass'}}, 'm': {'use': 'script', 'from': 's', "
                 "'params': {'do': 'pass'}}}, 'sinks': {'k': {'topic': 'out', 'from': "
                 "['n', 'm']}}");
    for (int i = 0; i < 6; i++) {
        run_send(&run, "in", i % 2, 100, i % 2 == 0 ? "k0" : "k1", "x");
    }
    cr_assert_eq(run_to_end(&run, "--set workers=2"), 1);
    run_expect_log(&run, "node \"n\": key \"new\" is in partition 0 and in partition 1");
}

Test(engine_inputs, of_one_partition_may_have_any_keys)
{
    run_topology(&run, "'sources': {'s': {'topic': 'l'}}, 'operators': {'p': {'use': 'pure', "
                       "'from': 's', 'params': {'do': 'key new;fwd x'}}, 'n': {'use': 'script', "
                       "'from': 'p', 'params': {'do': 'pass'}}}, 'sinks': {'k': {'topic': 'out', "
                       "'from': 'n'}}");
    run_send(&run, "l", 0, 100, "k", "x");
    run_all(&run, NULL);
    run_expect_no_log(&run, "level=warn");
}
