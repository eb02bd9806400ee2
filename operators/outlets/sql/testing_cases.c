/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/testing_cases.h"

#include "record/extensions/replaced_rows.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The position is not kept, so that any number of sinks may follow one another. */
static enum status write_unkept(struct trial *trial)
{
    leat_batch batch = {.records = trial->records, .count = trial->count};
    batch.from.offset = batch.to.offset = LEAT_NOT_KEPT;
    enum status status = outlet_write(trial->outlet, &batch, &trial->error);
    trial->bad = batch.bad;
    trial->count = 0;
    return status;
}

void cases_expect(const struct database *database, const char *const *params, const char *records,
                  const char *expected)
{
    struct trial trial = {.usual = database->usual};
    char outcome[40] = "refused";
    char *lines = strdup(records);
    char *rest = NULL;
    enum status status = trial_open(&trial, params);
    if (status == STATUS_OK) {
        for (char *line = strtok_r(lines, "\n", &rest); line != NULL;
             line = strtok_r(NULL, "\n", &rest)) {
            const char *key = strsep(&line, " ");
            trial_add(&trial, key, line);
        }
        status = write_unkept(&trial);
        (void)snprintf(outcome, sizeof outcome, status == STATUS_OK ? "written" : "%s at %zu",
                       status == STATUS_BAD_RECORD ? "failed" : "stopped", trial.bad);
    }
    size_t size = strcspn(expected, ":");
    const char *text = status == STATUS_OK ? "" : trial.error.text;
    const char *part = expected[size] == 0 ? "" : expected + size + 2;
    cr_expect(status != STATUS_RETRY && strncmp(outcome, expected, size) == 0 &&
                  strstr(text, part) != NULL,
              "%s with %s: expected %s, found %s: %s", params[1], records, expected,
              status == STATUS_RETRY ? "a retry" : outcome, text);
    trial_close(&trial);
    free(lines);
}

void cases_expect_answer(const struct database *database, const char *question, const char *answer)
{
    const char *found = database->ask(question);
    cr_expect_str_eq(found, answer, "%s: expected \"%s\", found \"%s\"", question, answer, found);
}

void cases_expect_rows(const struct database *database, const char *write, const char *records,
                       const char *question, const char *answer)
{
    cases_expect(database, PARAMS("write", write), records, "written");
    const char *found = database->ask(question);
    cr_expect_str_eq(found, answer, "%s: expected \"%s\", found \"%s\"", write, answer, found);
}

/* ---- Numbers ---- */

static void check_text_columns(const struct database *database)
{
    static const char *const conditions[] = {
        "id = :value.id",
        ":value.id = big.id",
        "id IN ('none', :value.id)",
        "id BETWEEN :value.id AND :value.id",
        "(id, 1) = (:value.id, 1)",
        "lower(id) = coalesce(:value.id, '')",
        "CASE id WHEN :value.id THEN 1 END = 1",
        "id IN (SELECT name FROM other WHERE name = :value.id)",
        "id IN (SELECT :value.id)",
        "id = (SELECT :value.id)",
        "nullif(id, '') = :value.id",
        "(:value.id, 1) = (id, 1)",
        "CASE :value.id WHEN id THEN 1 END = 1",
        "substr(id, 1, 30) = :value.id",
        ":value.id = replace(id, '-', '')",
        "EXISTS (SELECT 1 FROM (SELECT :value.id AS wanted) r WHERE r.wanted = big.id)",
        "id IN (SELECT name FROM other JOIN (SELECT :value.id AS name) r USING (name))",
    };
    (void)database->ask("CREATE TABLE big (id varchar(30) PRIMARY KEY, n int)");
    (void)database->ask("INSERT INTO big VALUES ('1234567890123456789', 0), ('7', 0), ('7.10', 0), "
                        "('1234567890123456790', 0), ('007', 0), ('7.1', 0), ('guest', 0)");
    (void)database->ask("CREATE TABLE other (name varchar(30))");
    (void)database->ask("INSERT INTO other SELECT id FROM big");
    for (size_t i = 0; i < sizeof conditions / sizeof *conditions; i++) {
        char write[200];
        (void)snprintf(write, sizeof write, "UPDATE big SET n = n + 1 WHERE %s", conditions[i]);
        cases_expect_rows(
            database, write, "a {\"id\":7}\nb {\"id\":1234567890123456789}\nc {\"id\":7.10}",
            "SELECT id FROM big WHERE n > 0 ORDER BY id", "1234567890123456789 7 7.10");
        (void)database->ask("UPDATE big SET n = 0");
    }
}

