/* SPDX-License-Identifier: Apache-2.0 */
/* The suite `server` runs against the mock, or against the gateway at LEAT_HBASE_URL. The suite
   `wire` checks requests byte by byte, and gives answers that no healthy server gives. */
#include "outlets/hbase/testing_gateway.h"
#include "outlets/testing_trial.h"
#include "record/base64.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define KEEPING ",\"KEEP_DELETED_CELLS\":\"TRUE\""

static struct trial trial;
static char table_name[32];
static const char *usual[] = {"url", NULL, "table", table_name, "family", "d", NULL, NULL, NULL};

/* `settings` are further members of the family d. There is a family e too. */
static void create(const char *settings)
{
    char *path = memory_format("/%s/schema", table_name);
    char *body =
        memory_format("{\"ColumnSchema\":[{\"name\":\"e\"},{\"name\":\"d\"%s}]}", settings);
    cr_assert_eq(server_ask("PUT", path, body, NULL), 201);
    free(path);
    free(body);
}

static void name_table(void)
{
    static int count;
    (void)snprintf(table_name, sizeof table_name, "default:t%d_%d", (int)getpid(), count++);
}

static void start_server(void)
{
    usual[1] = server_start(gateway_mock, "LEAT_HBASE_URL");
    trial = (struct trial){.usual = usual, .warnings = warnings_create()};
    name_table();
}

static void start_mock(void)
{
    usual[1] = server_start(gateway_mock, NULL);
    trial = (struct trial){.usual = usual, .warnings = warnings_create()};
    (void)snprintf(table_name, sizeof table_name, "t");
    create(KEEPING);
}

static void stop(void)
{
    trial_close(&trial);
    warnings_destroy(trial.warnings);
    server_stop();
    gateway_clear();
}

TestSuite(server, .init = start_server, .fini = stop);
TestSuite(wire, .init = start_mock, .fini = stop);

static void reopen(const char *const *params)
{
    trial_close(&trial);
    trial =
        (struct trial){.usual = usual, .warnings = trial.warnings, .timeout_ms = trial.timeout_ms};
    cr_assert_eq(trial_open(&trial, params), STATUS_OK, "%s", trial.error.text);
    (void)server_take_log();
}

static void expect_write(enum status status)
{
    cr_assert_eq(trial_write_intent(&trial), status, "%s", trial.error.text);
}

/* ---- The server's side ---- */

/* Free it. */
static char *decode(const json_t *object, const char *name)
{
    const json_t *text = json_object_get(object, name);
    char *bytes = memory_allocate(json_string_length(text) + 1);
    (void)leat_base64_decode((leat_bytes){json_string_value(text), json_string_length(text)},
                             LEAT_BASE64_PADDED, (uint8_t *)bytes);
    return bytes;
}

/* An object with the value of each "ROW FAMILY:COLUMN". */
static json_t *cells(void)
{
    char *path = memory_format("/%s/*", table_name);
    json_t *answer = NULL, *found = json_object();
    cr_assert_eq(server_ask("GET", path, NULL, &answer), 200);
    const json_t *rows = json_object_get(answer, "Row");
    for (size_t r = 0; r < json_array_size(rows); r++) {
        const json_t *row = json_array_get(rows, r), *list = json_object_get(row, "Cell");
        for (size_t c = 0; c < json_array_size(list); c++) {
            char *parts[] = {decode(row, "key"), decode(json_array_get(list, c), "column"),
                             decode(json_array_get(list, c), "$"), NULL};
            parts[3] = memory_format("%s %s", parts[0], parts[1]);
            (void)json_object_set_new_nocheck(found, parts[3], json_string_nocheck(parts[2]));
            for (size_t i = 0; i < 4; i++) {
                free(parts[i]);
            }
        }
    }
    json_decref(answer);
    free(path);
    return found;
}

