/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/testing_cases.h"

#include "base/clock.h"
#include "tests/unit/support/time_bound.h"

#include <criterion/criterion.h>
#include <mysql.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PASSWORD "leat-secret"

enum { PORT = LEAT_DATABASES_PORT + 1 };

static MYSQL *database; /* of the test itself */
static char name[40], server[100], connection[200];

/* Runs a statement; returns the first column, with a space between two rows. */
static char *ask(const char *text)
{
    static char answer[4096];
    MYSQL_ROW row = NULL;
    cr_assert_eq(mysql_query(database, text), 0, "%s: %s", text, mysql_error(database));
    MYSQL_RES *result = mysql_store_result(database);
    answer[0] = 0;
    while (result != NULL && (row = mysql_fetch_row(result)) != NULL) {
        size_t used = strlen(answer);
        (void)snprintf(answer + used, sizeof answer - used, "%s%s", used == 0 ? "" : " ",
                       row[0] == NULL ? "null" : row[0]);
    }
    mysql_free_result(result);
    return answer;
}

/* Each test has a database of its own. */
static void set_up(void)
{
    my_bool no = 0;
    char text[100];
    database = mysql_init(NULL);
    (void)mysql_options(database, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &no);
    cr_assert_not_null(
        mysql_real_connect(database, "127.0.0.1", "leat", PASSWORD, "leat", PORT, NULL, 0), "%s",
        mysql_error(database));
    (void)snprintf(name, sizeof name, "leat_%d", (int)getpid());
    (void)snprintf(server, sizeof server, "host=127.0.0.1 port=%d user=leat", PORT);
    (void)snprintf(connection, sizeof connection, "%s dbname=%s", server, name);
    (void)snprintf(text, sizeof text, "DROP DATABASE IF EXISTS %s", name);
    (void)ask(text);
    (void)snprintf(text, sizeof text, "CREATE DATABASE %s", name);
    (void)ask(text);
    cr_assert_eq(mysql_select_db(database, name), 0);
}

static void clean_up(void)
{
    char text[100];
    (void)snprintf(text, sizeof text, "DROP DATABASE %s", name);
    (void)ask(text);
    mysql_close(database);
}

TestSuite(mysql, .init = set_up, .fini = clean_up);

/* ---- What all outlets promise ---- */

/* `opaque` is the query for key and value. */
static void read_rows(void *opaque, leat_rows *rows)
{
    MYSQL_ROW row = NULL;
    cr_assert_eq(mysql_query(database, opaque), 0, "%s", mysql_error(database));
    MYSQL_RES *result = mysql_store_result(database);
    while ((row = mysql_fetch_row(result)) != NULL) {
        const unsigned long *sizes = mysql_fetch_lengths(result);
        leat_rows_add(rows, (leat_bytes){row[0], sizes[0]}, (leat_bytes){row[1], sizes[1]});
    }
    mysql_free_result(result);
}

/* Ends the connections of the outlet. */
static void cut(void *opaque)
{
    char text[64];
    char *ids = strdup(ask("SELECT id FROM information_schema.processlist WHERE db = "
                           "database() AND id <> connection_id()"));
    char *rest = NULL;
    (void)opaque;
    for (char *id = strtok_r(ids, " ", &rest); id != NULL; id = strtok_r(NULL, " ", &rest)) {
        (void)snprintf(text, sizeof text, "KILL %s", id);
        (void)mysql_query(database, text); /* it may have ended by itself */
    }
    free(ids);
}

static void expect_kept(const char *const *params, const char *query, bool keyed)
{
    const leat_record bad = {.key = {"a", 1}, .value = {"1000000", 7}};
    char text[600];
    const leat_outlet_trial trial = {
        .outlet = leat_outlet_entry(),
        .params = params,
        .read = read_rows,
        .cut = cut,
        .opaque = (void *)(uintptr_t)query,
        .bad = &bad,
        .keyed = keyed,
    };
    cr_assert(leat_outlet_prove(&trial, text, sizeof text), "%s", text);
}

Test(mysql, keeps_the_promises_of_an_outlet_with_rows_that_are_added)
{
    (void)ask("CREATE TABLE t (number int AUTO_INCREMENT PRIMARY KEY, `key` varchar(9), value int "
              "CHECK (value < 1000000))");
    expect_kept(PARAMS("connection", connection, "password", PASSWORD, "write",
                       "INSERT INTO t (`key`, value) VALUES (:key, :value)"),
                "SELECT `key`, value FROM t ORDER BY number", false);
}

