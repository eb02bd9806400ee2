/* SPDX-License-Identifier: Apache-2.0 */
/* `topology verify`: finds each kind of damage that is done here on purpose, and nothing where
 * there is none, also beside an application that works and is killed. */
#include "base/clock.h"
#include "broker/local/log.h"
#include "broker/local/opening.h"
#include "engine/stores/changelog.h"
#include "engine_run.h"
#include "state/store.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define CHANGELOG "t-s-changelog"
#define STORE "state/t/a/s-0"

static struct run run;
static struct error error;
static char answer[16384];

#define ok(call) cr_assert((call) == STATUS_OK, "%s", error.text)

static const char *const plain = "'sources': {'s': {'topic': 'in'}},"
                                 "'operators': {'n': {'use': 'script', 'from': 's'}},"
                                 "'sinks': {'k': {'topic': 'out', 'from': 'n'}}";

static void set_up(void)
{
    run_init(&run);
    run_topic(&run, "in", 1);
    run_topic(&run, "out", 1);
    run_topology(&run, plain);
}
static void clean_up(void)
{
    run_finish(&run);
}
TestSuite(engine_verify, .init = set_up, .fini = clean_up, .timeout = 300);

/* Runs `topology COMMAND`; fills `answer` with stdout and stderr. */
static int topology(const char *command)
{
    char *line = memory_format(LEAT_BINARY_DIR "/topology %s 2>&1", command);
    FILE *out = popen(line, "r"); // NOLINT(cert-env33-c)
    cr_assert_not_null(out);
    answer[fread(answer, 1, sizeof answer - 1, out)] = 0;
    int how = pclose(out);
    free(line);
    return WIFEXITED(how) ? WEXITSTATUS(how) : -1;
}

static void expect(const char *options, int code, const char *text)
{
    char *command = memory_format("verify topology.json %s", options);
    int found = topology(command);
    cr_assert_eq(found, code, "exit %d:\n%s", found, answer);
    cr_assert_not_null(strstr(answer, text), "\"%s\" is not in:\n%s", text, answer);
    cr_assert_not_null(strstr(answer, "\nnot covered: the records in out"), "%s", answer);
    free(command);
}

/* Damage: the text stands behind the task's name. */
static void expect_damage(const char *text)
{
    char *line = memory_format("s-0  DIFFERENT: %s", text);
    expect("", 4, line);
    cr_assert_not_null(strstr(answer, "NOT proved: of 1 task, 1 differs"), "%s", answer);
    free(line);
}

static void say(const char *script)
{
    run_send(&run, "in", 0, 100, "k", script);
}

/* Six transactions: that of the claim, and one a record. */
static void work(void)
{
    say("put a x 1;commit");
    say("put a y 1;put b y 1;commit");
    say("put a x 2;commit");
    say("set s due 5000 later;commit");
    say("put a z 1;rm a y;commit");
    run_all(&run, "--set broker.session_timeout=1s");
    expect("", 0,
           "s-0  6 transactions in a row, in-0 0 to 5; 3 keys and 1 timer as written\n"
           "proved for 1 task since ");
}

/* ---- Damage in the changelog ---- */

/** Rewrites the changelog without the first record behind `from` whose key begins so. */
struct cut {
    struct bytes key;
    int64_t from;
    int found;
};

static enum status cut_work(struct local_environment *environment, MDB_txn *txn, void *argument,
                            struct error *own)
{
    struct cut *cut = argument;
    struct local_topic topic;
    struct local_partition row;
    MDB_cursor *cursor = NULL;
    MDB_val key;
    MDB_val batch;
    int64_t base = 0;
    struct local_builder builder = {.sparse = true};
    ok(local_topic_find(environment, txn, CHANGELOG, &topic, own));
    ok(local_partition_get(environment, txn, topic.id, 0, &row, own));
    cr_assert_eq(mdb_cursor_open(txn, environment->log, &cursor), 0);
    ok(local_log_seek(environment, cursor, topic.id, 0, 0, &base, &batch, own));
    cut->found = 0;
    for (int result = 0; result == 0;) {
        struct local_reader reader;
        struct local_record record;
        cr_assert(
            local_reader_open(&reader, (struct bytes){batch.mv_data, batch.mv_size}, base, true));
        while (local_reader_next(&reader, &record)) {
            if (cut->found == 0 && record.offset >= cut->from && record.key.size >= cut->key.size &&
                memcmp(record.key.data, cut->key.data, cut->key.size) == 0) {
                cut->found += 1;
            } else {
                (void)local_builder_add(&builder, &record, clock_wall_ms(clock_system()));
            }
        }
        cr_assert_eq(mdb_cursor_del(cursor, 0), 0);
        result = mdb_cursor_get(cursor, &key, &batch, MDB_GET_CURRENT);
        if (result == 0 && !local_log_key_is(&key, topic.id, 0, &base)) {
            result = MDB_NOTFOUND;
        }
    }
    mdb_cursor_close(cursor);
    local_builder_seal(&builder);
    row.size = 0;
    for (size_t i = 0; i < builder.count; i++) {
        const struct local_span *span = &builder.spans[i];
        ok(local_log_put(environment, txn, topic.id, 0, span->base,
                         (struct bytes){builder.data.data + span->at, span->size}, own));
        row.size += (int64_t)span->size;
    }
    local_builder_finish(&builder);
    return local_partition_put(environment, txn, topic.id, 0, &row, own);
}