/* Single quotes stand for double ones. */
static void expect_cells(const char *quoted)
{
    char *text = memory_format("%s", quoted);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    json_t *found = cells(), *expected = json_loads(text, 0, NULL);
    cr_assert(json_equal(found, expected), "expected %s, found %s", text, json_dumps(found, 0));
    json_decref(found);
    json_decref(expected);
    free(text);
}

/* ---- The table ---- */

#define N(n) "{\"n\":" #n "}"

/* Each row is a batch, and goes on from the one before. */
static const struct row {
    const char *params[5];   /* names and values */
    const char *records[13]; /* keys and values */
    const char *cells;
    const char *rejected; /* the beginning of the rejections */
} table[] = {
    {{NULL},
     {"a",
      "{\"s\":\"x\\ny\",\"n\":1.50,\"o\":[1, true],\"z\":null,\"\":0,\"p:\\u00e9\":0,\"n\":2}"},
     "{'a d:s':'x\\ny','a d:n':'1.50','a d:o':'[1, true]','a d:z':'','a d:':'0','a d:p:é':'0'}"},
    {{NULL},
     {"a", "{\"early\":1}", "a", NULL, "a", "{\"n\":1,\"m\":1}", "a", (N(2)), "b", "{}"},
     "{'a d:n':'2','a d:m':'1'}"},
    {{NULL}, {"a", "{\"n\":null}"}, "{'a d:n':'','a d:m':'1'}"},
    {{"tombstones", "skip"}, {"a", NULL}, "{'a d:n':'','a d:m':'1'}"},
    {{"family", "e", "column", "raw"},
     {"a", "1", "a", "no JSON"},
     "{'a d:n':'','a d:m':'1','a e:raw':'no JSON'}"},
    {{NULL}, {"a", NULL, "absent", NULL}, "{'a e:raw':'no JSON'}"},
    {{"family", "e"}, {"a", NULL}, "{}"},
    {{"row", "u-:value.n"},
     {"a", NULL, "a", N(7)},
     "{'u-7 d:n':'7'}",
     "0: the record is a tombstone"},
    {{NULL}, {"u-7", NULL, "a", "[1]"}, "{}", "1: the value is not a JSON object"},
    {{"row", ":value.n"}, {"a", "{\"n\":1,\"m\":}"}, "{}", "0: the value is not a JSON object"},
    {{NULL}, {"", N(1)}, "{}", "0: \"row\" gives a key of 0 bytes"},
};

Test(server, each_row_of_the_table_holds_and_a_repetition_changes_nothing)
{
    create(KEEPING);
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        for (size_t round = 0; round < 3; round++) {
            size_t n = round < 2 || i == 0 ? i : i - 1; /* The last one comes late. */
            reopen(table[n].params);
            trial.version = 1700000000000 + 2 * (int64_t)n;
            for (const char *const *record = table[n].records; *record != NULL; record += 2) {
                trial_add(&trial, record[0], record[1]);
            }
            expect_write(STATUS_OK);
            expect_cells(table[i].cells);
            const char *text = table[n].rejected;
            cr_assert(text == NULL ? *trial.rejected == 0
                                   : strncmp(trial.rejected, text, strlen(text)) == 0,
                      "%zu: %s", n, trial.rejected);
        }
    }
}