Test(mysql, keeps_the_promises_of_an_outlet_with_rows_that_are_replaced_and_deleted)
{
    (void)ask("CREATE TABLE t (`key` varchar(9) PRIMARY KEY, value int CHECK (value < 1000000))");
    expect_kept(PARAMS("connection", connection, "password", PASSWORD, "write",
                       "INSERT INTO t VALUES (:key, :value) ON DUPLICATE KEY UPDATE value = "
                       "VALUES(value)",
                       "delete", "DELETE FROM t WHERE `key` = :key"),
                "SELECT `key`, value FROM t", true);
}

/* ---- Values ---- */

static const char *const usual[] = {"connection", connection, "password", PASSWORD,
                                    "key_column", "id",       NULL};

Test(mysql, the_database_turns_text_into_the_types_of_its_columns)
{
    struct trial trial = {.usual = usual};
    (void)ask("CREATE TABLE t (id uuid, amount decimal(10,2), body json, at datetime, raw "
              "varbinary(200), "
              "ok boolean, n int, f double, ms bigint, digits varchar(40), place varchar(40))");
    trial_start(&trial,
                PARAMS("write",
                       "INSERT INTO t VALUES (:key, :value.amount, :value, :value.at, :value, "
                       ":value.ok, :value.n, :value.f, :timestamp, :value.amount, "
                       "concat(:topic, :partition, '/', :offset))"));
    static const char value[] = "{\"amount\":12.50,\"at\":\"2026-01-02 03:04:05\",\"ok\":true,"
                                "\"n\":-7,\"f\":1.5e3,\"x\":\"\\\\ \xc3\xa9\"}";
    trial_add(&trial, "5f0c1b5e-7d9a-4f0e-9a57-0d6f3f2f5a11", value);
    trial_expect_written(&trial);
    cr_assert_str_eq(
        ask("SELECT concat_ws('|', id, amount, json_value(body, '$.n'), at, ok, n, f, ms, "
            "digits, place) FROM t"),
        "5f0c1b5e-7d9a-4f0e-9a57-0d6f3f2f5a11|12.50|-7|2026-01-02 03:04:05|1|-7|1500|"
        "1700000000123|12.50|orders3/0");
    cr_assert_str_eq(ask("SELECT raw FROM t"), value);
    trial_close(&trial);
}

Test(mysql, bytes_that_are_no_text_go_into_columns_for_bytes_alone)
{
    struct trial trial = {.usual = usual};
    (void)ask("CREATE TABLE t (`key` varchar(9), raw blob, value text)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t (`key`, raw) VALUES (:key, :value)"));
    trial_add_bytes(&trial, "a", "\0\\x41\xff", 6);
    trial_add_bytes(&trial, "b", "", 0);
    trial_add(&trial, "c", NULL);
    trial_expect_written(&trial);
    cr_assert_str_eq(ask("SELECT coalesce(hex(raw), 'null') FROM t ORDER BY `key`"),
                     "005C783431FF  null");
    trial_close(&trial);
    struct trial texts = {.usual = usual, .sink = "texts"};
    trial_start(&texts, PARAMS("write", "INSERT INTO t (value) VALUES (:value)"));
    trial_add(&texts, "a", "\xff");
    cr_assert_eq(trial_write(&texts), STATUS_BAD_RECORD, "%s", texts.error.text);
    trial_close(&texts);
}

Test(mysql, sums_are_exact_also_where_the_kinds_of_values_change)
{
    struct trial trial = {.usual = usual};
    (void)ask("CREATE TABLE t (id int PRIMARY KEY, total decimal(40,20), last varchar(20))");
    (void)ask("INSERT INTO t VALUES (1, 0, '')");
    trial_start(&trial,
                PARAMS("write", "UPDATE t SET total = total + coalesce(:value.n, 0), last = "
                                ":value.last WHERE id = :value.id"));
    trial_add(&trial, "", "{\"id\":1,\"n\":9007199254740993}");
    trial_add(&trial, "", "{\"id\":1,\"n\":0.00000000000000000001,\"last\":\"x\"}");
    trial_add(&trial, "", "{\"id\":\"1\",\"n\":1,\"last\":null}");
    trial_add(&trial, "", "{\"id\":1,\"last\":true}");
    trial_add(&trial, "", "{\"id\":1,\"n\":-1,\"last\":7.10}");
    trial_expect_written(&trial);
    cr_assert_str_eq(ask("SELECT total FROM t"), "9007199254740993.00000000000000000001");
    cr_assert_str_eq(ask("SELECT last FROM t"), "7.10");
    trial_close(&trial);
}