static void check_comparisons(const struct database *database)
{
    static const char *const sources[] = {
        "FROM one WHERE :value.a > :value.b",
        "FROM one WHERE :value.a > :value.b AND :value.s <> :value.t AND name = :value.name",
        "FROM one WHERE :value.b BETWEEN :value.c AND :value.a",
        "FROM one WHERE coalesce(:value.a, 0) > 15",
        "FROM (SELECT :value.a AS a, :value.b AS b) x WHERE a > b",
        "FROM (SELECT :value.a AS a, :value.b AS b) x WHERE a > b AND a <> b",
    };
#define OTHERS ",\"c\":-1,\"s\":\"x\",\"t\":\"y\",\"name\":5}\n"
    static const char records[] =
        "less {\"a\":9,\"b\":10" OTHERS "more {\"a\":100,\"b\":20" OTHERS
        "part {\"a\":19.5,\"b\":3" OTHERS "power {\"a\":1e3,\"b\":2e2" OTHERS
        "wide {\"a\":100000000000,\"b\":99999999999" OTHERS "tiny {\"a\":2e-2,\"b\":1e-1" OTHERS
        "null {\"b\":1" OTHERS;
    (void)database->ask("CREATE TABLE one (name varchar(9))");
    (void)database->ask("INSERT INTO one VALUES ('5')");
    (void)database->ask("CREATE TABLE found (k varchar(20))");
    for (size_t i = 0; i < sizeof sources / sizeof *sources; i++) {
        char write[200];
        (void)snprintf(write, sizeof write, "INSERT INTO found SELECT :key %s", sources[i]);
        cases_expect_rows(database, write, records, "SELECT k FROM found ORDER BY k",
                          "more part power wide");
        (void)database->ask("DELETE FROM found");
    }
    cases_expect_rows(database, "INSERT INTO found SELECT :key FROM one WHERE :value.a > :value.b",
                      "huge {\"a\":1e300,\"b\":2e100}\nsmall {\"a\":2e100,\"b\":1e300}\n"
                      "texts {\"a\":\"9\",\"b\":\"10\"}",
                      "SELECT k FROM found ORDER BY k", "huge texts");
}

/* No column tells the type here, and each database has another habit. */
static void check_numbers_beside_strings(const struct database *database)
{
    static const char *const sources[] = {
        "FROM one WHERE :value.a > :value.b",
        "FROM one WHERE :value.b BETWEEN :value.c AND :value.a",
        "FROM one WHERE (:value.a, 0) > (:value.b, 0)",
        "FROM (SELECT :value.a AS a, :value.b AS b) x WHERE a > b",
        "FROM (SELECT :value.a AS a, :value.b AS b) x WHERE a > b AND a >= b",
    };
    static const char question[] = "SELECT k FROM found ORDER BY k";
    static const char records[] =
        "less {\"a\":9,\"b\":\"10\"" OTHERS "more {\"a\":100,\"b\":\"20\"" OTHERS
        "small {\"a\":\"9\",\"b\":10" OTHERS "zeros {\"a\":\"010.5\",\"b\":9" OTHERS;
    for (size_t i = 0; i < sizeof sources / sizeof *sources; i++) {
        char write[200];
        (void)snprintf(write, sizeof write, "INSERT INTO found SELECT :key %s", sources[i]);
        (void)database->ask("DELETE FROM found");
        cases_expect_rows(database, write, records, question, "more zeros");
        cases_expect(database, PARAMS("write", write), "k {\"a\":9,\"b\":\"ten\"" OTHERS,
                     "failed at 0: CAST(:value.");
    }
    (void)database->ask("DELETE FROM found");
    cases_expect_rows(database, "INSERT INTO found SELECT :key FROM one WHERE :key = :value.id",
                      "7 {\"id\":7}\n007 {\"id\":7}\nguest {\"id\":0}", question, "7");
    (void)database->ask("DELETE FROM found");
    cases_expect_rows(database, "INSERT INTO found SELECT :key FROM one WHERE :key > :value.n",
                      "9 {\"n\":10}\n100 {\"n\":20}\n-007 {\"n\":-8}\n-09 {\"n\":-8}", question,
                      "-007 100");
}