/* The base64 of the third and the fourth key spell "regions" and "multiget". */
Test(server, a_key_is_only_ever_a_key)
{
    char *longest = memory_format("%08192d", 0), *too_long = memory_format("%08193d", 0);
    const char *const keys[] = {"schema",
                                "ab*",
                                "\xad\xe8\x22\xa2\x7b",
                                "\x9a\xe9\x6d\x8a\x07\xad",
                                "..",
                                "a/b,c",
                                "%41?#",
                                "\xff\xfe\xfb",
                                longest};
    enum { COUNT = sizeof keys / sizeof *keys };
    create("");
    reopen(NULL);
    trial_add(&trial, "abc", N(1));
    for (int deletes = 0; deletes < 2; deletes++) {
        cr_assert_null(warnings_find(trial.warnings, "accounts", "keep_deleted_cells"));
        for (size_t i = 0; i < COUNT; i++) {
            trial_add(&trial, keys[i], deletes ? NULL : N(1));
        }
        trial_add(&trial, too_long, deletes ? NULL : N(1));
        expect_write(STATUS_OK);
        cr_assert_not_null(strstr(trial.rejected, "a key of 8193 bytes"));
        json_t *found = cells();
        cr_assert_eq(json_object_size(found), deletes ? 1 : COUNT + 1);
        json_decref(found);
    }
    expect_cells("{'abc d:n':'1'}");
    cr_assert_not_null(warnings_find(trial.warnings, "accounts", "keep_deleted_cells"));
    free(longest);
    free(too_long);
}

Test(server, the_largest_cell_is_taken_and_one_more_byte_is_a_failed_record)
{
    enum { LARGEST = (10 << 20) - 24 - 3 };
    char *value = memory_allocate(LARGEST + 1);
    create("");
    reopen(PARAMS("column", "c"));
    server_script(200, ""); /* This spares the mock from parsing it. */
    trial_add_bytes(&trial, "a", value, LARGEST);
    trial_add_bytes(&trial, "b", value, LARGEST + 1);
    expect_write(STATUS_OK);
    cr_assert(strncmp(trial.rejected, "1: the cell c has 10485761 bytes", 32) == 0, "%s",
              trial.rejected);
    free(value);
}

Test(server, open_refuses_a_table_that_cannot_keep_the_guarantee)
{
    trial_expect_refused(&trial, NULL, "HTTP status 404 (create the table");
    create(",\"NEW_VERSION_BEHAVIOR\":\"true\"");
    trial_expect_refused(&trial, NULL, "has NEW_VERSION_BEHAVIOR");
    trial_expect_refused(&trial, PARAMS("family", "D"), "has no family D");
    reopen(PARAMS("family", "e"));
}

static void read_rows(void *opaque, leat_rows *rows)
{
    (void)opaque;
    json_t *found = cells();
    for (void *at = json_object_iter(found); at != NULL; at = json_object_iter_next(found, at)) {
        const json_t *value = json_object_iter_value(at);
        leat_rows_add(rows, (leat_bytes){json_object_iter_key(at), 1},
                      (leat_bytes){json_string_value(value), json_string_length(value)});
    }
    json_decref(found);
}

Test(server, it_keeps_the_promises_of_intents)
{
    const leat_record bad = {.key = {"", 0}, .value = {"1", 1}};
    char text[1024];
    create(KEEPING);
    usual[6] = "column";
    usual[7] = "v";
    const leat_outlet_trial proof = {leat_outlet_entry(), usual, .read = read_rows, .bad = &bad,
                                     .keyed = true};
    cr_assert(leat_outlet_prove(&proof, text, sizeof text), "%s", text);
}

/* ---- Requests and answers ---- */

#define PUT_A                                                                                      \
    "PUT /t/x\n{\"Row\":[{\"key\":\"YQ==\",\"Cell\":[{\"column\":\"ZDpu\",\"timestamp\":100,"      \
    "\"$\":\"Mg==\"}]}]}"
#define DELETE_B "DELETE /t/%59%67/%5A%41/99?e=b64\n"
#define DELETE_C "DELETE /t/%59%77/%5A%41/99?e=b64\n"

static void expect_log(const char *expected)
{
    const char *log = server_take_log();
    cr_assert_str_eq(log, expected, "expected:\n%s\nfound:\n%s", expected, log);
}

static void add_three_requests(void)
{
    reopen(NULL);
    trial.version = 100;
    trial_add(&trial, "b", N(1));
    trial_add(&trial, "a", N(1));
    trial_add(&trial, "b", NULL);
    trial_add(&trial, "c", NULL);
    trial_add(&trial, "a", N(2));
    trial_add(&trial, "b", NULL);
}

