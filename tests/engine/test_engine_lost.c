/* SPDX-License-Identifier: Apache-2.0 */
/* Topics, offsets or local copies that are lost: which state is taken, and where it goes on. */
#include "engine_run.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

static struct run run;

static const char *const plain = "'internal_topics': {'properties': {'delete.retention.ms': '2'}},"
                                 "'sources': {'s': {'topic': 'in'}},"
                                 "'operators': {'n': {'use': 'script', 'from': 's'}},"
                                 "'sinks': {'k': {'topic': 'out', 'from': 'n'}}";
static const char *const regrouped =
    "'sources': {'s': {'topic': 'in'}},"
    "'operators': {'p': {'use': 'pure', 'from': 's', 'params': {'do': 'pass 0'}},"
    "'n': {'use': 'script', 'from': 'r'}},"
    "'repartitions': {'r': {'from': 'p', 'partitions': 1}},"
    "'sinks': {'k': {'topic': 'out', 'from': 'n'}}";

static void set_up(void)
{
    run_init(&run);
    run_topic(&run, "in", 1);
    run_topic(&run, "out", 1);
}
static void clean_up(void)
{
    run_finish(&run);
}
TestSuite(engine_lost, .init = set_up, .fini = clean_up, .timeout = 300);

static void say(const char *script)
{
    run_send(&run, "in", 0, 100, "k", script);
}

static void delete_topic(const char *topic)
{
    struct error error;
    cr_assert_eq(broker_topic_delete(run.broker, topic, &error), STATUS_OK, "%s", error.text);
}

static void make_input_anew(void)
{
    delete_topic("in");
    run_topic(&run, "in", 1);
}

/* ---- Which state ---- */

Test(engine_lost, goes_on_with_the_changelog_where_the_local_state_is_an_older_one)
{
    run_topology(&run, plain);
    say("put a x 1");
    run_all(&run, "--set broker.session_timeout=1s");
    say("put a x 2");
    run_all(&run, "--set instance=b --set broker.session_timeout=1s");
    make_input_anew();
    say("get a x");
    run_all(&run, "--continue-from state");
    run_expect_log(&run, "away for longer than deletions are kept");
    run_expect(&run, "out", "k=x=2\n");
}

Test(engine_lost, names_the_instance_that_may_have_the_state)
{
    run_topology(&run, plain);
    say("put a x 1");
    run_all(&run, "--set broker.session_timeout=1s");
    delete_topic("t-s-changelog");
    cr_assert_eq(run_to_end(&run, "--set instance=b"), 1);
    run_expect_log(&run, "instance \"a\" may still have the state: run that one");
    run_delete_state(&run);
    cr_assert_eq(run_to_end(&run, "--set broker.session_timeout=1s"), 1);
    run_expect_no_log(&run, "run that one");
}

/* An instance that waits to take over was told how to go on long ago, and for something else. */
Test(engine_lost, asks_again_when_a_task_comes_to_an_instance_that_was_idle)
{
    run_topology(&run, plain);
    say("put a x 1");
    run_start(&run, "--set broker.session_timeout=1s");
    run_await_log(&run, "task running");
    struct run idle = run_other(&run);
    run_start(&idle, "--set broker.session_timeout=1s --set instance=b --continue-from empty");
    run_await_log(&idle, "assigned partitions=0");
    for (int i = 0; i < 3; i++) {
        run_pause(700);
    }
    delete_topic("t-s-changelog");
    run_topic_with(&run, "t-s-changelog", 1, "cleanup.policy", "compact");
    cr_assert_eq(run_signal(&run, SIGKILL), -SIGKILL);
    cr_expect_eq(run_wait(&idle), 1);
    run_expect_log(&idle, "To go on: run --continue-from");
    run_part(&idle);
}

/* ---- Half of a state ---- */

/* A state of 150,000 keys and no changelog; a tool has set the offsets to the last record. The run
   that continues from them is killed when it has filled a part of the new changelog. */
static void fill_half(void)
{
    enum { RECORDS = 1500, KEYS = 100 }; /* 15 transactions: the kill meets one of the first */
    struct buffer script = {0};
    run_topology(&run, plain);
    for (int i = 0; i < RECORDS; i++) {
        script.size = 0;
        for (int k = 0; k < KEYS; k++) {
            buffer_format(&script, "put a %d 1;", i * KEYS + k);
        }
        say(buffer_text(&script));
    }
    buffer_finish(&script);
    say("get a 149999");
    run_all(&run, "--set broker.session_timeout=1s");
    run_commit_offset(&run, "in", 0, RECORDS);
    delete_topic("t-s-changelog");
    run_start(&run, "--continue-from offsets --debug transaction");
    run_await_log(&run, "committed units=0");
    cr_assert_eq(run_signal(&run, SIGKILL), -SIGKILL);
    run_expect_no_log(&run, "task running");
}

Test(engine_lost, goes_on_to_fill_a_changelog_from_offsets_that_the_user_chose)
{
    fill_half();
    run_all(&run, NULL);
    run_expect(&run, "out", "k=149999=1\nk=149999=1\n");
}

Test(engine_lost, never_takes_half_of_a_state_for_all_of_it)
{
    fill_half();
    make_input_anew(); /* and no committed offset says any more that there is a state */
    cr_assert_eq(run_to_end(&run, NULL), 1);
    run_expect_log(&run, "holds no whole state");
}

Test(engine_lost, replaces_the_states_of_many_tasks_in_more_than_one_transaction)
{
    enum { PARTITIONS = 8, KEYS = 1000 };
    struct buffer script = {0};
    delete_topic("in");
    run_topic(&run, "in", PARTITIONS);
    run_topology(&run, plain);
    for (int k = 0; k < KEYS; k++) {
        buffer_format(&script, "put a %d 1;", k);
    }
    for (int p = 0; p < PARTITIONS; p++) {
        run_send(&run, "in", p, 100, NULL, buffer_text(&script));
    }
    buffer_finish(&script);
    run_all(&run, NULL);
    delete_topic("t-s-changelog");
    run_all(&run, "--set commit.interval=1ms");
    run_expect_log(&run, "keys=8000");
    const char *commits = strstr(run.log, "commits=");
    cr_assert_not_null(commits);
    /* Two would do if one transaction replaced all of them: the second claims the tasks. */
    cr_assert_gt(strtol(commits + strlen("commits="), NULL, 10), 2, "%s", commits);
}

/* ---- Where inputs begin ---- */

Test(engine_lost, reads_all_of_a_repartition_that_was_made_anew)
{
    run_topology(&run, regrouped);
    say("put a x 1");
    run_all(&run, NULL);
    delete_topic("t-r-repartition");
    cr_assert_eq(run_to_end(&run, NULL), 1);
    /* What feeds it has gone on meanwhile, beyond the offset that the state belongs to. */
    run_send(&run, "t-r-repartition", 0, 100, "k", "put a x 2");
    run_send(&run, "t-r-repartition", 0, 100, "k", "get a x");
    run_all(&run, "--continue-from state");
    run_expect(&run, "out", "k=x=2\n");
}
