/* SPDX-License-Identifier: Apache-2.0 */
/* `topology test` as a user calls it. The operator is that of the engine's tests: it does what the
 * parameter `do` says. */
#include "base/bytes.h"
#include "tests/unit/support/config_case.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static char *folder, *out, *err;

static void set_up(void)
{
    folder = test_folder_make();
    cr_assert_eq(chdir(folder), 0);
    config_write("t.json",
                 "{ \"application\": \"app\",\n"
                 "  \"sources\": { \"in\": { \"topic\": \"orders\" } },\n"
                 "  \"operators\": { \"n\": { \"from\": \"in\", \"params\": { \"do\": \"pass\" },\n"
                 "    \"use\": \"" LEAT_BINARY_DIR "/tests/engine_operators/script.so\" } },\n"
                 "  \"dead_letter\": \"dead\",\n"
                 "  \"sinks\": { \"out\": { \"topic\": \"totals\", \"from\": \"n\" } } }\n",
                 0600);
}

static void tear_down(void)
{
    cr_assert_eq(chdir("/"), 0);
    free(out);
    free(err);
    test_folder_remove(folder);
}

TestSuite(case_command, .init = set_up, .fini = tear_down);

/* Runs `topology test t.json WORDS`; the exit code. */
static int run(const char *words)
{
    char *command =
        memory_format(LEAT_BINARY_DIR "/topology test t.json %s >stdout 2>stderr", words);
    int how = system(command);
    free(command);
    free(out);
    free(err);
    out = config_slurp("stdout");
    err = config_slurp("stderr");
    cr_assert(WIFEXITED(how));
    return WEXITSTATUS(how);
}

/* The same with a case of that text. */
static int run_case(const char *text, const char *words)
{
    char *all = memory_format("a.jsonl %s", words);
    config_write("a.jsonl", text, 0600);
    int code = run(all);
    free(all);
    return code;
}

/* An order, what comes of it, and this line. */
#define ORDER                                                                                      \
    "{\"to\": \"orders\", \"key\": \"o1\", \"value\": {\"id\": \"o1\", \"amount\": 12.50}, "       \
    "\"timestamp_ms\": 1000, \"headers\": [{\"name\": \"h\", \"value\": \"1\"}, {\"name\": "       \
    "\"h\", \"value\": \"2\"}, {\"name\": \"i\", \"value\": null}]}\n"

Test(case_command, compares_the_fields_that_are_given)
{
    static const char *const right[] = {
        "\"key\": \"o1\", \"value\": {\"amount\": 12.5, \"id\": \"o1\"}",
        "\"value\": \"{\\\"id\\\":\\\"o1\\\",\\\"amount\\\":12.50}\"",
        "\"value_base64\": \"eyJpZCI6Im8xIiwiYW1vdW50IjoxMi41MH0=\"",
        "\"timestamp_ms\": 1000, \"partition\": 0, \"offset\": 7",
        "\"headers\": [{\"name\": \"i\", \"value\": null}, {\"name\": \"h\"}]",
        "\"headers\": [{\"name\": \"h\", \"value\": \"1\"}, {\"name\": \"h\", \"value\": \"2\"}]",
    };
    static const char *const wrong[] = {
        "\"key\": null",
        "\"key\": \"o2\"",
        "\"value\": {\"amount\": 12.5}",
        "\"value\": null",
        "\"value\": \"{\\\"id\\\": \\\"o1\\\", \\\"amount\\\": 12.50}\"",
        "\"timestamp_ms\": 1001",
        "\"headers\": [{\"name\": \"g\"}]",
        "\"headers\": [{\"name\": \"h\", \"value\": \"2\"}]",
        "\"headers\": [{\"name\": \"i\", \"value\": \"\"}]",
    };
    size_t count = sizeof right / sizeof *right;
    for (size_t i = 0; i < count + sizeof wrong / sizeof *wrong; i++) {
        const char *fields = i < count ? right[i] : wrong[i - count];
        char *text = memory_format(ORDER "{\"from\": \"totals\", %s}\n", fields);
        cr_expect_eq(run_case(text, ""), i < count ? 0 : 4, "%s\n%s%s", fields, out, err);
        free(text);
    }
}

