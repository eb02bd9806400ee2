/* SPDX-License-Identifier: Apache-2.0 */
/* What the commands say of sinks that outlets write: beside tasks, and in a file that has nothing
 * else. */
#include "base/bytes.h"
#include "base/clock.h"
#include "tests/unit/support/config_case.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static char *folder, *out, *err;

#define SINK(name, from)                                                                           \
    "\"" name "\": { \"from\": \"" from "\", \"use\": \"sqlite\", \"params\": {\n"                 \
    "  \"file\": \"shop.db\", \"write\": \"INSERT INTO " name " VALUES (:key, :value)\" } }"

/* rows reads the source by itself, as the task does; words has a topic between. */
static const char *const both =
    "{ \"application\": \"app\", \"instance\": \"one\",\n"
    "  \"broker\": { \"kind\": \"local\", \"directory\": \"log\", \"session_timeout\": \"1s\" },\n"
    "  \"sources\": { \"lines\": { \"topic\": \"lines\" } },\n"
    "  \"operators\": { \"split\": { \"use\": \"split\", \"from\": \"lines\" } },\n"
    "  \"sinks\": { " SINK("rows", "lines") ", " SINK("words", "split") " } }\n";

static const char *const alone =
    "{ \"application\": \"app\", \"instance\": \"one\",\n"
    "  \"broker\": { \"kind\": \"local\", \"directory\": \"log\", \"session_timeout\": \"1s\" },\n"
    "  \"sources\": { \"lines\": { \"topic\": \"lines\" } },\n"
    "  \"sinks\": { " SINK("rows", "lines") " } }\n";

/* Runs `topology WORDS`; the exit code. */
static int run(const char *words)
{
    char *command = memory_format(LEAT_BINARY_DIR "/topology %s <stdin >stdout 2>stderr", words);
    int how = system(command);
    free(command);
    free(out);
    free(err);
    out = config_slurp("stdout");
    err = config_slurp("stderr");
    cr_assert(WIFEXITED(how));
    return WEXITSTATUS(how);
}

static void must_run(const char *words)
{
    cr_assert_eq(run(words), 0, "%s: %s%s", words, out, err);
}

static void must_say(const char *words, const char *expected)
{
    must_run(words);
    cr_assert_not_null(strstr(out, expected), "%s lacks\n%s\nin\n%s", words, expected, out);
}

static void ask_database(const char *statement)
{
    sqlite3 *database = NULL;
    cr_assert_eq(sqlite3_open("shop.db", &database), SQLITE_OK);
    cr_assert_eq(sqlite3_exec(database, statement, NULL, NULL, NULL), SQLITE_OK, "%s",
                 sqlite3_errmsg(database));
    (void)sqlite3_close(database);
}

static void set_up(void)
{
    folder = test_folder_make();
    cr_assert_eq(chdir(folder), 0);
    (void)setenv("LEAT_OPERATOR_PATH", LEAT_BINARY_DIR "/operators", 1);
    config_write("both.json", both, 0600);
    config_write("alone.json", alone, 0600);
    config_write("stdin", "a b\nc\n", 0600);
    ask_database("CREATE TABLE rows (key, value); CREATE TABLE words (key, value)");
    must_run("topics alone.json create lines --partitions 1");
    must_run("produce alone.json lines");
}

static void tear_down(void)
{
    cr_assert_eq(chdir("/"), 0);
    free(out);
    free(err);
    test_folder_remove(folder);
}

TestSuite(outlet_commands, .init = set_up, .fini = tear_down);

Test(outlet_commands, check_counts_them_and_tries_their_statements)
{
    must_say("check both.json", "good: application app, 4 nodes, 1 sub-topology, 2 sink plugins\n");
    must_say("check alone.json",
             "good: application app, 2 nodes, 0 sub-topologies, 1 sink plugin\n");
    must_say("check alone.json --json", "\"sub_topologies\":0,\"outlets\":1,");
    must_say("check both.json --online", ", topics and databases as they must be\n");
    cr_assert_eq(run("check both.json --online --set 'sinks.rows.params.write=INSRT' --set "
                     "'sinks.words.params.write=INSERT INTO wrods VALUES (:key)'"),
                 2);
    cr_expect_str_eq(err, "topology: both.json:5: $.sinks.rows: sink \"rows\": sqlite: near "
                          "\"INSRT\": syntax error\n"
                          "topology: both.json:6: $.sinks.words: sink \"words\": sqlite: no such "
                          "table: wrods\n"
                          "topology: 2 errors\n");
    cr_assert_eq(run("check alone.json --online --set sinks.rows.params.file=none.db"), 1);
    cr_expect_not_null(strstr(err, "topology: sink \"rows\": sqlite: "), "%s", err);
    cr_expect_not_null(strstr(err, "none.db: unable to open"), "%s", err);
}

