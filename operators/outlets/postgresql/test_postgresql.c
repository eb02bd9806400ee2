/* SPDX-License-Identifier: Apache-2.0 */
#include "base/bytes.h"
#include "test_database.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

TestSuite(postgresql, .init = database_set_up, .fini = database_clean_up);

Test(postgresql, keeps_the_promises_of_an_outlet_with_rows_that_are_added)
{
    (void)database_ask(
        "CREATE TABLE t (number serial, key text, value int CHECK (value < 1000000))");
    database_expect_kept(PARAMS("connection", database_connection, "password", PASSWORD, "write",
                                "INSERT INTO t (key, value) VALUES (:key, :value)"),
                         "SELECT key, value FROM t ORDER BY number", false);
}

Test(postgresql, keeps_the_promises_of_an_outlet_with_rows_that_are_replaced_and_deleted)
{
    (void)database_ask("CREATE TABLE t (key text PRIMARY KEY, value int CHECK (value < 1000000))");
    database_expect_kept(PARAMS("connection", database_connection, "password", PASSWORD, "write",
                                "INSERT INTO t VALUES (:key, :value) ON CONFLICT (key) DO UPDATE "
                                "SET value = excluded.value",
                                "delete", "DELETE FROM t WHERE key = :key"),
                         "SELECT key, value FROM t", true);
}

/* ---- Values ---- */

Test(postgresql, the_database_turns_text_into_the_types_of_its_columns)
{
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (id uuid, amount numeric(10,2), body jsonb, at timestamptz, "
                       "raw bytea, ok boolean, n int, tags text[], ms bigint, whole text)");
    trial_start(&trial,
                PARAMS("write",
                       "INSERT INTO t VALUES (:key, :value.amount, :value, :value.at, :value, "
                       ":value.ok, :value.n, :value.tags, :timestamp, :value)"));
    static const char value[] = "{\"amount\":12.50,\"at\":\"2026-01-02T03:04:05Z\",\"ok\":true,"
                                "\"n\":-7,\"tags\":\"{a,b}\",\"x\":\"\\\\ \xc3\xa9\"}";
    trial_add(&trial, "5f0c1b5e-7d9a-4f0e-9a57-0d6f3f2f5a11", value);
    trial_expect_written(&trial);
    cr_assert_str_eq(
        database_ask("SELECT concat_ws('|', id, amount, body->>'n', at AT TIME ZONE 'UTC', ok, "
                     "n, tags[2], ms) FROM t"),
        "5f0c1b5e-7d9a-4f0e-9a57-0d6f3f2f5a11|12.50|-7|2026-01-02 03:04:05|t|-7|b|"
        "1700000000123");
    cr_assert_str_eq(database_ask("SELECT whole FROM t"), value);
    cr_assert_str_eq(database_ask("SELECT convert_from(raw, 'UTF8') FROM t"), value);
    trial_close(&trial);
}

Test(postgresql, bytes_go_into_bytea_as_they_are)
{
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (key text, raw bytea)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:key, :value)"));
    trial_add_bytes(&trial, "a", "\0\\x41\xff", 6);
    trial_add_bytes(&trial, "b", "", 0);
    trial_add(&trial, "c", NULL);
    trial_expect_written(&trial);
    cr_assert_str_eq(
        database_ask("SELECT coalesce(encode(raw, 'hex'), 'null') FROM t ORDER BY key"),
        "005c783431ff  null");
    trial_close(&trial);
}

/* ---- Bad records ---- */

/* The record is refused, with its number and the text; nothing of its batch is written. */
static void expect_bad(struct trial *trial, const char *value, size_t size, const char *part)
{
    trial_add(trial, "a", "1");
    trial_add(trial, "b", "2");
    trial_add_bytes(trial, "c", value, size);
    trial_add(trial, "d", "4");
    cr_assert_eq(trial_write(trial), STATUS_BAD_RECORD, "%s", trial->error.text);
    cr_assert_eq(trial->bad, 2, "%zu: %s", trial->bad, trial->error.text);
    trial_expect_text(trial, part);
    cr_assert_str_eq(database_ask("SELECT count(*) FROM t"), "0");
}