Test(case_command, shows_what_was_expected_and_what_came)
{
    const char *text = "{\"to\": \"orders\", \"key\": \"a\", \"value\": \"1\"}\n"
                       "{\"from\": \"totals\", \"key\": \"a\"}\n"
                       "{\"from\": \"totals\", \"value\": [ 2 ]}\n"
                       "\n"
                       "{\"to\": \"orders\", \"key\": \"b\", \"value\": {\"n\": 1.0}}\n"
                       "{\"note\": \"the wrong key\"}\n"
                       "{\"from\": \"totals\", \"key\": \"c\"}\n"
                       "{\"to\": \"orders\"}\n";
    cr_expect_eq(run_case(text, ""), 4);
    cr_expect_str_eq(err, "");
    cr_expect_str_eq(out, "a.jsonl:3: topic totals: expected -, found +\n"
                          "- {\"from\": \"totals\", \"value\": [ 2 ]}\n"
                          "a.jsonl:7: topic totals: expected -, found +\n"
                          "- {\"from\": \"totals\", \"key\": \"c\"}\n"
                          "+ {\"from\":\"totals\",\"key\":\"b\",\"value\":{\"n\":1.0}}\n"
                          "a.jsonl:8: topic totals: expected -, found +\n"
                          "+ {\"from\":\"totals\",\"key\":null,\"value\":null}\n");
    cr_expect_eq(run_case(text, "--json"), 4);
    cr_expect(strncmp(out,
                      "{\"file\":\"a.jsonl\",\"line\":3,\"expected\":[{\"from\":\"totals\","
                      "\"value\":[2]}],\"found\":[]}\n",
                      81) == 0,
              "%s", out);
    cr_expect_not_null(strstr(out, "\n{\"file\":\"a.jsonl\",\"good\":false}\n"));
}

Test(case_command, knows_records_without_timestamp)
{
    cr_expect_eq(run_case("{\"to\": \"orders\", \"timestamp_ms\": null}\n"
                          "{\"from\": \"totals\", \"timestamp_ms\": null}\n"
                          "{\"to\": \"orders\"}\n"
                          "{\"from\": \"totals\", \"timestamp_ms\": null}\n",
                          ""),
                 4);
    cr_expect_str_eq(out,
                     "a.jsonl:4: topic totals: expected -, found +\n"
                     "- {\"from\": \"totals\", \"timestamp_ms\": null}\n"
                     "+ {\"from\":\"totals\",\"key\":null,\"value\":null,\"timestamp_ms\":0}\n");
}

Test(case_command, waits_on_a_clock_that_begins_at_0)
{
    cr_expect_eq(run_case("{\"wait\": \"5m\"}\n"
                          "{\"wait\": 1}\n"
                          "{\"to\": \"orders\", \"value\": \"x\"}\n"
                          "{\"from\": \"totals\", \"value\": \"300001\"}\n",
                          "--set operators.n.params.do=when"),
                 0, "%s%s", out, err);
    cr_expect_eq(run_case("{\"to\": \"orders\", \"value\": \"x\"}\n"
                          "{\"wait\": \"59s\"}\n"
                          "{\"wait\": \"1s\"}\n"
                          "{\"from\": \"totals\", \"value\": \"wall 1 k\"}\n",
                          "--set operators.n.params.do='set w 1 60000 k'"),
                 0, "%s%s", out, err);
    cr_expect_eq(run_case("{\"to\": \"orders\", \"timestamp_ms\": 5000}\n"
                          "{\"wait\": \"2s\"}\n"
                          "{\"wait\": \"1s\"}\n"
                          "{\"from\": \"totals\", \"value\": \"stream 1 7000 k\"}\n",
                          "--set operators.n.params.do='set s 1 7000 k' --set idle_advance=1s"),
                 0, "%s%s", out, err);
}