/* An alias gives one value to the comparison and to the column. */
static void check_compared_aliases(const struct database *database)
{
    static const char *const writes[] = {
        "INSERT INTO found SELECT a FROM (SELECT :value.a AS a, :value.b AS b) x WHERE a > b",
        "INSERT INTO found SELECT ALL x.* FROM (SELECT :value.a AS a) x, (SELECT :value.b AS b) y "
        "WHERE a > b",
    };
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        (void)database->ask("DELETE FROM found");
        cases_expect(database, PARAMS("write", writes[i]), "k {\"a\":\"010.5\",\"b\":9}",
                     "failed at 0: in place of its alias");
        cases_expect_rows(database, writes[i], "k {\"a\":\"10\",\"b\":9}\nk {\"a\":\"8\",\"b\":9}",
                          "SELECT k FROM found", "10");
        cases_expect(database, PARAMS("write", writes[i]),
                     "k {\"a\":\"-1700000000000000000\",\"b\":9}", "written");
    }
    (void)database->ask("DELETE FROM found");
    cases_expect_rows(database,
                      "INSERT INTO found SELECT a FROM (SELECT :value.a AS a) x "
                      "WHERE :value.a > :value.b",
                      "k {\"a\":\"010.5\",\"b\":9}", "SELECT k FROM found", "010.5");
}

void cases_check_numbers(const struct database *database)
{
    check_text_columns(database);
    check_comparisons(database);
    check_numbers_beside_strings(database);
    check_compared_aliases(database);
    (void)database->ask("CREATE TABLE kept (k int, digits varchar(40), whole bigint)");
    cases_expect_rows(database, "INSERT INTO kept VALUES (:key, :value.n, :value.w)",
                      "1 {\"n\":1.000000000000000001,\"w\":5.0}\n2 {\"n\":12.50,\"w\":1e3}\n"
                      "3 {\"n\":1714554300.123456,\"w\":-2}\n4 {\"n\":1e3,\"w\":0}",
                      "SELECT digits FROM kept ORDER BY k",
                      "1.000000000000000001 12.50 1714554300.123456 1e3");
    cases_expect_answer(database, "SELECT whole FROM kept ORDER BY k", "5 1000 -2 0");
    cases_expect_rows(database, "UPDATE kept SET digits = coalesce(:value.n, digits) WHERE k = 1",
                      "1 {\"n\":123456789.123456789123}", "SELECT digits FROM kept WHERE k = 1",
                      "123456789.123456789123");
}

/* ---- Likely mistakes ---- */

void cases_expect_warning(const struct database *database, const char *const *params,
                          const char *value, const char *id, const char *part)
{
    struct trial trial = {.usual = database->usual, .warnings = warnings_create()};
    cr_assert_eq(trial_open(&trial, params), STATUS_OK, "%s", trial.error.text);
    trial_add(&trial, "ABQ", value);
    cr_assert_eq(write_unkept(&trial), STATUS_OK, "%s", trial.error.text);
    warnings_end(trial.warnings, true);
    const char *text = warnings_find(trial.warnings, "accounts", id);
    cr_expect(part == NULL ? text == NULL : text != NULL && strstr(text, part) != NULL,
              "%s: found %s", params[1], text == NULL ? "no warning" : text);
    trial_close(&trial);
    warnings_destroy(trial.warnings);
}