Test(postgresql, a_bad_record_is_told_by_its_number)
{
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (key text, n int CHECK (n < 100))");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:key, :value)"));
    expect_bad(&trial, "x", 1, "invalid input syntax for type integer: \"x\"");
    expect_bad(&trial, "100", 3, "violates check constraint");
    expect_bad(&trial, "9999999999", 10, "out of range");
    expect_bad(&trial, "1\0002", 3, "NUL");
    trial_add(&trial, "a", "1");
    trial_expect_written(&trial);
    cr_assert_str_eq(database_ask("SELECT key FROM t"), "a");
    trial_close(&trial);
}

Test(postgresql, text_that_is_none_or_too_long_for_an_index_is_a_bad_record)
{
    static char large[20000];
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (key text, value text UNIQUE)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:key, :value)"));
    expect_bad(&trial, "\xff", 1, "invalid byte sequence for encoding \"UTF8\"");
    uint32_t random = 1;
    for (size_t i = 0; i < sizeof large; i++) { /* what cannot be compressed */
        random = random * 1664525 + 1013904223;
        large[i] = (char)(' ' + (random >> 16) % 90);
    }
    expect_bad(&trial, large, sizeof large, "index");
    trial_close(&trial);
}

Test(postgresql, what_is_checked_at_the_commit_belongs_to_no_known_record)
{
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:value)"));
    trial_add(&trial, "a", "1");
    trial_add(&trial, "b", "1");
    cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD);
    cr_assert_eq(trial.bad, 2);
    cr_assert_eq(trial_stored(&trial), 0);
    trial_close(&trial);
}

Test(postgresql, a_division_by_zero_of_the_user_is_a_bad_record_and_no_move)
{
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (key text, n int)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:key, 10 / (:value::int - 3))"));
    expect_bad(&trial, "3", 1, "division by zero");
    trial_close(&trial);
}

/* ---- Mistakes ---- */

Test(postgresql, a_mistake_is_told_when_it_connects)
{
    char nowhere[130];
    const struct trial trial = TRIAL;
    const char *good = "SELECT :key";
    (void)database_ask("CREATE TABLE t (key text)");
    trial_expect_refused(&trial, PARAMS("write", "INSERT INTO t (kee) VALUES (:key)"),
                         "\"write\": column \"kee\" of relation \"t\" does not exist");
    trial_expect_refused(&trial, PARAMS("write", good, "delete", "DELETE FROM u WHERE key = :key"),
                         "\"delete\": relation \"u\" does not exist");
    trial_expect_refused(&trial, PARAMS("write", "INSERT INTO t VALUE (:key)"),
                         "syntax error at or near");
    trial_expect_refused(&trial, PARAMS("write", good, "password", "wrong"),
                         "password authentication failed");
    trial_expect_refused(&trial, PARAMS("write", good, "password", ""), "no password supplied");
    (void)snprintf(nowhere, sizeof nowhere, "%s dbname=nowhere", database_server);
    trial_expect_refused(&trial, PARAMS("write", good, "connection", nowhere),
                         "database \"nowhere\" does not exist");
}

Test(postgresql, a_connection_must_hold_no_secret_and_name_its_encryption)
{
    const struct trial trial = TRIAL;
    const char *good = "SELECT :key";
    trial_expect_refused(&trial, PARAMS("write", good, "connection", "host=127.0.0.1 password=x"),
                         "\"connection\" holds \"password\"");
    trial_expect_refused(&trial,
                         PARAMS("write", good, "connection", "postgresql://leat:x@127.0.0.1/leat"),
                         "\"connection\" holds \"password\"");
    trial_expect_refused(&trial,
                         PARAMS("write", good, "connection", "host=127.0.0.1,db2 user=leat"),
                         "it must say \"sslmode\"");
    trial_expect_refused(&trial, PARAMS("write", good, "connection", "hots=127.0.0.1"),
                         "invalid connection option \"hots\"");
}