static const struct database db = {usual, ask};

Test(mysql, a_number_is_one_beside_numbers_and_a_text_beside_texts)
{
    cases_check_numbers(&db);
    (void)ask("CREATE TABLE t (id varbinary(9), total decimal(30,2))");
    (void)ask("INSERT INTO t VALUES ('7', 12345678901234567), ('007', 0)");
    cases_expect_rows(&db, "UPDATE t SET total = total + :value.n WHERE id = :value.id",
                      "a {\"id\":7,\"n\":\"0.01\"}\na {\"id\":7,\"n\":1e-2}",
                      "SELECT total FROM t ORDER BY id", "0.00 12345678901234567.02");
    cases_expect_rows(&db, "DELETE FROM t WHERE CAST(id AS CHAR) = :value.id", "a {\"id\":7}",
                      "SELECT id FROM t", "007");
}

Test(mysql, the_server_changes_no_value_in_silence)
{
    struct trial trial = {.usual = usual};
    (void)ask("CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, n bigint)");
    cases_expect_rows(&db, "REPLACE INTO t VALUES (:value.id, 1)", "a {\"id\":0}\nb {\"id\":0}",
                      "SELECT id FROM t", "0");
    cases_expect_rows(&db, "INSERT INTO t VALUES (0, round(:value.n))", "a {\"n\":2.5}",
                      "SELECT n FROM t WHERE id > 0", "3");
    trial_start(&trial, PARAMS("write", "UPDATE t SET n = :value.n"));
    trial_add(&trial, "a", "{\"n\":2.5}");
    cr_expect_eq(trial_write(&trial), STATUS_BAD_RECORD);
    trial_expect_text(&trial, ":value.n: 2.5 has a fraction");
    (void)ask("ALTER TABLE t MODIFY n decimal(4,1)");
    trial_add(&trial, "a", "{\"n\":2.5}");
    trial_expect_written(&trial);
    cases_expect_answer(&db, "SELECT DISTINCT n FROM t", "2.5");
    trial_close(&trial);
}

Test(mysql, a_fraction_in_an_expression_for_an_integer_column_is_not_rounded_in_silence)
{
    static const char *const sums[] = {
        "UPDATE t SET n = n + :value.x",
        "UPDATE t SET n = :value.x - n",
        "UPDATE t SET n = 2 * n - coalesce(:value.x, 0) WHERE id = 1",
        "UPDATE t SET n = GREATEST(n, IF(n < 0, 0, (1 + :value.x)))",
        "UPDATE t SET n = CASE WHEN n < 0 THEN 0 ELSE n + :value.x END",
        "INSERT INTO t VALUES (2, coalesce(:value.x, 0), 0)",
        "INSERT INTO t (id) VALUES (1) ON DUPLICATE KEY UPDATE n = n + :value.x",
    };
    static const char *const meant[] = {
        "UPDATE t SET n = round(n + :value.x)",
        "UPDATE t SET n = n + :value.x DIV 1",
        "UPDATE t SET n = n + (n + :value.x > 3)",
        "UPDATE t SET n = IF(:value.x, 1, 2), d = d + :value.x WHERE n < n + :value.x",
    };
    (void)ask("CREATE TABLE t (id int PRIMARY KEY, n bigint, d decimal(5,1))");
    (void)ask("INSERT INTO t VALUES (1, 0, 0)");
    for (size_t i = 0; i < sizeof sums / sizeof *sums; i++) {
        cases_expect(&db, PARAMS("write", sums[i]), "a {\"x\":2.5}",
                     "failed at 0: :value.x: 2.5 has a fraction");
    }
    cases_expect(&db, PARAMS("write", sums[0]), "a {\"x\":\"2.5\"}", "failed at 0: round()");
    cases_expect_rows(&db, sums[0], "a {\"x\":2.0}\na {\"x\":1e1}", "SELECT n FROM t", "12");
    for (size_t i = 0; i < sizeof meant / sizeof *meant; i++) {
        cases_expect(&db, PARAMS("write", meant[i]), "a {\"x\":2.5}", "written");
    }
    const char *const *cents = PARAMS("write", "UPDATE t SET n = n + :value.x * 100");
    cases_expect(&db, cents, "a {\"x\":19.99}", "written");
    cases_expect(&db, cents, "a {\"x\":19.995}", "failed at 0: round()");
    cases_expect(&db, PARAMS("write", "UPDATE t SET n = 100 * :value.x / 7"), "a {\"x\":19.99}",
                 "failed at 0: round()");
    cases_expect_answer(&db, "SELECT n FROM t", "2000");
}