void cases_check_warnings(const struct database *database)
{
    const char *const *update = PARAMS("write", " update daily SET n = 1 WHERE date = :key");
    const char *const *upsert = PARAMS("upsert", "daily");
    (void)database->ask("CREATE TABLE daily (date varchar(30) PRIMARY KEY, n int)");
    cases_expect_warning(database, update, "{}", "update", "has found no row");
    cases_expect(database, upsert, "ABQ", "written");
    cases_expect(database, upsert, "ABQ {}", "failed at 0: \"key_column\": \"date\"");
    cases_expect(database, PARAMS("upsert", "daily", "key_column", "date"), "ABQ {}", "written");
    cases_expect_warning(database, update, "{}", "update", NULL);
    cases_expect(database, PARAMS("write", "INSERT INTO daily VALUES (':value.a', 1)"), "",
                 "refused: has :value.a inside quotes");
    cases_expect(database, PARAMS("write", "INSERT INTO daily VALUES ('urn:key :keys', 1)"), "a {}",
                 "written");
}

void cases_check_position_table(const struct database *database)
{
    struct trial trial = {.usual = database->usual};
    (void)database->ask("CREATE TABLE mine (k int PRIMARY KEY)");
    cr_assert_eq(trial_open(&trial, PARAMS("upsert", "mine", "table", "mine")), STATUS_OK);
    cr_expect_eq(outlet_position(trial.outlet, &trial.at, &trial.error), STATUS_FATAL);
    trial_expect_text(&trial, "leave \"table\" out");
    trial_close(&trial);
}

/* ---- Tombstones ---- */

void cases_check_tombstones(const struct database *database)
{
    static const char add[] = "UPDATE account SET balance = balance + :value.n WHERE id = :key";
    static const char records[] = "ann {\"n\":5}\nann\nann {\"n\":3}";
    static const char question[] = "SELECT coalesce(balance, -1) FROM account";
    (void)database->ask("CREATE TABLE account (id varchar(9), balance int, note varchar(20))");
    (void)database->ask("INSERT INTO account VALUES ('ann', 0, '')");
    cases_expect(database, PARAMS("write", add), records,
                 "failed at 1: in \"delete\", or set \"tombstones\" to \"skip\" or \"write\"");
    cases_expect_answer(database, question, "0");
    cases_expect(database, PARAMS("write", add, "tombstones", "skip"), records, "written");
    cases_expect_answer(database, question, "8");
    cases_expect(database, PARAMS("write", add, "tombstones", "write"), records, "written");
    cases_expect_answer(database, question, "-1");
    cases_expect(database, PARAMS("write", add, "tombstones", "skip", "delete", add), records,
                 "refused: contradicts \"delete\"");
    cases_expect_rows(database, "UPDATE account SET balance = coalesce(:value.n, 7), note = :value",
                      "ann", question, "7");
    cases_expect_rows(database, "UPDATE account SET balance = :key.n", "{\"n\":4}", question, "4");
    cases_expect(database,
                 PARAMS("write", "UPDATE account SET balance = :value.n", "tombstones", "skip"),
                 "ann\nann\nann nonsense", "failed at 2: not a JSON object");
}

/* ---- Upsert ---- */

static void check_composite_key(const struct database *database)
{
    (void)database->ask("CREATE TABLE pair (b varchar(9), n int, a int, PRIMARY KEY (a, b))");
    cases_expect(database, PARAMS("upsert", "pair"),
                 "{\"a\":1,\"b\":7} {\"n\":1}\n{\"a\":1} {\"b\":\"007\",\"n\":2}\n"
                 "x {\"a\":0,\"b\":\"7\",\"n\":3}\n{\"b\":7,\"a\":1}",
                 "written");
    cases_expect_answer(database, "SELECT n FROM pair ORDER BY n", "2 3");
    cases_expect(database, PARAMS("upsert", "pair"), "1", "failed at 0: in the key of a tombstone");
    cases_expect(database, PARAMS("upsert", "pair", "tombstones", "skip"), "{\"a\":0,\"b\":7}",
                 "written");
    cases_expect(database,
                 PARAMS("upsert", "pair", "delete", "UPDATE pair SET n = -n WHERE a = :key.a"),
                 "{\"a\":0,\"b\":7}", "written");
    cases_expect_answer(database, "SELECT n FROM pair ORDER BY n", "-3 2");
}