Test(case_command, follows_the_policies_of_the_file)
{
    const char *text = "{\"to\": \"orders\", \"key\": \"k\", \"value\": {\"a\": 1}}\n"
                       "{\"from\": \"dead\", \"key\": \"k\", \"value\": {\"a\": 1}, \"headers\": "
                       "[{\"name\": \"leat.error.attempts\", \"value\": \"3\"}]}\n";
    cr_expect_eq(run_case(text, "--set operators.n.params.do='bad no' --set operators.n.retries=2 "
                                "--set on_error=dead_letter"),
                 0, "%s%s", out, err);
    cr_expect_eq(run_case("{\"to\": \"orders\"}\n",
                          "--set operators.n.params.do='bad no' --set on_error=skip"),
                 0, "%s%s", out, err);
    cr_expect_eq(run_case("{\"to\": \"orders\"}\n{\"from\": \"totals\"}\n",
                          "--set operators.n.params.do='bad no'"),
                 4);
    cr_expect_str_eq(out, "a.jsonl:1: a run would stop here: node \"n\": no\n");
}

Test(case_command, finds_state_in_memory_by_restarts)
{
    const char *text = "{\"to\": \"orders\"}\n{\"from\": \"totals\", \"value\": \"1\"}\n"
                       "{\"to\": \"orders\"}\n{\"from\": \"totals\", \"value\": \"2\"}\n";
    cr_expect_eq(run_case(text, "--set operators.n.params.do=mem"), 0, "%s%s", out, err);
    cr_expect_eq(run_case(text, "--set operators.n.params.do=mem --restart-between"), 4);
    cr_expect_str_eq(out, "a.jsonl:4: topic totals: expected -, found +\n"
                          "- {\"from\": \"totals\", \"value\": \"2\"}\n"
                          "+ {\"from\":\"totals\",\"key\":null,\"value\":\"1\"}\n");
    cr_expect_eq(run_case("{\"to\": \"orders\"}\n{\"from\": \"totals\", \"value\": \"1\"}\n"
                          "{\"restart\": true}\n"
                          "{\"to\": \"orders\"}\n{\"from\": \"totals\", \"value\": \"1\"}\n",
                          "--set operators.n.params.do=mem"),
                 0, "%s%s", out, err);
}

Test(case_command, blesses_only_what_differs)
{
    cr_expect_eq(run_case("{\"note\": \"begin\"}\n"
                          "{\"to\": \"orders\", \"key\": \"a\"}\n"
                          "{ \"from\": \"totals\", \"key\": \"a\" }\n"
                          "{\"to\": \"orders\", \"value\": { \"n\": 12.50 }}\n"
                          "{\"note\": \"kept\"}\n"
                          "{\"from\": \"totals\", \"value\": \"x\"}\n"
                          "{\"from\": \"totals\"}\n\n"
                          "{\"to\": \"orders\", \"key_base64\": \"/w==\"}",
                          "--bless"),
                 0, "%s", err);
    cr_expect_str_eq(out, "a.jsonl: written anew\n");
    char *text = config_slurp("a.jsonl");
    cr_expect_str_eq(text, "{\"note\": \"begin\"}\n"
                           "{\"to\": \"orders\", \"key\": \"a\"}\n"
                           "{ \"from\": \"totals\", \"key\": \"a\" }\n"
                           "{\"to\": \"orders\", \"value\": { \"n\": 12.50 }}\n"
                           "{\"note\": \"kept\"}\n"
                           "{\"from\":\"totals\",\"key\":null,\"value\":{\"n\":12.50}}\n\n"
                           "{\"to\": \"orders\", \"key_base64\": \"/w==\"}\n"
                           "{\"from\":\"totals\",\"key_base64\":\"/w==\",\"value\":null}\n");
    free(text);
    cr_expect_eq(run("a.jsonl"), 0);
    cr_expect_str_eq(out, "a.jsonl: good\n");
    cr_expect_eq(run("a.jsonl --bless --restart-between"), 2);
}

