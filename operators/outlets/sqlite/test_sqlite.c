/* SPDX-License-Identifier: Apache-2.0 */
#include "base/warnings.h"
#include "outlets/sql/testing_cases.h"

#include <criterion/criterion.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char folder[] = "/tmp/leat-sqlite-XXXXXX";
static char file[64];
static sqlite3 *database;
static struct warnings *warnings;

static void execute(const char *text)
{
    char *error = NULL;
    int code = sqlite3_exec(database, text, NULL, NULL, &error);
    cr_assert_eq(code, SQLITE_OK, "%s: %s", text, error);
}

static void connect_file(void)
{
    (void)snprintf(file, sizeof file, "%s/test.db", folder);
    cr_assert_eq(sqlite3_open(file, &database), SQLITE_OK);
}

static void set_up(void)
{
    cr_assert_not_null(mkdtemp(folder));
    warnings = warnings_create();
    connect_file();
    execute("CREATE TABLE written (number INTEGER PRIMARY KEY, key TEXT, value INTEGER CHECK "
            "(value < 1000000))");
    execute("CREATE TABLE latest (key TEXT PRIMARY KEY, value INTEGER CHECK (value < 1000000))");
}

static void clean_up(void)
{
    static const char *const names[] = {"test.db", "test.db-wal", "test.db-shm"};
    char path[64];
    (void)sqlite3_close(database);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", folder, names[i]);
        (void)unlink(path);
    }
    warnings_destroy(warnings);
    cr_assert_eq(rmdir(folder), 0);
}

TestSuite(sqlite, .init = set_up, .fini = clean_up);

static leat_bytes column(sqlite3_stmt *statement, int index)
{
    const void *text = sqlite3_column_text(statement, index);
    return (leat_bytes){text, (size_t)sqlite3_column_bytes(statement, index)};
}

/* `opaque` is the query for key and value. SQLite does not allow that a fork inherits a connection.
 */
static void read_rows(void *opaque, leat_rows *rows)
{
    sqlite3_stmt *statement = NULL;
    connect_file();
    cr_assert_eq(sqlite3_prepare_v2(database, opaque, -1, &statement, NULL), SQLITE_OK);
    while (sqlite3_step(statement) == SQLITE_ROW) {
        leat_rows_add(rows, column(statement, 0), column(statement, 1));
    }
    cr_assert_eq(sqlite3_finalize(statement), SQLITE_OK);
    cr_assert_eq(sqlite3_close(database), SQLITE_OK);
    database = NULL;
}

static void expect_kept(const leat_outlet_trial *trial)
{
    char text[600];
    (void)sqlite3_close(database);
    database = NULL;
    cr_assert(leat_outlet_prove(trial, text, sizeof text), "%s", text);
}

/* ---- Values ---- */

static void expect_value(struct outlet *outlet, const char *json, const char *expected)
{
    struct error error = {0};
    const leat_record record = {.key = {"k", 1}, .value = {json, strlen(json)}, .topic = "t"};
    leat_batch batch = {.records = &record, .count = 1};
    batch.from.offset = batch.to.offset = LEAT_NOT_KEPT;
    cr_assert_eq(outlet_write(outlet, &batch, &error), STATUS_OK, "%s", error.text);
    sqlite3_stmt *statement = NULL;
    cr_assert_eq(sqlite3_prepare_v2(database, "SELECT typeof(value) || ' ' || value FROM bound", -1,
                                    &statement, NULL),
                 SQLITE_OK);
    cr_assert_eq(sqlite3_step(statement), SQLITE_ROW);
    const char *found = (const char *)sqlite3_column_text(statement, 0);
    cr_expect_str_eq(found == NULL ? "null" : found, expected, "%s is %s", json, found);
    cr_assert_eq(sqlite3_finalize(statement), SQLITE_OK);
    execute("DELETE FROM bound");
}

static struct plugin *plugin;
static struct parameters *parameters;

static struct outlet *open_outlet(const char *write)
{
    const char *const texts[][2] = {{"file", "test.db"}, {"write", write}};
    struct named_value values[2] = {0};
    const struct place place = {"test", 0, "$"};
    const struct parameters_given given = {values, 2, &place, NULL};
    struct outlet *outlet = NULL;
    struct error error = {0};
    for (int i = 0; i < 2; i++) {
        values[i] = (struct named_value){.name = texts[i][0], .value.text = texts[i][1]};
    }
    cr_assert_eq(plugin_adopt_outlet(leat_outlet_entry(), "sqlite", &plugin, &error), STATUS_OK);
    cr_assert_eq(parameters_check(plugin, &given, &parameters, &error), STATUS_OK);
    const struct outlet_options options = {.plugin = plugin,
                                           .parameters = parameters,
                                           .application = "a",
                                           .sink = "s",
                                           .directory = folder,
                                           .timeout_ms = 1000,
                                           .warnings = warnings,
                                           .clock = clock_system()};
    cr_assert_eq(outlet_open(&options, &outlet, &error), STATUS_OK, "%s", error.text);
    return outlet;
}