Test(mysql, a_text_that_is_no_number_finds_no_row_by_its_first_digits)
{
    (void)ask("CREATE TABLE numbered (id bigint PRIMARY KEY, n int)");
    (void)ask("INSERT INTO numbered VALUES (0, 0), (5, 0), (6, 0), (7, 0)");
    static const char *const keys[] = {"abc", "5x", "5e", "-", ".", "5-1"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        cases_expect(&db, PARAMS("upsert", "numbered"), keys[i], "failed at 0: is not a number");
        cases_expect(&db, PARAMS("write", "DELETE FROM numbered WHERE id = :key"), keys[i],
                     "failed at 0: is not a number");
    }
    cases_expect(&db, PARAMS("write", "DELETE FROM numbered WHERE id = :key AND EXISTS (SELECT 1)"),
                 "5x {}", "failed at 0: is not a number");
    cases_expect_rows(&db, "DELETE FROM numbered WHERE id = :key", "006 {}\n+0.7e1 {}",
                      "SELECT id FROM numbered ORDER BY id", "0 5");
}

Test(mysql, a_long_id_from_a_subquery_finds_only_its_own_number)
{
    (void)ask("CREATE TABLE wide (id bigint, n int)");
    (void)ask("INSERT INTO wide VALUES (1234567890123456789, 0), (1234567890123456790, 0)");
    cases_expect_rows(&db, "UPDATE wide JOIN (SELECT :value.id AS i) r ON r.i = id SET n = 1",
                      "a {\"id\":1234567890123456789}", "SELECT n FROM wide ORDER BY id", "1 0");
}

Test(mysql, strings_keep_their_nuls_and_stay_strings_in_json)
{
    (void)ask("CREATE TABLE t (k int, s text, j json)");
    cases_expect_rows(&db, "INSERT INTO t VALUES (:key, :value.s, :value.j)",
                      "1 {\"s\":\"a\\u0000\",\"j\":\"123\"}\n2 {\"j\":\"hello\"}\n3 {\"j\":true}\n"
                      "4 {\"j\":\"[1]\"}\n5 {\"j\":5}",
                      "SELECT j FROM t ORDER BY k", "\"123\" \"hello\" true [1] 5");
    cases_expect_answer(&db, "SELECT hex(s) FROM t WHERE k = 1", "6100");
}

Test(mysql, tombstones_do_not_become_nulls)
{
    cases_check_tombstones(&db);
}

Test(mysql, points_out_likely_mistakes)
{
    cases_check_warnings(&db);
    cases_check_position_table(&db);
}

Test(mysql, upserts_rows_by_their_fields)
{
    cases_check_upsert(&db, "blob", "hex(raw)");
    (void)ask("CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, `a``b` decimal(30,2), at "
              "timestamp(6) NULL, j json)");
    cases_expect(
        &db, PARAMS("upsert", "t"),
        "0 {\"a`b\":12345678901234567.01,\"at\":\"2024-05-01T12:00:00.123456Z\",\"j\":\"x\"}",
        "written");
    cases_expect_answer(&db, "SELECT concat_ws('|', id, `a``b`, unix_timestamp(at), j) FROM t",
                        "0|12345678901234567.01|1714564800.123456|\"x\"");
}