static void check_replaced_rows(const struct database *database)
{
    /* Each record has a value, the row that it replaces, and what its key tells. */
    static const char *const records[][3] = {{"{\"id\":5}", "{\"id\":1}", ""},
                                             {"{\"id\":2}", "{\"id\":2}", ""},
                                             {NULL, "{\"id\":3,\"n\":30,\"s\":\"c\"}", ""},
                                             {NULL, "{\"id\":2,\"n\":21,\"s\":\"c\"}", ""},
                                             {NULL, "{\"id\":2,\"n\":20,\"s\":\"b\"}", ""},
                                             {NULL, "", "{\"id\":4}"},
                                             {NULL, "", "{\"id\":2,\"place\":1}"}};
    enum { COUNT = sizeof records / sizeof *records };
    leat_header headers[COUNT][2];
    struct trial trial = {.usual = database->usual};
    (void)database->ask(
        "CREATE TABLE podium (id int PRIMARY KEY, n int DEFAULT 0, s varchar(9) DEFAULT 'c')");
    (void)database->ask("INSERT INTO podium (id, n) VALUES (1, 10), (2, 20), (3, 30), (4, 40)");
    cr_assert_eq(trial_open(&trial, PARAMS("upsert", "podium")), STATUS_OK);
    for (size_t i = 0; i < COUNT; i++) {
        headers[i][0] = (leat_header){LEAT_REPLACES_HEADER, {records[i][1], strlen(records[i][1])}};
        headers[i][1] =
            (leat_header){LEAT_MAY_REPLACE_HEADER, {records[i][2], strlen(records[i][2])}};
        trial_add(&trial, "all#1", records[i][0]);
        trial.records[i].headers = headers[i];
        trial.records[i].header_count = 2;
    }
    cr_expect_eq(write_unkept(&trial), STATUS_OK, "%s", trial.error.text);
    trial_close(&trial);
    cases_expect_answer(database, "SELECT id + n FROM podium ORDER BY id", "22 5");
}

/* Kafka Connect writes a string key with its quotes. */
static void check_quoted_key(const struct database *database)
{
    (void)database->ask("CREATE TABLE login (name varchar(9) PRIMARY KEY, n int)");
    cases_expect(database, PARAMS("upsert", "login", "key_column", "name"),
                 "\"guest\" {\"name\":\"guest\",\"n\":1}\n\"a\\u006en\" {\"n\":2}\n"
                 "\"x\"y {\"n\":3}\n\"guest\"",
                 "written");
    cases_expect_answer(database, "SELECT name FROM login ORDER BY n", "ann \"x\"y");
}

void cases_check_foreign_keys(const struct database *database)
{
    static const char others[] = "7 {\"id\":1,\"owner\":7}\n1 {\"id\":7,\"owner\":1}\n7";
    static const char question[] = "SELECT id FROM cart ORDER BY id";
    const char *const *upsert = PARAMS("upsert", "cart");
    (void)database->ask("CREATE TABLE cart (id int PRIMARY KEY, owner int)");
    /* Another spelling is the same key. */
    cases_expect(database, upsert, "007 {\"id\":7}\n\"8\" {\"id\":8.0}\n007\n8", "written");
    cases_expect(database, upsert, others, "failed at 2: not the primary key of cart");
    cases_expect(database, upsert, "1", "failed at 0: not the primary key of cart");
    cases_expect(database,
                 PARAMS("upsert", "cart", "delete", "DELETE FROM cart WHERE owner = :key"), others,
                 "written");
    cases_expect_answer(database, question, "7");
    /* The steps that rewrite a table also take the note away. */
    (void)database->ask("UPDATE leat_position SET next_offset = 0, last_hash = 0");
    cases_expect(database, upsert, "7", "written");
    cases_expect(database, upsert, "{\"id\":3} {\"id\":31}\n{\"id\":4}", "failed at 1: \"delete\"");
    (void)database->ask("DELETE FROM leat_position");
}