Test(outlet_commands, check_and_run_refuse_wrong_parameters_without_a_database)
{
    static const char *const cases[][2] = {
        {"write=", "\"write\" is empty"},
        {"upsert=rows", "exclude each other"},
        {"write=SELECT :value.unit-price", "double quotes"},
        {"write=SELECT :vaule", "unknown parameter"},
        {"tombstones=drop", "skip"},
        {"tombstones=skip' --set 'sinks.rows.params.delete=SELECT 1", "contradicts"},
    };
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        char *words = memory_format(
            "%s --set sinks.rows.params.file=none.db --set 'sinks.rows.params.%s'",
            i % 2 == 0 ? "check alone.json" : "run alone.json --until-end", cases[i / 2][0]);
        cr_expect_eq(run(words), 2, "%s: %s", words, err);
        cr_expect_not_null(strstr(err, cases[i / 2][1]), "%s: %s", words, err);
        free(words);
    }
}

Test(outlet_commands, describe_shows_what_they_read_and_as_whom)
{
    must_say("describe both.json",
             "\nsink rows: sqlite 1.0, from lines, delivery exactly_once, on_error fail\n"
             "  reads        lines (source lines)\n"
             "  group        app/rows\n"
             "    parameter  file = \"shop.db\"\n"
             "    parameter  write = \"INSERT INTO rows VALUES (:key, :value)\"\n"
             "    parameter  delete = \"\"\n"
             "    parameter  table = \"leat_position\"\n");
    must_say("describe both.json",
             "  reads        app-words-repartition (made by Leat, for this sink alone)\n"
             "  group        app/words\n");
    must_say("describe both.json",
             "\ninternal topics\n"
             "  app-words-repartition: as many partitions as the largest source upstream\n");
    must_say("describe alone.json", "\nsink rows: sqlite 1.0, from lines, ");
    cr_expect_null(strstr(out, "sub-topology"), "%s", out);
    cr_expect_null(strstr(out, "internal topics"), "%s", out);
    must_say("describe both.json --json",
             "\"reads\":[\"app-words-repartition\"],\"group\":\"app/words\"");
}

Test(outlet_commands, lag_has_the_offsets_of_their_groups)
{
    must_say("lag both.json", "\nlines       0          -           2           -       -       -\n"
                              "rows        0          -           2           -       -       -\n"
                              "words       -          -           -           -       -       -\n");
    must_run("run both.json --until-end");
    must_run("produce both.json lines"); /* now two groups lag behind in one partition */
    must_say("lag both.json", "\nlines       0          2           4           2       ");
    must_say("lag both.json", "\nrows        0          2           4           2       ");
    must_say("lag both.json", "\nwords       0          3           3           0       -       ");
    must_run("run alone.json --until-end");
    must_say("lag alone.json --json",
             "{\"node\":\"rows\",\"partition\":0,\"committed\":4,\"end\":4,"
             "\"lag\":0,\"oldest_ms\":null,\"instance\":");
}

Test(outlet_commands, lag_names_who_writes)
{
    cr_assert_eq(system(LEAT_BINARY_DIR "/topology run alone.json --set broker.membership=dynamic "
                                        "2>told & echo $! >pid"),
                 0);
    int64_t until_ms = clock_monotonic_ms(clock_system()) + 120000;
    do { /* the group knows a dynamic member by no name, so its offsets have to tell it */
        must_run("lag alone.json");
        cr_assert_lt(clock_monotonic_ms(clock_system()), until_ms, "%s", out);
    } while (
        strstr(out, "\nrows        0          2           2           0       -       one\n") ==
        NULL);
    char *pid = config_slurp("pid");
    cr_assert_eq(kill((pid_t)strtol(pid, NULL, 10), SIGTERM), 0);
    free(pid);
}