Test(mysql, upsert_minds_keys_that_are_not_its_primary_key)
{
    cases_check_foreign_keys(&db);
    static const char *const cases[][3] = {
        {"varchar(9) CHARACTER SET latin1", "ä {}\nä {}\nÄ {}",
         "failed at 2: the row of another key"},
        {"varchar(9) COLLATE utf8mb4_bin", "a {}\nA {}\na {}", "written"},
        {"varchar(9) COLLATE utf8mb4_bin", "a {}\nk {\"code\":\"a \"}",
         "failed at 1: the row of another key"},
        {"enum('ABQ')", "ABQ {}\nABQ {}", "written"},
        {"uuid", "123E4567-E89B-12D3-A456-426614174000 {}\n123e4567-e89b-12d3-a456-426614174000 {}",
         "written"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[120];
        (void)snprintf(text, sizeof text, "CREATE OR REPLACE TABLE link (code %s PRIMARY KEY)",
                       cases[i][0]);
        (void)ask(text);
        cases_expect(&db, PARAMS("upsert", "link", "key_column", "code"), cases[i][1], cases[i][2]);
    }
}

Test(mysql, stores_the_time_that_was_meant)
{
    cases_check_times(&db, "datetime");
    cases_expect_rows(
        &db,
        "UPDATE event SET at = IF(:value.s, FROM_UNIXTIME(:value.s), at), due = "
        "TIMESTAMP('1970-01-01') + INTERVAL :value.s SECOND WHERE year(due) < :value.s",
        "1 {\"s\":1714521600}", "SELECT due FROM event WHERE id = 1", "2024-05-01");
    (void)ask("CREATE TABLE odd (d date, t time, f float, n int, PRIMARY KEY (d, t, f))");
#define ODD "{\"d\":\"2024-05-01T00:00:00\",\"t\":\"10:00:00.0\",\"f\":0.1}"
    cases_expect(&db, PARAMS("upsert", "odd"), ODD " {\"n\":1}\n" ODD " {\"n\":2}\n" ODD,
                 "written");
    cases_expect_answer(&db, "SELECT count(*) FROM odd", "0");
    cases_expect(&db, PARAMS("upsert", "odd"), "{\"d\":\"2024-05-01T10:00:00\"}",
                 "failed at 0: all digits");
}

Test(mysql, upsert_ignores_the_fields_of_generated_columns)
{
    (void)ask("CREATE TABLE t (id int PRIMARY KEY, a int, twice int AS (2 * a) STORED, "
              "thrice int AS (3 * a) VIRTUAL)");
    cases_expect(&db, PARAMS("upsert", "t"),
                 "1 {\"a\":1,\"twice\":0,\"thrice\":0}\n1 {\"a\":2,\"twice\":0,\"thrice\":0}",
                 "written");
    cases_expect_answer(&db, "SELECT concat_ws('|', id, a, twice, thrice) FROM t", "1|2|4|6");
}

Test(mysql, a_batch_gives_the_same_tables_as_single_rows)
{
#define INSERT "INSERT INTO t VALUES (:key, :value.v, :value.s, :value.n) ON DUPLICATE KEY UPDATE "
    cases_check_batches(
        &db,
        PARAMS(
            INSERT "s = IF(v < :value.v, :value.s, s), v = GREATEST(v, :value.v)",
            INSERT "s = IF(v < VALUES(v), VALUES(s), s), v = GREATEST(v, VALUES(v))",
            INSERT "s = :value.s, n = :value.n, v = v + 1", INSERT "n = n + :value.n",
            INSERT "n = (SELECT n FROM d WHERE d.k = :key)",
            "REPLACE INTO t VALUES (:key, :value.v, :value.s, :value.n)",
            "REPLACE INTO t SET k = :key, v = (SELECT n FROM d WHERE d.k = :key)",
            "INSERT INTO log SET k = :key, v = 'k1' REGEXP :key",
            "INSERT INTO log (k, v) VALUES (:key, (SELECT c FROM (SELECT count(*) c FROM log) x))",
            "INSERT INTO log (k, s) VALUES (:key, CONVERT_TZ('2024-05-01 12:00:00', :value.zone, "
            "'+00:00'))"));
}

/* ---- Bad records ---- */

Test(mysql, a_fault_of_the_data_is_a_bad_record_whatever_its_number)
{
    static const char *const cases[][3] = {
        {"UPDATE t SET n = 1 WHERE k = :key", "zoe\xf0\x9f\x98\x80 {}"},
        {"UPDATE t SET n = 1 WHERE old = :key", "\xff\xfe {}"},
        {"UPDATE t SET at = TIMESTAMP('1970-01-01') + INTERVAL :value.t / 1000 SECOND",
         "a {\"t\":1714564800000000000}"},
        {"UPDATE t SET n = json_extract(:value, '$.n')", "a {oops"},
        {"UPDATE t SET n = (SELECT n FROM part WHERE n < :value.n)", "a {\"n\":9}"},
        {"INSERT INTO part VALUES (:value.n)", "a {\"n\":99}"},
    };
    (void)ask("CREATE TABLE t (k varchar(9) CHARSET utf8mb3, old varchar(9) CHARSET latin1, n int, "
              "at datetime)");
    (void)ask("INSERT INTO t (k, old) VALUES ('a', 'a')");
    (void)ask(
        "CREATE TABLE part (n int) PARTITION BY RANGE (n) (PARTITION p VALUES LESS THAN (9))");
    (void)ask("INSERT INTO part VALUES (1), (2)");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        cases_expect(&db, PARAMS("write", cases[i][0]), cases[i][1], "failed at 0");
    }
}