static void check_numbers_for_times(const struct database *database)
{
    static const char *const numbers[] = {"20105", "1714560101",   "1700101101000", "\"20105\"",
                                          "-1",    "1714560101.5", "1.7e9"};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        char record[64];
        (void)snprintf(record, sizeof record, "1 {\"due\":%s}", numbers[i]);
        cases_expect(database, PARAMS("upsert", "event"), record, "failed at 0: is a number, not");
        cases_expect(database, PARAMS("write", "UPDATE event SET at = coalesce(:value.due, at)"),
                     record, "failed at 0: a number is not a time");
        cases_expect(database, PARAMS("write", "DELETE FROM event WHERE due = :value.due"), record,
                     "failed at 0: a number is not a time");
    }
    cases_expect(database, PARAMS("upsert", "event"), "1 {\"due\":20240229}", "written");
    cases_expect(database, PARAMS("upsert", "event"), "2 {\"due\":240301}",
                 "failed at 0: 240301 as a date");
    cases_expect(database, PARAMS("upsert", "event"), "2 {\"clock\":120000}",
                 "failed at 0: 120000 as HHMMSS");
    cases_expect_answer(database, "SELECT due FROM event WHERE id = 1", "2024-02-29");
}

static void check_rounded_keys(const struct database *database, const char *local)
{
    char text[120];
    (void)snprintf(text, sizeof text,
                   "CREATE TABLE reading (at %s(0), d decimal(4,1), n int, PRIMARY KEY (at, d))",
                   local);
    (void)database->ask(text);
#define EXACT "{\"at\":\"2024-05-01T10:00:00.000Z\",\"d\":1.20}"
    const char *const *upsert = PARAMS("upsert", "reading");
    cases_expect(database, upsert, EXACT " {\"n\":1}\n" EXACT " {\"n\":2}", "written");
    cases_expect(database, upsert, "{\"at\":\"2024-05-01T10:00:00.250Z\",\"d\":1.2} {\"n\":3}",
                 "failed at 0: all digits of \"2024-05-01T");
    cases_expect(database, upsert, "{\"at\":\"2024-05-01T10:00:00Z\",\"d\":1.24}",
                 "failed at 0: all digits of \"1.24");
    cases_expect_answer(database, "SELECT n FROM reading", "2");
    cases_expect(database, upsert, EXACT, "written");
    cases_expect_answer(database, "SELECT count(*) FROM reading", "0");
}

void cases_check_times(const struct database *database, const char *local)
{
    char text[120];
    (void)snprintf(text, sizeof text,
                   "CREATE TABLE event (id int PRIMARY KEY, at %s(6), due date, clock time)",
                   local);
    (void)database->ask(text);
    const char *const *upsert = PARAMS("upsert", "event");
    cases_expect(database, upsert,
                 "1 {\"at\":\"2024-03-01T01:30:00.123456+02:00\"}\n"
                 "2 {\"at\":\"2024-02-29T23:30:00.123456Z\"}\n"
                 "3 {\"at\":\"2024-02-29 18:00:00.123456-0530\"}\n"
                 "4 {\"at\":\"2024-02-29T23:30:00.123456+00:00\"}\n"
                 "5 {\"at\":\"2024-02-29T23:30:00.123456\"}",
                 "written");
    cases_expect_answer(database, "SELECT DISTINCT at FROM event", "2024-02-29 23:30:00.123456");
    cases_expect(database, upsert, "1 {\"clock\":\"01:30:00+02:00\"}",
                 "failed at 0: column clock has no time zone");
    cases_expect_rows(database, "UPDATE event SET at = :value.at WHERE id = 2",
                      "2 {\"at\":\"2024-03-01T01:30:00.123456+02:00\"}",
                      "SELECT at FROM event WHERE id = 2", "2024-02-29 23:30:00.123456");
    check_numbers_for_times(database);
    check_rounded_keys(database, local);
}

