/* SPDX-License-Identifier: Apache-2.0 */
#include "base/bytes.h"
#include "outlets/sql/testing_cases.h"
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

Test(postgresql, a_number_takes_a_boolean_and_a_text_takes_an_object)
{
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (a int, b numeric, c real, d float8[], e text)");
    trial_start(
        &trial,
        PARAMS("write", "INSERT INTO t VALUES (:value.a, :value.b, :value.a, :value.d, :value.e)"));
    trial_add(&trial, "k", "{\"a\":true,\"b\":false,\"d\":[true],\"e\":{\"x\":1}}");
    trial_expect_written(&trial);
    cr_expect_str_eq(database_ask("SELECT concat_ws('|', a, b, c, d, e) FROM t"),
                     "1|0|1|{1}|{\"x\":1}");
    trial_close(&trial);
}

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

static const char *const usual[] = {
    "connection", database_connection, "password", PASSWORD, "key_column", "id", NULL};
static const struct database db = {usual, database_ask};

Test(postgresql, a_number_is_one_beside_numbers_and_a_text_beside_texts)
{
    cases_check_numbers(&db);
    (void)database_ask("CREATE TABLE t (s text, x numeric, n int, at timestamptz)");
    (void)database_ask("INSERT INTO t VALUES ('', 0, 0)");
    cases_expect_rows(
        &db, "UPDATE t SET s = s || GREATEST(:value.a, :value.b, :value.c)",
        "k {\"a\":9,\"b\":10,\"c\":2}\nk {\"a\":\"x\",\"b\":\"y\"}\nk {\"b\":20,\"c\":\"3\"}",
        "SELECT s FROM t", "10y20");
    cases_expect_rows(&db, "UPDATE t SET s = :value.a || :value.b WHERE :value.a > '10'",
                      "k {\"a\":1e2,\"b\":2}\nk {\"a\":9,\"b\":2}", "SELECT s FROM t", "1e22");
    cases_expect_rows(&db, "UPDATE t SET x = x + COALESCE(:value.a, 0) WHERE :value.a > 0",
                      "k {\"a\":9.5}\nk {\"a\":1}\nk {\"a\":5000000000}\nk {\"a\":-0.5}",
                      "SELECT x FROM t", "5000000010.5");
    cases_expect_rows(&db, "UPDATE t SET n = n + :value.a", "k {\"a\":5.0}", "SELECT n FROM t",
                      "5");
    cases_expect(&db, PARAMS("write", "UPDATE t SET n = n + :value.a"), "k {\"a\":2.5}",
                 "failed at 0: :value.a: invalid input syntax for type integer");
    cases_expect(&db,
                 PARAMS("write", "INSERT INTO t (n) SELECT DISTINCT ON (s) n + :value.a FROM t"),
                 "k {\"a\":2.5}", "failed at 0: invalid input syntax for type integer");
    cases_expect(&db, PARAMS("write", "INSERT INTO t (n) VALUES (COALESCE(:value.a, 0))"),
                 "k {\"a\":2.5}", "failed at 0: invalid input syntax for type integer");
}

Test(postgresql, a_refusal_names_the_parameter_and_the_cast)
{
    (void)database_ask("CREATE TABLE t (x numeric)");
    cases_expect(
        &db, PARAMS("write", "DELETE FROM t WHERE x = :key AND :value.a IS NOT NULL"), "",
        "refused: data type of parameter :value.a (give a parameter its type by a cast, as "
        "in :value.a::numeric");
    cases_expect(&db,
                 PARAMS("write", "SELECT '\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4', :key, "
                                 ":value.price * :value.n"),
                 "", "refused: :value.n::numeric");
    cases_expect(&db, PARAMS("write", "SELECT 1 WHERE :value.a BETWEEN :value.b AND 9"), "",
                 "refused: give a parameter its type by a cast");
    cases_expect(&db, PARAMS("write", "DELETE FROM t WHERE x = :key OR x = $2"), "",
                 "refused: which nothing fills");
}

Test(postgresql, lists_go_into_arrays_and_strings_into_json)
{
    (void)database_ask("CREATE DOMAIN whole AS int; CREATE DOMAIN grid AS whole[]");
    (void)database_ask("CREATE TABLE t (k int, tags text[], g grid, j jsonb, js jsonb[])");
    cases_expect_rows(&db,
                      "INSERT INTO t VALUES (:key, :value.tags, :value.g, :value.j, :value.js)",
                      "1 {\"tags\":[\"x\", "
                      "\"a,\\\"\\\\\",null,\"NULL\",5],\"g\":[[1,2.0],[1e1,4]],\"j\":\"123\"}\n"
                      "2 {\"tags\":[],\"j\":\"hel\\\"lo\",\"js\":[[1],\"s\",{\"a\":\"b\"}]}\n"
                      "3 {\"tags\":\"{a}\",\"j\":\"{\\\"a\\\":1}\"}",
                      "SELECT concat_ws('|', to_json(tags), g, j, to_json(js)) FROM t ORDER BY k",
                      "[\"x\",\"a,\\\"\\\\\",null,\"NULL\",\"5\"]|{{1,2},{10,4}}|\"123\" "
                      "[]|\"hel\\\"lo\"|[[1],\"s\",{\"a\": \"b\"}] [\"a\"]|{\"a\": 1}");
    cases_expect_rows(&db, "DELETE FROM t WHERE k = ANY(:value)", "k [1,3]", "SELECT k FROM t",
                      "2");
}