static void close_outlet(struct outlet *outlet)
{
    outlet_close(outlet);
    parameters_destroy(parameters);
    plugin_unload(plugin);
}

Test(sqlite, binds_fields_as_the_types_of_the_database)
{
    execute("CREATE TABLE bound (value)");
    struct outlet *outlet = open_outlet("INSERT INTO bound VALUES (:value.v)");
    expect_value(outlet, "{\"v\":-5}", "integer -5");
    expect_value(outlet, "{\"v\":1234567890123456789}", "integer 1234567890123456789");
    expect_value(outlet, "{\"v\":12345678901234567890}", "text 12345678901234567890");
    expect_value(outlet, "{\"v\":-9223372036854775808}", "integer -9223372036854775808");
    expect_value(outlet, "{\"v\":9223372036854775808}", "text 9223372036854775808");
    expect_value(outlet, "{\"v\":1.5e1}", "real 15.0");
    expect_value(outlet, "{\"v\":1.000000000000000001}", "text 1.000000000000000001");
    expect_value(outlet, "{\"v\":1e999}", "text 1e999");
    expect_value(outlet, "{\"v\":0.5000000000000000000}", "real 0.5");
    expect_value(outlet, "{\"v\":true}", "integer 1");
    expect_value(outlet, "{\"v\":\"5\"}", "text 5");
    expect_value(outlet, "{\"v\":[1]}", "text [1]");
    expect_value(outlet, "{\"v\":null}", "null");
    close_outlet(outlet);
}

static char *ask(const char *text)
{
    static char answer[4096];
    sqlite3_stmt *statement = NULL;
    answer[0] = 0;
    cr_assert_eq(sqlite3_prepare_v2(database, text, -1, &statement, NULL), SQLITE_OK, "%s: %s",
                 text, sqlite3_errmsg(database));
    while (sqlite3_step(statement) == SQLITE_ROW) {
        size_t used = strlen(answer);
        const char *found = (const char *)sqlite3_column_text(statement, 0);
        (void)snprintf(answer + used, sizeof answer - used, "%s%s", used == 0 ? "" : " ",
                       found == NULL ? "null" : found);
    }
    cr_assert_eq(sqlite3_finalize(statement), SQLITE_OK, "%s: %s", text, sqlite3_errmsg(database));
    return answer;
}

static const char *const usual[] = {"file", file, "key_column", "id", NULL};
static const struct database db = {usual, ask};

Test(sqlite, fails_a_number_that_its_column_cannot_hold)
{
    execute("CREATE TABLE bound (value real)");
    struct outlet *outlet =
        open_outlet("INSERT INTO bound VALUES (round(1, 1) * :value.v - :value.v + 1)");
    expect_value(outlet, "{\"v\":0.30000000000000004}", "real 1.0");
    close_outlet(outlet);
    cases_expect(&db, PARAMS("write", "INSERT INTO bound VALUES (2 * :value.v)"),
                 "k {\"v\":1.000000000000000001}", "failed at 0: would lose digits");
}

Test(sqlite, a_number_is_one_beside_numbers_and_a_text_beside_texts)
{
    cases_check_numbers(&db);
    cases_expect(&db, PARAMS("write", "SELECT 1 WHERE :value.a > :value->>'b'"),
                 "k {\"a\":9,\"b\":10}", "written");
}

Test(sqlite, a_text_keeps_its_nuls)
{
    cases_expect_rows(&db, "INSERT INTO written (key) VALUES (:value.s)", "k {\"s\":\"a\\u0000b\"}",
                      "SELECT typeof(key) || hex(key) FROM written", "text610062");
}

Test(sqlite, tombstones_do_not_become_nulls)
{
    cases_check_tombstones(&db);
}

Test(sqlite, upserts_rows_by_their_fields)
{
    cases_check_upsert(&db, "blob", "hex(raw)");
    cases_expect_answer(&db, "SELECT DISTINCT typeof(raw) FROM person", "blob");
}

Test(sqlite, upsert_minds_keys_that_are_not_its_primary_key)
{
    cases_check_foreign_keys(&db);
    (void)db.ask("CREATE TABLE link (code text COLLATE NOCASE PRIMARY KEY)");
    cases_expect(&db, PARAMS("upsert", "link", "key_column", "code"), "a {}\na {}\nA {}",
                 "failed at 2: COLLATE BINARY");
}

Test(sqlite, a_batch_gives_the_same_tables_as_single_rows)
{
    cases_check_batches(
        &db, PARAMS("INSERT INTO t VALUES (:key, :value.v, :value.s, :value.n) ON CONFLICT (k) DO "
                    "UPDATE SET v = :value.v, s = :value.s WHERE t.v < :value.v"));
}

/* ---- Errors ---- */