Test(case_command, takes_the_cases_of_a_folder)
{
    cr_assert_eq(mkdir("cases", 0700), 0);
    cr_expect_eq(run("cases"), 2);
    cr_expect_str_eq(err, "topology: cases: expected cases, found no file *.jsonl\n");
    config_write("cases/b.jsonl", "{\"restart\": true}\n", 0600);
    config_write("cases/a.jsonl", "{\"to\": \"orders\"}\n", 0600);
    config_write("cases/input.txt", "no case", 0600);
    cr_expect_eq(run("cases cases/b.jsonl --json"), 4);
    cr_expect_not_null(strstr(out, "{\"file\":\"cases/a.jsonl\",\"good\":false}\n"
                                   "{\"file\":\"cases/b.jsonl\",\"good\":true}\n"
                                   "{\"file\":\"cases/b.jsonl\",\"good\":true}\n"));
    cr_expect_eq(run("none.jsonl"), 2);
    cr_expect_str_eq(err, "topology: none.jsonl: No such file or directory\n");
}

Test(case_command, names_the_line_that_is_no_step)
{
    static const char *const cases[][2] = {
        {"{\"to\": \"order\"}",
         "\"to\": expected a topic of a source, found \"order\"; did you mean \"orders\"?"},
        {"{\"from\": \"total\"}",
         "\"from\": expected a topic of a sink, found \"total\"; did you mean \"totals\"?"},
        {"{\"form\": \"totals\"}", "expected one of \"to\", \"from\", \"wait\", \"restart\", "
                                   "\"close\", \"note\"; did you mean \"from\"?"},
        {"{\"to\": 1}", "\"to\": expected the name of a topic"},
        {"{\"to\": \"orders\", \"valeu\": 1}", "unknown name \"valeu\"; did you mean \"value\"?"},
        {"{\"to\": \"orders\", \"key\": 1}", "\"key\": expected a string or null"},
        {"{\"to\": \"orders\", \"value\": [1}", "not JSON: "},
        {"[1]", "expected a JSON object"},
        {"{\"wait\": \"5 minutes\"}", "\"wait\": expected a duration like \"5m\""},
        {"{\"wait\": -1}", "\"wait\": expected a duration like \"5m\""},
        {"{\"wait\": 1, \"key\": \"a\"}", "expected nothing beside \"wait\" in its line"},
        {"{\"restart\": false}", "\"restart\": expected true"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *text = memory_format("{\"restart\": true}\n%s\n", cases[i][0]);
        char *expected = memory_format("topology: a.jsonl:2: %s", cases[i][1]);
        cr_expect_eq(run_case(text, ""), 2, "%s", out);
        cr_expect_eq(strncmp(err, expected, strlen(expected)), 0, "%s\n%s", cases[i][0], err);
        cr_expect_str_eq(out, "");
        free(text);
        free(expected);
    }
    cr_expect_eq(run_case("{\"from\": \"totals\"}\n", ""), 2);
    cr_expect_str_eq(err, "topology: a.jsonl:1: expected a step before the first \"from\"\n");
    cr_expect_eq(run_case("\n", ""), 2);
    cr_expect_eq(strncmp(err, "topology: a.jsonl: expected a step like ", 40), 0, "%s", err);
}

Test(case_command, a_case_may_have_a_byte_order_mark_and_cr_lf)
{
    cr_expect_eq(run_case("\xef\xbb\xbf{\"to\": \"orders\", \"value\": \"x\"}\r\n\r\n"
                          "{\"from\": \"totals\", \"value\": \"x\"}\r\n",
                          ""),
                 0, "%s%s", out, err);
    cr_expect_eq(run_case("\xff\xfe{", ""), 2);
    cr_expect_not_null(strstr(err, "a.jsonl:1: found the byte order mark of UTF-16"), "%s", err);
}