Test(postgresql, a_table_that_cannot_be_made_is_printed)
{
    struct trial trial = TRIAL;
    cr_assert_eq(trial_open(&trial, PARAMS("write", "SELECT :key", "table", "nowhere.position")),
                 STATUS_OK, "%s", trial.error.text);
    cr_assert_eq(outlet_position(trial.outlet, &trial.at, &trial.error), STATUS_FATAL);
    trial_expect_text(&trial, "schema \"nowhere\" does not exist");
    trial_expect_text(&trial,
                      "CREATE TABLE IF NOT EXISTS nowhere.position (application text NOT NULL, ");
    trial_expect_text(&trial, "PRIMARY KEY (application, sink, topic, topic_partition))");
    trial_close(&trial);
}

/* ---- Batches ---- */

Test(postgresql, deletes_stand_between_writes_and_a_null_is_written_without_delete)
{
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (key text PRIMARY KEY, n int)");
    trial_start(&trial,
                PARAMS("write",
                       "INSERT INTO t VALUES (:key, :value) ON CONFLICT (key) DO UPDATE SET n = "
                       "excluded.n",
                       "delete", "DELETE FROM t WHERE key = :key"));
    static const char *const pairs[][2] = {{"a", "1"},  {"a", "2"}, {"b", "3"},  {"b", NULL},
                                           {"b", NULL}, {"c", "4"}, {"a", NULL}, {"a", "5"}};
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        trial_add(&trial, pairs[i][0], pairs[i][1]);
    }
    trial_expect_written(&trial);
    cr_assert_str_eq(database_ask("SELECT key || n FROM t ORDER BY key"), "a5 c4");
    trial_close(&trial);

    trial = TRIAL;
    (void)database_ask("CREATE TABLE u (key text, n int)");
    trial_start(&trial, PARAMS("table", "other", "write", "INSERT INTO u VALUES (:key, :value)"));
    trial_add(&trial, "a", NULL);
    trial_expect_written(&trial);
    cr_assert_str_eq(database_ask("SELECT key || coalesce(n, -1) FROM u"), "a-1");
    trial_close(&trial);
}

/* More than all buffers between the two hold, in both directions. */
Test(postgresql, a_large_batch_does_not_wait_for_itself)
{
    enum { COUNT = 10000, SIZE = 1024 };
    static char value[SIZE];
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (n bigint, value text)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:offset, :value) RETURNING value"));
    memset(value, 'x', sizeof value);
    leat_record *records = memory_allocate(COUNT * sizeof *records);
    for (int i = 0; i < COUNT; i++) {
        records[i] = (leat_record){.value = {value, sizeof value}, .topic = "orders", .offset = i};
    }
    leat_batch batch = {.from = trial.at, .to = trial.at, .records = records, .count = COUNT};
    batch.to.offset = COUNT;
    cr_assert_eq(outlet_write(trial.outlet, &batch, &trial.error), STATUS_OK, "%s",
                 trial.error.text);
    cr_assert_str_eq(
        database_ask("SELECT concat_ws(' ', count(*), sum(n), sum(length(value))) FROM t"),
        "10000 49995000 10240000");
    free(records);
    trial_close(&trial);
}

/* While it sleeps it reads nothing, and the rest of the batch fills the socket. */
Test(postgresql, a_busy_server_is_not_taken_for_a_silent_host)
{
    static char value[1024 * 1024];
    char connection[400];
    struct trial trial = TRIAL;
    trial.timeout_ms = 60000;
    memset(value, 'x', sizeof value);
    (void)snprintf(connection, sizeof connection, "%s tcp_user_timeout=1000", database_connection);
    trial_start(&trial,
                PARAMS("connection", connection, "write", "SELECT pg_sleep(:key), length(:value)"));
    trial_add(&trial, "3", "");
    while (trial.count < TRIAL_MOST) {
        trial_add_bytes(&trial, "0", value, sizeof value);
    }
    trial_expect_written(&trial);
    trial_close(&trial);
}