Test(sqlite, a_fault_of_the_data_is_a_bad_record_and_any_other_names_its_record)
{
    cases_expect(&db, PARAMS("write", "SELECT json_extract(:value, '$.a')"), "a {}\nb {oops",
                 "failed at 1: malformed JSON");
    cases_expect(&db, PARAMS("write", "SELECT abs(:value.n)"), "a {\"n\":-9223372036854775808}",
                 "failed at 0: integer overflow");
    cases_expect(&db, PARAMS("write", "SELECT json_extract(:value, 'a')"), "a {}",
                 "stopped at 0: offset 0");
    cases_expect(&db, PARAMS("write", "SELECT ?, :key"), "", "refused: which nothing fills");
    cases_expect(&db, PARAMS("write", "DELETE FROM :value.t"), "", "refused: :value.t: near");
}

/* Permissions do not bind root, so the file's header says that only a later SQLite may write it. */
Test(sqlite, a_file_that_may_not_be_written_stops_the_run)
{
    enum { WRITE_VERSION = 18 };
    FILE *stream = fopen(file, "r+");
    cr_assert_not_null(stream);
    cr_assert_eq(fseek(stream, WRITE_VERSION, SEEK_SET), 0);
    cr_assert_eq(fputc(3, stream), 3);
    cr_assert_eq(fclose(stream), 0);
    cases_expect(&db, PARAMS("write", "DELETE FROM latest"), "a 1", "refused: must be writable");
}

Test(sqlite, points_out_likely_mistakes)
{
    cases_check_warnings(&db);
}

Test(sqlite, names_the_cure_for_a_wrong_table_or_file)
{
    cases_expect(&db, PARAMS("upsert", "written", "key_column", "number"), "ABQ {}",
                 "failed at 0: column number: ");
    cases_check_position_table(&db);
    struct trial trial = {.usual = db.usual};
    cr_expect_eq(trial_open(&trial, PARAMS("file", "/nonexistent/a.db", "upsert", "t")),
                 STATUS_RETRY);
    trial_expect_text(&trial, "waits for this one. Correct \"file\"");
    trial_close(&trial);
}

Test(sqlite, enforces_foreign_keys_if_asked_and_refuses_to_guess)
{
    static const char write[] = "INSERT INTO child VALUES (:key)";
    close_outlet(open_outlet("SELECT 1"));
    execute("CREATE TABLE child (key TEXT REFERENCES latest ON DELETE CASCADE)");
    execute("INSERT INTO latest VALUES ('ann', 1)");
    cases_expect(&db, PARAMS("write", write), "",
                 "refused: the table child declares a foreign key");
    const char *const *params = PARAMS(
        "write", write, "delete", "DELETE FROM latest WHERE key = :key", "foreign_keys", "true");
    cases_expect(&db, params, "ann 1\nbob 1", "failed at 1: FOREIGN KEY");
    cases_expect(&db, params, "ann 1\nann", "written");
    cases_expect(&db, PARAMS("write", write, "foreign_keys", "false"), "bob 1", "written");
    cases_expect_answer(&db, "SELECT key FROM child", "bob");
}

Test(sqlite, writes_nothing_into_a_file_that_was_replaced)
{
    struct error error = {0};
    char path[2][64];
    (void)snprintf(path[0], sizeof path[0], "%s/test.db", folder);
    (void)snprintf(path[1], sizeof path[1], "%s/old.db", folder);
    struct outlet *outlet = open_outlet("INSERT INTO latest VALUES (:key, 1)");
    leat_batch batch = {.from = {"t", 0, 0, -1, 0}, .to = {"t", 0, 0, 5, 0}};
    cr_assert_eq(rename(path[0], path[1]), 0);
    cr_assert_eq(outlet_write(outlet, &batch, &error), STATUS_FATAL);
    cr_assert_not_null(strstr(error.text, "/test.db was replaced while it was open"));
    cr_assert_eq(rename(path[1], path[0]), 0);
    cr_assert_eq(outlet_write(outlet, &batch, &error), STATUS_OK, "%s", error.text);
    close_outlet(outlet);
}

/* ---- Promises ---- */

Test(sqlite, keeps_the_promises_of_an_outlet_with_rows_that_are_added)
{
    static char query[] = "SELECT key, value FROM written ORDER BY number";
    const leat_record bad = {.key = {"a", 1}, .value = {"1000000", 7}};
    expect_kept(&(leat_outlet_trial){
        .outlet = leat_outlet_entry(),
        .params = PARAMS("file", "test.db", "write",
                         "INSERT INTO written (key, value) VALUES (:key, :value)"),
        .directory = folder,
        .read = read_rows,
        .opaque = query,
        .bad = &bad,
    });
}

Test(sqlite, keeps_the_promises_of_an_outlet_with_rows_that_are_replaced_and_deleted)
{
    static char query[] = "SELECT key, value FROM latest";
    const leat_record bad = {.key = {"a", 1}, .value = {"1000000", 7}};
    expect_kept(&(leat_outlet_trial){
        .outlet = leat_outlet_entry(),
        .params = PARAMS("file", "test.db", "write",
                         "INSERT INTO latest VALUES (:key, :value) ON CONFLICT (key) DO UPDATE SET "
                         "value = excluded.value",
                         "delete", "DELETE FROM latest WHERE key = :key"),
        .directory = folder,
        .read = read_rows,
        .opaque = query,
        .bad = &bad,
        .keyed = true,
    });
}