Test(outlet_commands, reset_leaves_their_positions_and_groups)
{
    must_run("run both.json --until-end");
    must_say("reset both.json --to beginning --execute",
             "app starts over with its next run.\n"
             "  lines        1 partition, to the beginning: 2 records will be read again\n"
             "  rows         keeps its rows and positions and goes on where it is: it reads lines "
             "by itself\n"
             "  words        keeps its rows and positions, and all results are written there once "
             "more\n");
    must_say("lag both.json", "\nlines       0          0           2           2       ");
    must_say("lag both.json", "\nrows        0          2           2           0       ");
    must_run("run both.json --until-end");
    ask_database("CREATE TABLE good (n CHECK (n)); "
                 "INSERT INTO good SELECT count(*) = 2 FROM rows; "
                 "INSERT INTO good SELECT count(*) = 6 FROM words");
    must_say("reset alone.json --to beginning --execute",
             "app has no task, so there is nothing that could start over.\n"
             "  rows         keeps its rows and positions and goes on where it is: it reads lines "
             "by itself\n");
}

Test(outlet_commands, a_case_expects_what_they_get_by_the_name_of_the_sink)
{
    config_write("case.jsonl",
                 "{\"to\": \"lines\", \"value\": \"a b\"}\n"
                 "{\"from\": \"rows\", \"value\": \"a b\"}\n"
                 "{\"from\": \"words\", \"value\": \"a\"}\n"
                 "{\"from\": \"words\", \"value\": \"b\"}\n",
                 0600);
    must_say("test both.json case.jsonl", "case.jsonl: good\n");
    must_run("test both.json case.jsonl --restart-between");
    cr_assert_eq(run("test alone.json case.jsonl"), 2);
    cr_expect_not_null(strstr(err, "case.jsonl:3: \"from\": expected a topic of a sink, found "
                                   "\"words\""),
                       "%s", err);
    config_write("case.jsonl",
                 "{\"to\": \"lines\", \"value\": \"a b\"}\n"
                 "{\"to\": \"lines\", \"value\": \"c\"}\n"
                 "{\"from\": \"rows\", \"value\": \"d\"}\n",
                 0600);
    cr_assert_eq(run("test alone.json case.jsonl"), 4);
    cr_expect_str_eq(out, "case.jsonl:1: sink rows: expected -, found +\n"
                          "+ {\"from\":\"rows\",\"key\":null,\"value\":\"a b\"}\n"
                          "case.jsonl:3: sink rows: expected -, found +\n"
                          "- {\"from\": \"rows\", \"value\": \"d\"}\n"
                          "+ {\"from\":\"rows\",\"key\":null,\"value\":\"c\"}\n");
    must_run("test alone.json case.jsonl --bless");
    must_say("test alone.json case.jsonl", "case.jsonl: good\n");
}

Test(outlet_commands, a_case_treats_bad_times_as_their_sink_does)
{
    config_write("case.jsonl",
                 "{\"to\": \"lines\", \"value\": {\"at\": 5}}\n"
                 "{\"from\": \"rows\", \"timestamp_ms\": 5}\n"
                 "{\"to\": \"lines\", \"value\": {}}\n",
                 0600);
#define DATED "test alone.json case.jsonl --set sources.lines.timestamp=at "
    cr_assert_eq(run(DATED), 4);
    cr_expect_not_null(strstr(out, "case.jsonl:3: a run would stop here: timestamp \"at\""), "%s",
                       out);
    must_run(DATED "--set sinks.rows.on_error=skip");
    cr_assert_eq(run(DATED "--set dead_letter=bad --set sinks.rows.on_error=dead_letter"), 4);
    cr_expect_not_null(strstr(out, "case.jsonl:3: topic bad: expected -, found +\n"
                                   "+ {\"from\":\"bad\",\"key\":null,\"value\":{},"),
                       "%s", out);
}

Test(outlet_commands, the_others_find_nothing_of_theirs)
{
    must_run("run alone.json --until-end");
    cr_assert_eq(run("verify alone.json"), 1);
    cr_expect_str_eq(out, "nothing is proved: no task has state\nnot covered: what sink plugins "
                          "have written for rows\n");
    cr_assert_eq(run("state alone.json list"), 1);
    cr_expect_not_null(strstr(err, "no state yet under "), "%s", err);
    must_say("topics alone.json list", "lines\n");
    must_say("operators sqlite", "\nkind       sink  writes exactly once\n");
    must_say("operators", " 1.0       sink      Writes records into an SQLite database");
}