Test(mysql, an_unknown_error_in_an_array_is_traced_to_its_record)
{
    (void)ask("CREATE TABLE t (n int)");
    (void)ask("CREATE TRIGGER broken BEFORE INSERT ON t FOR EACH ROW IF new.n = 3 THEN CALL "
              "nowhere(); END IF");
    cases_expect(&db, PARAMS("write", "INSERT INTO t VALUES (:value)"), "a 1\nb 2\nc 3\nd 4",
                 "stopped at 2: offset 2");
    cases_expect_answer(&db, "SELECT count(*) FROM t", "0");
    cases_expect(&db, PARAMS("write", "INSERT INTO t VALUES (? + :value)"), "",
                 "refused: which nothing fills");
}

Test(mysql, a_bad_record_leaves_nothing_of_its_batch)
{
    static const char *const bad[] = {"x", "100", "9999999999", "1 2", ""};
    struct trial trial = {.usual = usual};
    (void)ask("CREATE TABLE t (`key` varchar(3), n int CHECK (n < 100))");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:key, :value)"));
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        trial_add(&trial, "a", "1");
        trial_add(&trial, "b", bad[i]);
        cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD, "%s: %s", bad[i], trial.error.text);
        cr_assert_eq(trial.bad, 2); /* MariaDB does not tell which */
        cr_assert_str_eq(ask("SELECT count(*) FROM t"), "0");
    }
    trial_add(&trial, "long", "1");
    cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD, "%s", trial.error.text);
    trial_expect_text(&trial, "Data too long for column 'key'");
    trial_add(&trial, "a", "1");
    trial_expect_written(&trial);
    trial_close(&trial);
}

Test(mysql, a_value_that_is_no_object_is_a_bad_record_with_a_number)
{
    struct trial trial = {.usual = usual};
    (void)ask("CREATE TABLE t (n int)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:value.n)"));
    trial_add(&trial, "a", "{\"n\":1}");
    trial_add(&trial, "b", "[1]");
    cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD, "%s", trial.error.text);
    cr_assert_eq(trial.bad, 1);
    trial_close(&trial);
}

/* The server would end the connection, and that again and again. */
Test(mysql, what_is_too_large_for_the_server_is_sent_in_parts_or_refused)
{
    enum { PACKET = 16 * 1024 * 1024, PART = PACKET / 4 };
    char *value = calloc(1, PACKET);
    struct trial trial = {.usual = usual};
    memset(value, 'x', PACKET - 1);
    (void)ask("CREATE TABLE t (value longtext)");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:value)"));
    for (int i = 0; i < 8; i++) {
        trial_add_bytes(&trial, "a", value, PART);
    }
    trial_expect_written(&trial);
    cr_assert_str_eq(ask("SELECT sum(length(value)) FROM t"), "33554432");
    trial_add(&trial, "a", "1");
    trial_add(&trial, "b", value);
    cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD, "%s", trial.error.text);
    cr_assert_eq(trial.bad, 1);
    trial_expect_text(&trial, "max_allowed_packet");
    trial_close(&trial);
    free(value);
}

/* MariaDB takes no arrays for CALL. MySQL takes none at all, and goes the same way. */
Test(mysql, a_procedure_is_called_for_each_record_and_tells_the_bad_one)
{
    struct trial trial = {.usual = usual};
    (void)ask("CREATE TABLE t (id varchar(9) PRIMARY KEY, total bigint)");
    (void)ask(
        "CREATE PROCEDURE pay (payer text, payee text, amount bigint) BEGIN "
        "IF amount < 0 THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'less than nothing'; END "
        "IF; "
        "INSERT INTO t VALUES (payer, -amount) ON DUPLICATE KEY UPDATE total = total - amount; "
        "INSERT INTO t VALUES (payee, amount) ON DUPLICATE KEY UPDATE total = total + amount; "
        "SELECT 1; SELECT 2; END");
    trial_start(&trial, PARAMS("write", "CALL pay(:key, :value.to, :value.amount)"));
    for (int round = 0; round < 2; round++) {
        trial_add(&trial, "ann", "{\"to\":\"bob\",\"amount\":5}");
        trial_add(&trial, "bob", "{\"to\":\"cid\",\"amount\":3}");
        trial_expect_written(&trial);
    }
    trial_add(&trial, "ann", "{\"to\":\"bob\",\"amount\":5}");
    trial_add(&trial, "ann", "{\"to\":\"bob\",\"amount\":-5}");
    trial_add(&trial, "ann", "{\"to\":\"bob\",\"amount\":5}");
    cr_assert_eq(trial_write(&trial), STATUS_BAD_RECORD, "%s", trial.error.text);
    cr_assert_eq(trial.bad, 1);
    trial_expect_text(&trial, "less than nothing");
    cr_assert_str_eq(ask("SELECT total FROM t ORDER BY id"), "-10 4 6");
    trial_close(&trial);
}