Test(wire, a_batch_is_reduced_and_the_next_try_goes_on_at_the_failed_request)
{
    add_three_requests();
    server_script(0, "");
    server_script(503, "Unavailable");
    expect_write(STATUS_RETRY);
    cr_assert_eq(trial.progress, 1);
    expect_write(STATUS_OK);
    expect_log(PUT_A DELETE_B DELETE_B DELETE_C);
    cr_assert_null(warnings_find(trial.warnings, "accounts", "keep_deleted_cells"));
}

Test(wire, no_request_begins_after_half_of_the_timeout)
{
    trial.timeout_ms = 1000;
    add_three_requests();
    server_delay(500);
    expect_write(STATUS_RETRY);
    cr_assert_eq(trial.progress, 1);
    expect_log(PUT_A);
}

Test(wire, a_row_goes_on_in_the_next_request_at_4_mib)
{
    char *value = memory_format("{\"a\":\"%*s\",\"b\":\"%*s\"}", 2 << 20, "", 2 << 20, "");
    reopen(NULL);
    trial.version = 100;
    trial_add(&trial, "a", value);
    server_script(200, "");
    server_script(200, "");
    expect_write(STATUS_OK);
    expect_log("PUT /t/x\n2796278 bytes\nPUT /t/x\n2796278 bytes\n");
    free(value);
}

Test(wire, the_last_value_wins_in_rows_of_any_width)
{
    struct buffer values[2] = {{0}};
    reopen(NULL);
    for (size_t width = 15; width < 70; width += width < 17 ? 1 : 16) {
        for (size_t v = 0; v < 2; v++) {
            values[v].size = 0;
            for (size_t c = v; c < width; c++) {
                buffer_format(&values[v], "%c\"%zu\":%zu", c == v ? '{' : ',', c, v);
            }
            buffer_append_text(&values[v], "}");
        }
        for (size_t i = 0; i < 4; i++) {
            trial_add(&trial, i < 2 ? "a" : "b", buffer_text(&values[i % 2]));
        }
        expect_write(STATUS_OK);
        json_t *found = cells();
        cr_assert_eq(json_object_size(found), 2 * width);
        for (void *at = json_object_iter(found); at != NULL;
             at = json_object_iter_next(found, at)) {
            bool first = strcmp(json_object_iter_key(at) + 1, " d:0") == 0;
            cr_assert_str_eq(json_string_value(json_object_iter_value(at)), first ? "0" : "1");
        }
        json_decref(found);
    }
    buffer_finish(&values[0]);
    buffer_finish(&values[1]);
}

Test(wire, no_answer_makes_a_failed_record)
{
    static const unsigned statuses[] = {408, 429, 500, 501, 503, 400, 403, 404, 413};
    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
        add_three_requests();
        server_script(statuses[i], "First\r\nSecond\r\n\tat third\r\n");
        expect_write(i < 5 ? STATUS_RETRY : STATUS_FATAL);
        trial_expect_text(&trial, "First: Second");
        cr_assert(strstr(trial.error.text, "third") == NULL && *trial.rejected == 0);
        cr_assert_eq(trial.retry_after_ms, statuses[i] == 429 ? 2000 : 0);
    }
}

Test(wire, mistakes_in_parameters_are_refused)
{
    trial_expect_refused(&trial, PARAMS("table", "t/schema?"), "\"table\": expected a name");
    trial_expect_refused(&trial, PARAMS("family", "d:a"), "without a colon");
    trial_expect_refused(&trial, PARAMS("row", "id"), "\"row\" has no parameter");
    trial_expect_refused(&trial, PARAMS("row", ""), "\"row\" is empty");
    expect_log("");
    server_script(200, "<html>");
    trial_expect_refused(&trial, NULL, "no schema of a table");
}