static void lose_record(struct bytes key, int64_t from)
{
    struct cut cut = {key, from, 0};
    struct local_environment *environment = NULL;
    ok(local_environment_open(run_path(&run, "log"), false, &environment, &error));
    ok(local_write(environment, 10000, cut_work, &cut, &error));
    local_environment_close(environment);
    cr_assert_eq(cut.found, 1);
}

static void write_changelog(struct bytes key, struct bytes value)
{
    struct producer *producer = NULL;
    int32_t partitions = 0;
    struct broker_output record = {.key = key, .value = value, .timestamp_ms = 100};
    ok(producer_open(run.broker, NULL, &producer, &error));
    ok(producer_ready(producer, 10000, &error));
    ok(producer_topic(producer, CHANGELOG, &record.topic, &partitions, &error));
    ok(producer_send(producer, &record, &error));
    ok(producer_flush(producer, 10000, &error));
    producer_close(producer);
}

Test(engine_verify, finds_a_lost_record_of_the_changelog)
{
    work();
    lose_record((struct bytes){"n/a\0x", 5}, 3);
    expect_damage("n/a, key \"x\": the changelog says \"1\", the store \"2\"");
}

Test(engine_verify, finds_a_missing_stamp)
{
    work();
    lose_record((struct bytes){".stamp\0\0\3", 9}, 0);
    expect_damage("the newest commit markers of changelog " CHANGELOG
                  " partition 0 are not dense: a transaction is missing before commit marker 4");
}

Test(engine_verify, finds_a_transaction_that_is_there_twice)
{
    work();
    struct consumer *consumer = NULL;
    const struct consumer_options options = {0};
    struct consumer_event event = {.kind = CONSUMER_NOTHING};
    ok(consumer_open(run.broker, &options, &consumer, &error));
    const struct consumer_assignment assignment = {.topic = CHANGELOG, .offset = 1};
    ok(consumer_assign(consumer, &assignment, 1, &error));
    for (int i = 0; i < 2; i++) { /* the first record's: a change and its stamp */
        ok(consumer_poll(consumer, 10000, &event, &error));
        cr_assert_eq(event.kind, CONSUMER_RECORD);
        write_changelog(event.record.key, event.record.value);
        consumer_release(consumer, &event.record);
    }
    consumer_close(consumer);
    expect_damage("changelog " CHANGELOG
                  " partition 0: commit marker 2 at offset 14 follows commit marker 6");
}

Test(engine_verify, finds_a_task_that_had_two_owners)
{
    work();
    const struct commit_marker marker = {.application = "t",
                                         .transactional_id = "t/b/1",
                                         .sequence = 6,
                                         .offsets = &(struct marker_offset){"in", 0, 5},
                                         .offset_count = 1};
    AUTO(buffer_finish) struct buffer key = {0};
    AUTO(buffer_finish) struct buffer value = {0};
    marker_key(&key, marker.sequence);
    marker_encode(&value, &marker);
    write_changelog((struct bytes){key.data, key.size}, (struct bytes){value.data, value.size});
    expect_damage("the task had two owners: t/b/1 committed transaction 6 after t/a/0 had "
                  "committed transaction 6, so results may have been written twice");
}