/* ---- Troubles ---- */

static void *lock_rows(void)
{
    MYSQL *other = mysql_init(NULL);
    cr_assert_not_null(
        mysql_real_connect(other, "127.0.0.1", "leat", PASSWORD, name, PORT, NULL, 0));
    cr_assert_eq(mysql_query(other, "START TRANSACTION"), 0);
    cr_assert_eq(mysql_query(other, "UPDATE t SET n = 1"), 0);
    return other;
}

Test(mysql, a_lock_or_a_slow_statement_ends_in_time_and_leaves_nothing)
{
    struct trial trial = {.usual = usual, .timeout_ms = 6000};
    (void)ask("CREATE TABLE t (n int)");
    (void)ask("INSERT INTO t VALUES (0)");
    trial_start(&trial, PARAMS("write", "UPDATE t SET n = :value + sleep(:value)"));
    MYSQL *other = lock_rows();
    trial_add(&trial, "a", "0");
    int64_t began_ms = clock_monotonic_ms(clock_system());
    cr_assert_eq(trial_write(&trial), STATUS_RETRY, "%s", trial.error.text);
    trial_expect_text(&trial, "Lock wait timeout");
    mysql_close(other);
    trial_add(&trial, "a", "9");
    cr_assert_eq(trial_write(&trial), STATUS_RETRY, "%s", trial.error.text);
    assert_faster_than(clock_monotonic_ms(clock_system()) - began_ms, 10500);
    cr_assert_eq(trial_stored(&trial), 0);
    cr_assert_str_eq(ask("SELECT n FROM t"), "0");
    trial_close(&trial);
}

Test(mysql, mistakes_are_found_when_it_opens)
{
    const struct trial trial = {.usual = usual};
    char remote[] = "host=db1.example user=leat";
    char secret[200];
    (void)ask("CREATE TABLE t (n int)");
    (void)snprintf(secret, sizeof secret, "%s password=x", connection);
    trial_expect_refused(&trial, PARAMS("write", "INSERT INTO t (m) VALUES (:value)"),
                         "\"write\": Unknown column 'm'");
    trial_expect_refused(
        &trial, PARAMS("write", "INSERT INTO t VALUES (:value)", "delete", "DELETE FROM u"),
        "\"delete\": Table");
    trial_expect_refused(&trial, PARAMS("write", "INSERT INTO t VALUES (1)", "password", "wrong"),
                         "Access denied");
    trial_expect_refused(&trial, PARAMS("write", "x", "connection", secret), "it is not a secret");
    trial_expect_refused(&trial, PARAMS("write", "x", "connection", remote),
                         "tls=verify or tls=off");
    trial_expect_refused(&trial, PARAMS("write", "x", "connection", "hots=a"),
                         "unknown word \"hots\"");
    trial_expect_refused(&trial, PARAMS("write", "x", "connection", "port=0"), "1..65535");
    trial_expect_refused(&trial, PARAMS("write", "x", "connection", "tls=on"),
                         "neither verify nor off");
    cr_assert_str_eq(ask("SHOW TABLES"), "t", "who only opens it changes nothing");
}

Test(mysql, localhost_with_a_port_is_that_port_and_no_socket)
{
    char text[100];
    (void)ask("CREATE TABLE t (port int)");
    (void)setenv("MYSQL_UNIX_PORT", "/nowhere/socket", 1);
    (void)snprintf(text, sizeof text, "host=localhost port=%d user=leat dbname=%s", PORT, name);
    cases_expect(&db, PARAMS("write", "INSERT INTO t VALUES (@@port)", "connection", text), "a 1",
                 "written");
    (void)snprintf(text, sizeof text, "%d", PORT);
    cases_expect_answer(&db, "SELECT port FROM t", text);
}