Test(postgresql, a_nul_fits_bytea_and_can_be_stripped_elsewhere)
{
    static const char write[] = "INSERT INTO t VALUES (:value.s, :value.s, :value, :value.l)";
    static const char record[] = "k {\"s\":\"a\\u0000b\",\"t\":\"\\\\u0000\",\"l\":[\"\\u0000c\"]}";
    (void)database_ask("CREATE TABLE t (raw bytea, s text, j jsonb, l text[])");
    cases_expect(&db, PARAMS("write", write), record, "failed at 0: :value.s holds a NUL");
    cases_expect_rows(&db, "INSERT INTO t VALUES (:value.s)", record, "DELETE FROM t RETURNING raw",
                      "\\x610062");
    cases_expect(&db, PARAMS("write", write, "nul", "strip"), record, "written");
    cases_expect_answer(&db, "SELECT concat_ws('|', raw, s, j->>'s', j->>'t', l) FROM t",
                        "\\x610062|ab|ab|\\u0000|{c}");
}

Test(postgresql, tombstones_do_not_become_nulls)
{
    cases_check_tombstones(&db);
}

Test(postgresql, upserts_rows_by_their_fields)
{
    cases_check_upsert(&db, "bytea", "encode(raw, 'hex')");
    (void)database_ask(
        "CREATE TABLE \"T\" (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, \"e-\"\"m\" numeric, "
        "at "
        "timestamp, j jsonb, raws bytea[], twice int GENERATED ALWAYS AS (2 * id) STORED)");
    cases_expect(
        &db, PARAMS("upsert", "\"T\""),
        "4 {\"e-\\\"m\":12345678901234567.01,\"at\":\"2024-05-01T12:00:00.123456\",\"j\":\"x\","
        "\"raws\":[\"AP8=\",null],\"twice\":0}\n4 {}",
        "written");
    cases_expect_answer(
        &db, "SELECT to_json(t) FROM \"T\" t",
        "{\"id\":4,\"e-\\\"m\":12345678901234567.01,\"at\":\"2024-05-01T12:00:00.123456\","
        "\"j\":\"x\",\"raws\":[\"\\\\x00ff\",null],\"twice\":8}");
}

Test(postgresql, upsert_minds_keys_that_are_not_its_primary_key)
{
    cases_check_foreign_keys(&db);
    (void)database_ask("CREATE TABLE link (code uuid PRIMARY KEY)");
    cases_expect(&db, PARAMS("upsert", "link"),
                 "123E4567E89B12D3A456426614174000 "
                 "{\"code\":\"123e4567-e89b-12d3-a456-426614174000\"}\n"
                 "123E4567E89B12D3A456426614174000",
                 "written");
    cases_expect_answer(&db, "SELECT count(*) FROM link", "0");
    (void)database_ask("CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level2', "
                       "deterministic = false)");
    (void)database_ask("CREATE TABLE name (code text COLLATE loose PRIMARY KEY)");
    cases_expect(&db, PARAMS("upsert", "name", "key_column", "code"), "a {}\na {}\nA {}",
                 "failed at 2: the row of another key");
}

Test(postgresql, upsert_takes_identity_columns_and_deferrable_keys)
{
    static const char *const tables[] = {"prompt", "late"};
    (void)database_ask(
        "CREATE TABLE prompt (n int GENERATED ALWAYS AS IDENTITY, k text PRIMARY KEY, "
        "s text)");
    (void)database_ask("CREATE TABLE late (n int GENERATED ALWAYS AS IDENTITY, k text PRIMARY KEY "
                       "DEFERRABLE INITIALLY DEFERRED, s text)");
    for (size_t i = 0; i < 2; i++) {
        char question[80];
        cases_expect(&db, PARAMS("upsert", tables[i], "key_column", "k"),
                     "a {\"n\":30,\"s\":\"x\"}\na {\"n\":30,\"s\":\"y\"}\nb {\"n\":null}\n"
                     "c {\"n\":40}\nc {\"n\":40}\nd {\"n\":50}\nd",
                     "written");
        (void)snprintf(question, sizeof question, "SELECT concat(k, n, s) FROM %s ORDER BY k",
                       tables[i]);
        cases_expect_answer(&db, question, "a30y b1 c40");
    }
}