Test(engine_verify, finds_what_others_wrote_to_the_changelog)
{
    work();
    write_changelog((struct bytes){"n/a\0x", 5}, bytes_of("7"));
    expect_damage("changelog " CHANGELOG
                  " partition 0: what lies after its last commit marker, up to offset 13, belongs "
                  "to no transaction: does something else write to this topic?");
    write_changelog(bytes_of("garbage"), bytes_of("7"));
    expect_damage("changelog " CHANGELOG " partition 0 offset 14 is not a changelog record");
}

Test(engine_verify, finds_a_changelog_that_was_made_anew)
{
    work();
    ok(broker_topic_delete(run.broker, CHANGELOG, &error));
    expect_damage(
        "the group has committed offset 5 of topic in partition 0, but the changelog " CHANGELOG
        " holds no state for it");
    run_topic_with(&run, CHANGELOG, 1, "cleanup.policy", "compact");
    expect_damage(
        "the group has committed offset 5 of topic in partition 0, but the changelog " CHANGELOG
        " holds no state for it");
}

/* ---- Damage in the offsets ---- */

Test(engine_verify, finds_offsets_that_a_tool_has_moved)
{
    work();
    run_commit_offset(&run, "in", 0, 2);
    expect_damage("the state holds topic in partition 0 up to offset 5, but the group's committed "
                  "offset is 2");
    run_commit_offset(&run, "in", 0, 5);
    expect_damage("offset 5 of topic in partition 0 was not committed by Leat (by a tool?)");
}

/* ---- Damage in the store ---- */

static void change_store(const char *key, const char *value)
{
    struct store *store = NULL;
    struct store_table *table = NULL;
    const struct store_options options = {.durable = true};
    ok(store_lmdb_open(run_path(&run, STORE), &options, &store, &error));
    ok(store_table_open(store, "n/a", &table, &error));
    ok(store_begin(store, &error));
    ok(value == NULL ? store_remove(table, bytes_of(key), &error)
                     : store_put(table, bytes_of(key), bytes_of(value), &error));
    ok(store_commit(store, &error));
    store_close(store);
}

Test(engine_verify, finds_a_changed_a_missing_and_an_extra_key_of_the_store)
{
    work();
    change_store("x", "3");
    expect_damage("n/a, key \"x\": the changelog says \"2\", the store \"3\"");
    change_store("x", NULL);
    expect_damage("n/a, key \"x\": the changelog says \"2\", the store nothing");
    change_store("x", "2");
    change_store("extra", "1");
    expect_damage("n/a, key \"extra\": the changelog says nothing, the store \"1\"");
    change_store("extra", NULL);
    change_store("y", "1");
    expect_damage("n/a, key \"y\": the changelog says nothing, the store \"1\"");
    change_store("y", NULL);
    expect("", 0, "3 keys and 1 timer as written");
}

Test(engine_verify, finds_the_store_of_another_application)
{
    work();
    run_all(&run, "--set application=other --set state.directory=others");
    cr_assert_eq(
        rename(run_path(&run, "others/other/a/s-0/data.mdb"), run_path(&run, STORE "/data.mdb")),
        0);
    expect_damage("the store in ");
    cr_assert_not_null(strstr(answer, STORE " belongs to application \"other\""), "%s", answer);
}

Test(engine_verify, finds_a_store_of_an_earlier_changelog)
{
    work();
    cr_assert_eq(topology("state topology.json save copy"), 0, "%s", answer);
    ok(broker_topic_delete(run.broker, CHANGELOG, &error));
    run_all(&run, "--continue-from empty");
    expect("", 0, "s-0  ");
    expect("--set state.directory=copy", 4,
           "copy/t/a/s-0 does not belong to this changelog (was that recreated?)");
}

/* ---- What is no damage ---- */

Test(engine_verify, tells_of_a_store_that_is_behind)
{
    work();
    cr_assert_eq(topology("state topology.json save copy"), 0, "%s", answer);
    say("put a x 3;put a new 1;commit");
    say("put a x 4;commit");
    run_all(&run, NULL);
    expect("--set state.directory=copy", 0,
           "; 2 keys and 1 timer as written, 2 left out: the store is 3 transactions behind");
    expect("--set state.directory=none", 0, "; its store is not on this machine");
    cr_assert_not_null(strstr(answer, "; 1 store that could not be compared"), "%s", answer);
}

Test(engine_verify, begins_anew_where_a_user_chose_how_to_go_on)
{
    work();
    run_commit_offset(&run, "in", 0, 2);
    run_all(&run, "--continue-from offsets");
    expect("", 0, "s-0  4 transactions in a row, in-0 2 to 5; 3 keys");
    run_commit_offset(&run, "in", 0, 1);
    run_all(&run, "--continue-from empty");
    expect("", 0, ", in-0 1 to 5; 3 keys");
}