Test(mysql, who_may_not_make_the_table_is_told_how)
{
    char text[300];
    char other[40];
    struct trial trial = {.usual = usual};
    (void)ask("CREATE TABLE t (n int)");
    (void)snprintf(other, sizeof other, "%s_r", name);
    (void)snprintf(text, sizeof text, "CREATE USER %s@'127.0.0.1' IDENTIFIED BY '%s'", other,
                   PASSWORD);
    (void)ask(text);
    (void)snprintf(text, sizeof text, "GRANT SELECT, INSERT, UPDATE ON %s.* TO %s@'127.0.0.1'",
                   name, other);
    (void)ask(text);
    (void)snprintf(text, sizeof text, "host=127.0.0.1 port=%d user=%s dbname=%s", PORT, other,
                   name);
    enum status opened =
        trial_open(&trial, PARAMS("write", "INSERT INTO t VALUES (1)", "connection", text));
    cr_assert_eq(opened, STATUS_OK, "%s", trial.error.text);
    cr_assert_eq(outlet_position(trial.outlet, &trial.at, &trial.error), STATUS_FATAL);
    char *made = strstr(trial.error.text, "CREATE TABLE");
    char *end = strchr(trial.error.text, ';');
    end = end == NULL ? NULL : strchr(end + 1, ';');
    cr_assert(made != NULL && end != NULL, "%s", trial.error.text);
    *end = 0;
    (void)ask(made);
    cr_assert_eq(outlet_position(trial.outlet, &trial.at, &trial.error), STATUS_OK, "%s",
                 trial.error.text);
    trial_close(&trial);
    (void)snprintf(text, sizeof text, "DROP USER %s@'127.0.0.1'", other);
    (void)ask(text);
}

Test(mysql, the_right_to_insert_is_enough_and_a_missing_right_stops)
{
    char text[300];
    char other[100];
    (void)ask("CREATE TABLE t (k varchar(9), n int)");
    (void)snprintf(text, sizeof text, "CREATE USER %s_i@'127.0.0.1' IDENTIFIED BY '%s'", name,
                   PASSWORD);
    (void)ask(text);
    (void)snprintf(text, sizeof text, "GRANT INSERT ON t TO %s_i@'127.0.0.1'", name);
    (void)ask(text);
    (void)snprintf(other, sizeof other, "host=127.0.0.1 port=%d user=%s_i dbname=%s", PORT, name,
                   name);
    cases_expect(&db,
                 PARAMS("write", "INSERT INTO t VALUES (:value.k, :value.n)", "connection", other),
                 "a {\"k\":7.10,\"n\":1}\nb {\"k\":1e3,\"n\":2}", "written");
    cases_expect_answer(&db, "SELECT k FROM t ORDER BY n", "7.10 1e3");
    (void)snprintf(text, sizeof text, "INSERT INTO `%s`.t (n) VALUES (:value.n)", name);
    const char *inserts[] = {"INSERT INTO t VALUES (:value.n, :value.n)", text};
    for (size_t i = 0; i < 2; i++) {
        cases_expect(&db, PARAMS("write", inserts[i], "connection", other), "c {\"n\":2.5}",
                     "failed at 0: its column is for integers");
    }
    cases_expect(&db, PARAMS("write", "DELETE FROM t", "connection", other), "a 1",
                 "refused: denied");
    (void)snprintf(text, sizeof text, "DROP USER %s_i@'127.0.0.1'", name);
    (void)ask(text);
}

Test(mysql, a_table_that_cannot_undo_is_refused)
{
    struct trial trial = {.usual = usual};
    (void)ask("CREATE TABLE t (n int CHECK (n < 100)) ENGINE=MyISAM");
    trial_start(&trial, PARAMS("write", "INSERT INTO t VALUES (:value)"));
    trial_add(&trial, "a", "1");
    trial_add(&trial, "b", "100");
    cr_assert_eq(trial_write(&trial), STATUS_FATAL, "%s", trial.error.text);
    trial_expect_text(&trial, "ENGINE=InnoDB");
    trial_close(&trial);
}

Test(mysql, tls_wants_a_certificate_that_is_trusted)
{
    struct trial trial = {.usual = usual};
    char text[300];
    (void)ask("CREATE TABLE t (cipher varchar(60))");
    (void)snprintf(text, sizeof text, "%s tls=verify", connection);
    const char *const *params =
        PARAMS("connection", text, "write",
               "INSERT INTO t SELECT variable_value FROM "
               "information_schema.session_status WHERE variable_name = 'Ssl_cipher'");
    if (strcmp(mysql_get_client_info(), "3.4") < 0) { /* else the password vouches for the server */
        cr_assert_eq(trial_open(&trial, params), STATUS_FATAL);
        trial_expect_text(&trial, "certificate");
        trial_close(&trial);
    }
    (void)setenv("SSL_CERT_FILE", LEAT_DATABASES "/mysql/certificate.pem", 1);
    trial_start(&trial, params);
    trial_add(&trial, "a", "1");
    trial_add(&trial, "b", "2");
    trial_expect_written(&trial);
    cr_assert_str_eq(ask("SELECT count(*) FROM t WHERE cipher LIKE 'TLS%'"), "2");
    trial_close(&trial);
}