void cases_check_upsert(const struct database *database, const char *bytes, const char *hex)
{
    const char *const *params = PARAMS("upsert", "person");
    char text[200];
    (void)snprintf(text, sizeof text,
                   "CREATE TABLE person (id bigint PRIMARY KEY, name varchar(9) NOT NULL, city "
                   "varchar(9) DEFAULT 'Ulm', raw %s)",
                   bytes);
    (void)database->ask(text);
    cases_expect(
        database, params,
        "1 {\"name\":\"ann\",\"raw\":\"AP9hYg==\",\"extra\":null}\n"
        "{\"id\":2} {\"id\":2,\"Name\":null,\"name\":\"bob\",\"city\":\"Bonn\",\"raw\":\"\"}\n"
        "3 {\"id\":3,\"NAME\":\"cy\",\"raw\":\"YWI=\"}\n4 {\"name\":\"di\"}\n"
        "2 {\"city\":null}\n1 {}\n{\"id\":4}\n5\n3 {\"city\":\"Kiel\"}",
        "written");
    cases_expect_answer(database, "SELECT name FROM person ORDER BY id", "ann bob cy");
    cases_expect_answer(database, "SELECT coalesce(city, '-') FROM person ORDER BY id",
                        "Ulm - Kiel");
    (void)snprintf(text, sizeof text, "SELECT lower(%s) FROM person WHERE id <> 2 ORDER BY id",
                   hex);
    cases_expect_answer(database, text, "00ff6162 6162");
    cases_expect(database, params, "1 {\"extra\":1}",
                 "failed at 0: no column for the field \"extra\"");
    cases_expect(database, params, "1 {\"Name\":\"x\",\"name\":\"y\"}",
                 "failed at 0: the field \"Name\"");
    cases_expect(database, params, "1 {}\n1 {\"raw\":\"a!b=\"}", "failed at 1: bytes in base64");
    cases_expect(database, params, "1 {}\n1 {\"name\":null}", "failed at 1");
    cases_expect(database, params, "1 {}\n9 {\"city\":\"Ulm\"}", "failed at 1");
    cases_expect(database, params, "1 {\"id\":null}", "failed at 0: needs the field \"id\"");
    cases_expect(database, params, "1 [1]", "failed at 0: not a JSON object");
    check_composite_key(database);
    check_quoted_key(database);
    check_replaced_rows(database);
    (void)database->ask("CREATE TABLE heap (n int)");
    cases_expect(database, PARAMS("upsert", "heap"), "", "refused: heap has no primary key");
    cases_expect(database, PARAMS("upsert", "nowhere"), "", "refused: nowhere");
    cases_expect(database, PARAMS("upsert", "person", "write", "SELECT 1"), "", "refused: exclude");
    cases_expect(database, PARAMS("delete", "SELECT 1"), "", "refused: \"write\" is empty");
}

/* ---- Batches and single rows ---- */

enum { RECORDS = 2 * TRIAL_MOST };

struct sample {
    char key[8], value[100];
};

static uint32_t draw(uint32_t *seed, uint32_t count)
{
    *seed = *seed * 1664525 + 1013904223;
    return (*seed >> 16) % count;
}

/* An empty value stands for a tombstone. Rare forms of a number end an array. */
static void draw_samples(uint32_t seed, struct sample *samples)
{
    static const char *const numbers[] = {"1", "20", "-3", "0.25", "7.5", "100", "null", "\"2\""};
    static const char *const zones[] = {"+01:00", "-05:00", "+09:30"};
    for (int i = 0; i < RECORDS; i++) {
        (void)snprintf(samples[i].key, sizeof samples[i].key, "k%u", draw(&seed, 5));
        uint32_t version = draw(&seed, 3) == 0 ? draw(&seed, 10) : draw(&seed, 200);
        uint32_t word = draw(&seed, 30);
        const char *number = numbers[draw(&seed, i < TRIAL_MOST ? 7 : 8)];
        const char *zone = zones[draw(&seed, 3)];
        (void)snprintf(samples[i].value, sizeof samples[i].value,
                       "{\"v\":%u,\"s\":\"%.*s%u\",\"n\":%s,\"zone\":\"%s\"}", version,
                       (int)(word % 4), "www", word, number, zone);
        if (i > TRIAL_MOST && draw(&seed, 5) == 0) {
            samples[i].value[0] = 0;
        }
    }
}

