/* SPDX-License-Identifier: Apache-2.0 */
/* Stores whose layout changed: "newer" declares format 1 for store "a", "script" none. */
#include "engine_run.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

static struct run run;

static void use(const char *operator)
{
    char text[256];
    (void)snprintf(text, sizeof text,
                   "'sources': {'s': {'topic': 'in'}}, 'operators': {'n': {'use': '%s', 'from': "
                   "'s'}}, 'sinks': {'k': {'topic': 'out', 'from': 'n'}}",
                   operator);
    run_topology(&run, text);
}

static void say(int64_t timestamp_ms, const char *script)
{
    run_send(&run, "in", 0, timestamp_ms, "k", script);
}

/* "script" has left a value in "a" and one in "b", and a timer. */
static void set_up(void)
{
    run_init(&run);
    run_topic(&run, "in", 1);
    run_topic(&run, "out", 1);
    use("script");
    say(100, "put a x 1;put b y 2;set s 1 150 t;fwd one");
    run_all(&run, NULL);
    say(200, "scan a - - f;scan b - - f");
}
static void clean_up(void)
{
    run_finish(&run);
}
TestSuite(engine_formats, .init = set_up, .fini = clean_up, .timeout = 300);

static void expect_refusal(const char *options, const char *held, const char *declared)
{
    char text[256];
    cr_assert_eq(run_to_end(&run, options), 2, "%s", run.log);
    (void)snprintf(
        text, sizeof text,
        "task s-0: store n/a holds data of format %s, but its operator declares format %s", held,
        declared);
    run_expect_log(&run, text);
    run_expect(&run, "out", "k=one\n");
}

Test(engine_formats, stop_an_operator_that_declares_another_one)
{
    use("newer");
    expect_refusal(NULL, "0", "1");
    expect_refusal(NULL, "0", "1"); /* it stays so */
    expect_refusal("--continue-from offsets", "0", "1");
    use("script");
    run_all(&run, NULL);
    run_expect(&run, "out", "k=one\nt=stream 1 150 t\nk=x=1\nk=y=2\n");
}

Test(engine_formats, change_with_an_empty_state)
{
    use("newer");
    run_all(&run, "--continue-from empty");
    run_expect(&run, "out", "k=one\nk=\nk=\n");
    say(200, "put a x 3");
    run_all(&run, NULL);
    say(200, "get a x");
    run_all(&run, "--continue-from empty"); /* nothing to empty any more */
    run_expect(&run, "out", "k=one\nk=\nk=\nk=x=3\n");
}

Test(engine_formats, change_with_the_state_as_it_is_where_the_user_says_so)
{
    use("newer");
    run_all(&run, "--continue-from state");
    run_expect(&run, "out", "k=one\nt=stream 1 150 t\nk=x=1\nk=y=2\n");
    run_all(&run, NULL);
    use("script");
    cr_assert_eq(run_to_end(&run, NULL), 2, "%s", run.log);
}

Test(engine_formats, come_back_from_the_changelog)
{
    use("newer");
    run_all(&run, "--continue-from empty");
    say(200, "put a x 3");
    run_all(&run, NULL);
    run_delete_state(&run);
    use("script");
    cr_assert_eq(run_to_end(&run, NULL), 2, "%s", run.log);
    run_expect_log(&run, "store n/a holds data of format 1, but its operator declares format 0");
    use("newer");
    say(200, "get a x");
    run_all(&run, NULL);
    run_expect(&run, "out", "k=one\nk=\nk=\nk=x=3\n");
}

Test(engine_formats, of_a_node_that_is_gone_stay_with_its_data)
{
    const char *both = "'sources': {'s': {'topic': 'in'}}, 'operators': {"
                       "'n': {'use': 'newer', 'from': 's'}, 'm': {'use': 'newer', 'from': 's'}},"
                       "'sinks': {'k': {'topic': 'out', 'from': 'm'}}";
    use("newer");
    run_all(&run, "--continue-from empty");
    run_topology(&run, both);
    say(200, "put a x 3");
    run_all(&run, NULL);
    use("script");
    say(200, "on never");
    run_all(&run, "--continue-from empty --accept-loss");
    run_topology(&run, both);
    say(200, "get a x");
    run_all(&run, "--accept-loss");
    run_expect(&run, "out", "k=one\nk=\nk=\nk=x=3\n");
}

Test(engine_formats, change_in_a_store_without_keys)
{
    say(200, "rm a x");
    run_all(&run, NULL);
    use("newer");
    say(200, "put a x 3;get b y");
    run_all(&run, NULL);
    use("script");
    cr_assert_eq(run_to_end(&run, NULL), 2, "%s", run.log);
    use("newer");
    say(200, "rm a x");
    run_all(&run, NULL);
    use("script");
    say(200, "put a x 4;get a x");
    run_all(&run, NULL);
    run_all(&run, NULL);
    run_expect(&run, "out", "k=one\nt=stream 1 150 t\nk=x=1\nk=y=2\nk=y=2\nk=x=4\n");
}

Test(engine_formats, stay_until_an_operator_that_reads_older_ones_raises_them)
{
    const char *newer = "'sources': {'s': {'topic': 'in'}}, 'operators': {'n': {'use': 'newer', "
                        "'from': 's', 'params': {'init': 'older'}, 'on_error': 'skip'}},"
                        "'sinks': {'k': {'topic': 'out', 'from': 'n'}}";
    run_topology(&run, newer);
    say(200, "raise a;bad");
    run_all(&run, NULL);
    use("script");
    run_all(&run, NULL);
    run_topology(&run, newer);
    say(200, "raise a");
    run_all(&run, NULL);
    say(200, "get a x");
    run_all(&run, NULL);
    run_expect(&run, "out", "k=one\nt=stream 1 150 t\nk=x=1\nk=y=2\nk=x=1\n");
    use("script");
    cr_assert_eq(run_to_end(&run, NULL), 2, "%s", run.log);
    run_expect_log(&run, "store n/a holds data of format 1, but its operator declares format 0");
}