Test(engine_verify, asks_nothing_of_what_was_reset)
{
    work();
    run_commit_marked(&run, "in", 0, 0, "=reset");
    expect("", 1, "s-0  has not run since it was reset\nnothing is proved");
}

/* Somebody has put the offsets back as they were: Leat's own, but of an older transaction. */
Test(engine_verify, finds_offsets_that_are_older_than_the_state)
{
    work();
    run_commit_marked(&run, "in", 0, 3, "t/a/0 4 - -");
    expect_damage("the state holds topic in partition 0 up to offset 5, but the group's committed "
                  "offset is 3");
}

Test(engine_verify, says_when_there_is_nothing_to_prove)
{
    expect("", 1, "s-0  has not run yet\nnothing is proved: no task with state has run yet\n");
    work();
    expect("--partition 1", 1, "nothing is proved");
    cr_assert_eq(topology("verify topology.json --json"), 0);
    cr_assert_not_null(strstr(answer, "\"result\":\"proved\",\"transactions\":6,"), "%s", answer);
    cr_assert_not_null(strstr(answer, "\"not_covered\":\"the records in out\"}"), "%s", answer);
}

Test(engine_verify, says_what_is_not_covered_also_without_a_broker)
{
    cr_assert_eq(topology("verify topology.json --set broker.directory=absent"), 1, "%s", answer);
    cr_assert_not_null(strstr(answer, "\nnot covered: everything\n"), "%s", answer);
}

/* ---- Beside a running application ---- */

/* 100 keys, 600 records each. */
static pid_t feed(void)
{
    pid_t pid = test_fork();
    if (pid == 0) {
        (void)execl("/bin/sh", "sh", "-c",
                    "seq 100 60099 | sed 's/.*\\(..\\)$/k\\1\\t&/' | " LEAT_BINARY_DIR
                    "/topology produce topology.json in --format key-value",
                    (char *)NULL);
        _exit(127);
    }
    return pid;
}

Test(engine_verify, raises_no_false_alarm_beside_an_application_that_works_and_is_killed)
{
    enum { ROUNDS = 6 };
    run_topology(&run, "'sources': {'s': {'topic': 'in'}}, 'commit': {'records': 20},"
                       "'operators': {'n': {'use': 'aggregate', 'from': 's', 'params': "
                       "{'function': 'count'}}},"
                       "'sinks': {'k': {'topic': 'out', 'from': 'n'}}");
    pid_t feeder = feed();
    int how = 0;
    /* The bound on the replay below needs a store that a kill leaves at its last transaction. */
    const char *again = "--set broker.session_timeout=1s --set state.flush_interval=0ms";
    run_start(&run, again);
    run_await(&run, "out", 1);
    for (int i = 0; i < ROUNDS; i++) {
        for (int k = 0; k < 4; k++) {
            expect("", 0, "s-0  ");
        }
        cr_assert_eq(run_signal(&run, SIGKILL), -SIGKILL);
        expect("", 0, "proved for 1 task");
        run_start(&run, again);
    }
    cr_assert_eq(waitpid(feeder, &how, 0), feeder);
    cr_assert(WIFEXITED(how) && WEXITSTATUS(how) == 0);
    /* A copy that is made meanwhile seeds another instance, which replays only what is newer. */
    cr_assert_eq(topology("state topology.json save copy --as b"), 0, "%s", answer);
    cr_assert_eq(run_signal(&run, SIGKILL), -SIGKILL);
    run_all(&run, "--set instance=b --set state.directory=copy --set commit.records=10000");
    const char *restored = strstr(run.log, "restored records=");
    cr_assert_not_null(restored, "%s", run.log);
    cr_assert_lt(strtoll(restored + strlen("restored records="), NULL, 10), 4000, "%s", run.log);
    run_expect_no_log(&run, "aside");
    expect("--set state.directory=copy", 0, "; 100 keys as written\n");
    cr_assert_eq(topology("state topology.json scan n/state --set state.directory=copy"), 0);
    int exact = 0;
    for (const char *at = answer; (at = strstr(at, "\t600\n")) != NULL; at++) {
        exact += 1;
    }
    cr_assert_eq(exact, 100, "%s", answer);
}