Test(postgresql, stores_the_time_that_was_meant)
{
    cases_check_times(&db, "timestamp");
    static const char record[] = "1 {\"at\":\"2024-05-01 12:00:00 CEST\"}";
    cases_expect(&db, PARAMS("write", "UPDATE event SET at = :value.at"), record,
                 "failed at 0: would drop that of");
    cases_expect(&db,
                 PARAMS("write", "UPDATE event SET at = :value.at::timestamptz AT TIME ZONE 'UTC'"),
                 record, "written");
    (void)database_ask("CREATE TABLE many (id int PRIMARY KEY, ats timestamp[])");
    cases_expect(&db, PARAMS("upsert", "many"), "1 {\"ats\":[\"2024-05-01T12:00+02\",null]}",
                 "written");
    cases_expect_answer(&db, "SELECT ats FROM many", "{\"2024-05-01 10:00:00\",NULL}");
    cases_expect(&db, PARAMS("upsert", "many"), "1 {\"ats\":[1714560101]}",
                 "failed at 0: column ats");
}

Test(postgresql, points_out_likely_mistakes)
{
    cases_check_warnings(&db);
}

Test(postgresql, names_the_column_and_the_cure)
{
    (void)database_ask("CREATE TABLE w (id serial PRIMARY KEY, at timestamptz)");
    cases_expect(&db, PARAMS("upsert", "w"), "ABQ {}", "failed at 0: column id: invalid input");
    cases_expect(&db, PARAMS("upsert", "w"), "1 {\"at\":978307200000}",
                 "failed at 0: at / 1000.0, 'unixepoch') AS at");
    cases_expect(&db, PARAMS("write", "INSERT INTO w VALUES (1, :value.at)"),
                 "1 {\"at\":978307200000}", "failed at 0: to_timestamp(:value.at / 1000.0)");
    cases_expect_rows(&db, "INSERT INTO w VALUES (1, to_timestamp(:value.at / 1000.0))",
                      "1 {\"at\":978307200000}", "SELECT extract(epoch FROM at)::int FROM w",
                      "978307200");
    cases_check_position_table(&db);
}

Test(postgresql, an_upsert_notices_a_new_column_and_reads_the_json_of_a_change_event)
{
    static const leat_header op = {"leat.op", {"c", 1}};
    struct trial trial = TRIAL;
    (void)database_ask("CREATE TABLE t (id int PRIMARY KEY)");
    trial_start(&trial, PARAMS("upsert", "t", "key_column", "id"));
    trial_add(&trial, "1", "{\"j\":\"5\"}");
    cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD);
    trial_add(&trial, "1", "{}");
    trial_expect_written(&trial);
    (void)database_ask("ALTER TABLE t ADD j jsonb");
    trial_add(&trial, "2", "{\"j\":\"5\"}");
    trial_add(&trial, "3", "{\"j\":\"5\"}");
    trial.records[1].headers = &op;
    trial.records[1].header_count = 1;
    trial_expect_written(&trial);
    cases_expect_answer(&db, "SELECT coalesce(j, 'null') FROM t ORDER BY id", "null \"5\" 5");
    trial_close(&trial);
}

Test(postgresql, a_batch_gives_the_same_tables_as_single_rows)
{
    cases_check_batches(
        &db, PARAMS("INSERT INTO t VALUES (:key, :value.v, :value.s, :value.n) ON CONFLICT (k) DO "
                    "UPDATE SET v = :value.v, s = :value.s WHERE t.v < :value.v",
                    "INSERT INTO log (k, s) VALUES (:key, GREATEST(:value.v, :value.n))"));
}

/* ---- Bad records ---- */

Test(postgresql, a_fault_of_the_data_is_a_bad_record_and_any_other_names_its_record)
{
    static char deep[30100] = "a 1\nb ";
    (void)database_ask("CREATE TABLE t (n int); INSERT INTO t VALUES (1)");
    (void)database_ask("CREATE FUNCTION f(m int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN "
                       "IF m = 3 THEN RAISE 'no' USING ERRCODE = 'ZZ001'; END IF; "
                       "IF m = 4 THEN RAISE insufficient_privilege; END IF; "
                       "IF m = 5 THEN EXECUTE 'SELEC'; END IF; "
                       "IF m = 6 THEN RAISE object_not_in_prerequisite_state; END IF; "
                       "SELECT n INTO STRICT m FROM t WHERE n = m; RETURN m; END $$");
    const char *const *call = PARAMS("write", "SELECT f(:value)");
    cases_expect(&db, call, "a 1\nb 2", "failed at 1: query returned no rows");
    cases_expect(&db, call, "a 1\nb 3", "failed at 1: no");
    cases_expect(&db, call, "a 1\nb 4", "stopped at 1: offset 1");
    cases_expect(&db, call, "a 1\nb 5", "stopped at 1: syntax error");
    cases_expect(&db, call, "a 1\nb 6", "stopped at 1: prerequisite");
    cases_expect(&db, PARAMS("write", "SELECT to_tsquery(:value)"), "a x\nb x & &",
                 "failed at 1: syntax error in tsquery");
    memset(deep + strlen(deep), '[', 30000);
    cases_expect(&db, PARAMS("write", "SELECT :value::jsonb"), deep, "failed at 1");
}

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