/* The tables after the records have gone through the statement in batches of this size. */
static char *run_samples(const struct database *database, const char *write,
                         const struct sample *samples, size_t size)
{
    static const char *const columns[] = {"k", "v", "s", "n"};
    struct trial trial = {.usual = database->usual};
    (void)database->ask("DELETE FROM log");
    (void)database->ask("DELETE FROM t");
    (void)database->ask("INSERT INTO t VALUES ('k0', 50, 'a', 0), ('k1', 9, 'b', 1)");
    cr_assert_eq(
        trial_open(&trial, PARAMS("write", write, "delete", "DELETE FROM t WHERE k = :key")),
        STATUS_OK, "%s: %s", write, trial.error.text);
    for (size_t i = 0; i < RECORDS; i++) {
        trial_add(&trial, samples[i].key, samples[i].value[0] == 0 ? NULL : samples[i].value);
        if (trial.count == size) {
            cr_assert_eq(write_unkept(&trial), STATUS_OK, "%s: %s", write, trial.error.text);
        }
    }
    trial_close(&trial);
    char *tables = NULL;
    size_t tables_size = 0;
    FILE *out = open_memstream(&tables, &tables_size);
    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++) {
        char question[160];
        (void)snprintf(question, sizeof question,
                       "SELECT %s FROM (SELECT * FROM t UNION ALL SELECT * FROM log) x ORDER BY k, "
                       "v, s, n",
                       columns[i]);
        (void)fprintf(out, "%s\n", database->ask(question));
    }
    cr_assert_eq(fclose(out), 0);
    return tables;
}

static void compare_batches(const struct database *database, const char *const *statements)
{
    for (uint32_t i = 0; statements[i] != NULL; i++) {
        struct sample samples[RECORDS];
        draw_samples(i + 1, samples);
        char *single = run_samples(database, statements[i], samples, 1);
        char *batched = run_samples(database, statements[i], samples, TRIAL_MOST);
        cr_expect_str_eq(batched, single, "%s\nin batches:\n%sin single rows:\n%s", statements[i],
                         batched, single);
        free(single);
        free(batched);
    }
}

void cases_check_batches(const struct database *database, const char *const *statements)
{
    (void)database->ask(
        "CREATE TABLE t (k varchar(9) PRIMARY KEY, v bigint, s varchar(40), n decimal(12,2))");
    (void)database->ask(
        "CREATE TABLE log (k varchar(9), v bigint, s varchar(40), n decimal(12,2))");
    (void)database->ask("CREATE TABLE d (k varchar(9), n int)");
    (void)database->ask("INSERT INTO d VALUES ('k0', 1), ('k1', 2), ('k2', 3), ('k3', 4)");
    compare_batches(database, statements);
    compare_batches(
        database,
        PARAMS("INSERT INTO log VALUES (:key, :value.v, :value.s, :value.n)",
               "INSERT INTO log (k, n) VALUES (:key, :value.n), (:key, :value.v)",
               "INSERT INTO log (k, v) VALUES (:key, (SELECT n FROM d WHERE k = :key))",
               "INSERT INTO log (k, v) VALUES (:key, (SELECT count(*) FROM t))",
               "INSERT INTO log (v) VALUES (CAST(:key IN (SELECT k FROM d) AS integer))",
               "INSERT INTO log (k, n) VALUES (:key, 1.5 * :value.n + :value.v)",
               "INSERT INTO log (k, v) SELECT k, :value.v FROM d WHERE k <= :key",
               "UPDATE t SET n = n + :value.v, s = :value.s WHERE k = :key",
               "UPDATE t SET n = :value.n * v, v = :value.v WHERE k <> :key AND v < :value.v",
               "UPDATE t SET n = n + 1 WHERE s > :value.s OR :value.v BETWEEN v AND 100",
               "UPDATE t SET n = n + (SELECT max(n) FROM d WHERE k <= :key)",
               "DELETE FROM t WHERE k = :key AND v > :value.v"));
}
