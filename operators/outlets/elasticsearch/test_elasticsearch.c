/* SPDX-License-Identifier: Apache-2.0 */
/* The suite `server` runs against the mock, or against the engine at LEAT_SEARCH_URL. The suite
   `wire` checks requests byte by byte, and gives answers that no healthy server gives. */
#include "outlets/elasticsearch/testing_engine.h"
#include "outlets/testing_trial.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BULK "POST /_bulk?filter_path=errors,items.*.status,items.*.error,items.*._index\n"
#define ITEMS(items) "{\"errors\":true,\"items\":[" items "]}"
#define ITEM(status) "{\"index\":{\"status\":" #status "}}"
#define BUSY "{\"index\":{\"status\":429,\"error\":{\"type\":\"es_rejected_execution_exception\"}}}"
#define FIELDS "\"properties\":{\"n\":{\"type\":\"long\"},\"k\":{\"type\":\"keyword\"}}"

static struct trial trial;
static char index_name[64];
static const char *search = "/@/_search";
static const char *usual[] = {"url", NULL, "index", index_name, "id", ":key", NULL};

static void start(const char *variable)
{
    usual[1] = server_start(engine_mock, variable);
    (void)snprintf(index_name, sizeof index_name, "i");
    trial = (struct trial){.usual = usual, .warnings = warnings_create()};
}

static void start_server(void)
{
    start("LEAT_SEARCH_URL");
}

static void start_mock(void)
{
    start(NULL);
}

static void stop(void)
{
    trial_close(&trial);
    warnings_destroy(trial.warnings);
    server_stop();
    engine_clear();
}

TestSuite(server, .init = start_server, .fini = stop);
TestSuite(wire, .init = start_mock, .fini = stop);

static void reopen(const char *const *params)
{
    trial_close(&trial);
    trial = (struct trial){.usual = usual,
                           .warnings = trial.warnings,
                           .delivery = trial.delivery,
                           .timeout_ms = trial.timeout_ms};
    cr_assert_eq(trial_open(&trial, params), STATUS_OK, "%s", trial.error.text);
}

static void expect_write(enum status status)
{
    cr_assert_eq(trial_write_intent(&trial), status, "%s", trial.error.text);
}

static const char *warning(const char *id)
{
    return warnings_find(trial.warnings, "accounts", id);
}

/* ---- The server's side ---- */

/* Each @ stands for the name of the index. */
static char *with_name(const char *text)
{
    struct buffer filled = {0};
    for (; *text != 0; text++) {
        bool name = *text == '@' && text[1] != 't';
        buffer_append(&filled, name ? index_name : text, name ? strlen(index_name) : 1);
    }
    char *copy = memory_format("%s", buffer_text(&filled));
    buffer_finish(&filled);
    return copy;
}

static json_t *administer(const char *method, const char *path, const char *body)
{
    char *full_path = with_name(path), *full_body = body == NULL ? NULL : with_name(body);
    json_t *answer = NULL;
    cr_assert_eq(server_ask(method, full_path, full_body, &answer), 200, "%s: %s", full_path,
                 json_dumps(answer, 0));
    free(full_path);
    free(full_body);
    return answer;
}

static void change(const char *method, const char *path, const char *body)
{
    json_decref(administer(method, path, body));
}

/* Gives a real server a new name that is what the mock takes this kind for. */
static void create(const char *kind)
{
    static const char *const definitions[][2] = {
        {"strict", "{\"mappings\":{\"dynamic\":\"strict\"," FIELDS "}}"},
        {"narrow", "{\"settings\":{\"mapping.total_fields.limit\":2},\"mappings\":{" FIELDS "}}"},
        {"piped", "{\"settings\":{\"default_pipeline\":\"absent\"}}"},
        {"routed", "{\"mappings\":{\"_routing\":{\"required\":true}}}"}};
    static int count;
    (void)snprintf(index_name, sizeof index_name, "%s-%d-%d", kind, (int)getpid(), count++);
    if (strcmp(kind, "alias") == 0) {
        change("PUT", "/old-@", "{\"aliases\":{\"@\":{}}}");
        change("PUT", "/new-@", "{\"aliases\":{\"@\":{\"is_write_index\":true}}}");
        return;
    }
    if (strcmp(kind, "stream") == 0 || strcmp(kind, "future") == 0) {
        change("PUT", "/_index_template/@", "{\"index_patterns\":[\"@\"],\"data_stream\":{}}");
        /* Elasticsearch's core lacks /_data_stream, but even a refused write creates the stream. */
        if (strcmp(kind, "stream") == 0) {
            char *path = with_name("/@/_doc");
            (void)server_ask("POST", path, "{}", NULL);
            free(path);
        }
        return;
    }
    const char *definition = "{\"mappings\":{" FIELDS "}}";
    for (size_t i = 0; i < sizeof definitions / sizeof *definitions; i++) {
        definition = strcmp(kind, definitions[i][0]) == 0 ? definitions[i][1] : definition;
    }
    change("PUT", "/@", definition);
    if (strcmp(kind, "closed") == 0) {
        change("POST", "/@/_close", NULL);
    }
}

/* An object with the source of each id. */
static json_t *documents(void)
{
    change("POST", "/@/_refresh", NULL);
    json_t *answer = administer("GET", search, NULL), *found = json_object();
    const json_t *hits = json_object_get(json_object_get(answer, "hits"), "hits");
    for (size_t i = 0; i < json_array_size(hits); i++) {
        const json_t *hit = json_array_get(hits, i);
        (void)json_object_set(found, json_string_value(json_object_get(hit, "_id")),
                              json_object_get(hit, "_source"));
    }
    json_decref(answer);
    return found;
}

static void expect_documents(const char *text)
{
    json_t *found = documents(), *expected = json_loads(text, 0, NULL);
    cr_assert(json_equal(found, expected), "%s: expected %s, found %s", index_name, text,
              json_dumps(found, 0));
    json_decref(found);
    json_decref(expected);
}

/* ---- The table ---- */

#define N(n) "{\"n\":" #n "}"

static const struct row {
    const char *kind;        /* of the index */
    const char *params[5];   /* names and values */
    const char *records[13]; /* keys and values */
    const char *documents;   /* NULL: the run stops */
    const char *text;        /* in the only rejection, which is of offset 1, or in the error */
} table[] = {
    {"plain", {NULL}, {"a", N(1), "b", N(2), "a", N(3), "b", NULL, "c", NULL}, "{\"a\":" N(3) "}"},
    {"plain", {NULL}, {"a", N(1), "a", NULL, "a", N(2)}, "{\"a\":" N(2) "}"},
    {"plain", {"tombstones", "skip"}, {"a", N(1), "a", NULL}, "{\"a\":" N(1) "}"},
    {"plain", {"tombstones", "write"}, {"a", N(1), "a", NULL}, "{\"a\":{}}"},
    {"plain",
     {"version", ":value.n"},
     {"a", N(5), "a", N(4), "a", "{\"n\":5,\"k\":\"second\"}", "b", N(0), "c",
      N(9223372036854775807)},
     "{\"a\":" N(5) ",\"b\":" N(0) ",\"c\":" N(9223372036854775807) "}"},
    {"routed", {"routing", ":key"}, {"a", N(1), "b", N(2), "b", NULL}, "{\"a\":" N(1) "}"},
    /* Users' text stays text. */
    {"plain", {NULL}, {"a\"}}\n\\/é", "\n{\r\n\"n\":1}\n"}, "{\"a\\\"}}\\n\\\\/é\":" N(1) "}"},
    {"plain",
     {NULL},
     {"a", N(1), "b", "{}\n{\"delete\":{\"_id\":\"a\"}}"},
     "{\"a\":" N(1) "}",
     "not a JSON object"},
    /* Faults of a record. */
    {"plain",
     {NULL},
     {"a", N(1), "a", "{\"n\":\"five\"}", "c", N(3)},
     "{\"a\":" N(1) ",\"c\":" N(3) "}",
     "For input string: \\\"five\\\""},
    {"strict", {NULL}, {"a", N(1), "b", "{\"other\":1}"}, "{\"a\":" N(1) "}", "strict_dynamic"},
    {"narrow", {NULL}, {"a", N(1), "b", "{\"other\":1}"}, "{\"a\":" N(1) "}", "Limit of total"},
    {"plain", {NULL}, {"a", N(1), "b", "{\"mixed\":[1,\"x\"]}"}, "{\"a\":" N(1) "}", "[mixed]"},
    {"plain", {NULL}, {"a", N(1), "b", "{\"both\":1,\"both.a\":1}"}, "{\"a\":" N(1) "}", "[both"},
    /* Faults of the set-up. */
    {"closed", {NULL}, {"a", N(1)}, NULL, "offset 0: elasticsearch: status 400: index_closed"},
    {"piped", {NULL}, {"a", N(1)}, NULL, "pipeline with id [absent] does not exist"},
    {"routed", {NULL}, {"a", N(1)}, NULL, "routing_missing_exception"},
    {"alias", {NULL}, {"a", N(1)}, NULL, "is an alias of several indices"},
    {"stream", {NULL}, {"a", N(1)}, NULL, "is a data stream"},
};

static void expect_rejected(const char *text)
{
    cr_assert(strncmp(trial.rejected, "1: ", 3) == 0 && strstr(trial.rejected, text) != NULL &&
                  strchr(trial.rejected, '\n')[1] == 0,
              "expected \"%s\", found: %s", text, trial.rejected);
}

Test(server, each_row_of_the_table_holds_and_a_repetition_changes_nothing)
{
    for (const struct row *row = table; row < table + sizeof table / sizeof *table; row++) {
        create(row->kind);
        for (int round = 0; round < 2; round++) {
            reopen(row->params);
            trial.version = 1700000000000;
            trial.repeated = round > 0;
            for (const char *const *record = row->records; *record != NULL; record += 2) {
                trial_add(&trial, record[0], record[1]);
            }
            expect_write(row->documents == NULL ? STATUS_FATAL : STATUS_OK);
            if (row->documents == NULL) {
                trial_expect_text(&trial, row->text);
            } else {
                expect_documents(row->documents);
            }
            if (row->documents == NULL || row->text == NULL) {
                cr_assert_str_empty(trial.rejected);
            } else {
                expect_rejected(row->text);
            }
        }
    }
    cr_assert_null(warning("superseded"));
}

Test(server, an_immense_term_is_a_failed_record)
{
    char *value = memory_format("{\"k\":\"%040000d\"}", 0);
    create("plain");
    reopen(NULL);
    trial_add(&trial, "a", N(1));
    trial_add(&trial, "b", value);
    expect_write(STATUS_OK);
    expect_rejected("immense term");
    free(value);
}

Test(server, a_higher_version_of_another_writer_is_counted_and_warns)
{
    create("plain");
    reopen(NULL);
    trial_add(&trial, "a", N(1));
    expect_write(STATUS_OK);
    trial.version -= 1000;
    trial_add(&trial, "a", N(2));
    trial_add(&trial, "b", N(3));
    expect_write(STATUS_OK);
    expect_documents("{\"a\":" N(1) ",\"b\":" N(3) "}");
    cr_assert_str_eq(trial.counted, "superseded+1\n");
    cr_assert_not_null(strstr(warning("superseded"), "another writer holds a higher version"));
}

Test(server, a_data_stream_takes_neither_a_tombstone_nor_a_version)
{
    static const char value[] = "{\"@timestamp\":\"2024-05-01T00:00:00Z\"}";
    trial.delivery = CONFIG_AT_LEAST_ONCE;
    create("stream");
    reopen(NULL);
    trial_add(&trial, "b", NULL);
    expect_write(STATUS_OK);
    cr_assert_not_null(strstr(trial.rejected, "is a tombstone, but a data stream"));
    reopen(PARAMS("version", ":offset"));
    trial_add(&trial, "a", value);
    expect_write(STATUS_FATAL);
    trial_expect_text(&trial, "remove \"version\"");
    reopen(PARAMS("tombstones", "skip"));
    trial_add(&trial, "a", value);
    trial_add(&trial, "b", NULL);
    expect_write(STATUS_OK);
    expect_documents("{\"a\":{\"@timestamp\":\"2024-05-01T00:00:00Z\"}}");
}

Test(server, at_least_once_writes_to_an_alias_of_several_indices_only_without_an_id)
{
    trial.delivery = CONFIG_AT_LEAST_ONCE;
    create("alias");
    reopen(NULL);
    trial_add(&trial, "a", "{}");
    expect_write(STATUS_FATAL);
    trial_expect_text(&trial, "is an alias of several indices");
    reopen(PARAMS("id", ""));
    trial_add(&trial, "a", "{}");
    expect_write(STATUS_OK);
    trial_add(&trial, "a", NULL);
    expect_write(STATUS_OK);
    cr_assert_not_null(strstr(trial.rejected, "has no document to delete"));
    trial_expect_refused(&(struct trial){.usual = usual}, PARAMS("id", "id"),
                         "\"id\" has no parameter");
}

Test(server, a_name_that_the_first_write_makes_a_data_stream_is_resolved_again)
{
    for (int may_double = 0; may_double < 2; may_double++) {
        trial.delivery = may_double ? CONFIG_AT_LEAST_ONCE : CONFIG_EXACTLY_ONCE;
        create("future");
        reopen(NULL);
        trial_add(&trial, "a", "{\"@timestamp\":1}");
        expect_write(STATUS_RETRY);
        expect_write(may_double ? STATUS_OK : STATUS_FATAL);
        if (!may_double) {
            trial_expect_text(&trial, "is a data stream");
        }
    }
    expect_documents("{\"a\":{\"@timestamp\":1}}");
}

static void read_rows(void *keyed, leat_rows *rows)
{
    json_t *found = documents();
    for (void *at = json_object_iter(found); at != NULL; at = json_object_iter_next(found, at)) {
        char *value = json_dumps(json_object_iter_value(at), JSON_COMPACT);
        const leat_bytes key = {*(bool *)keyed ? json_object_iter_key(at) : NULL, *(bool *)keyed};
        leat_rows_add(rows, key, (leat_bytes){value, strlen(value)});
        free(value);
    }
    json_decref(found);
}

static void prove(bool keyed)
{
    static const char five[] = "{\"n\":\"five\"}";
    const leat_record bad = {.key = {"x", 1}, .value = {five, strlen(five)}};
    char text[1024];
    create("plain");
    change("PUT", "/@/_settings", "{\"max_result_window\":100000}");
    search = "/@/_search?size=100000";
    usual[5] = keyed ? ":key" : "";
    const leat_outlet_trial proof = {
        leat_outlet_entry(), usual,          .read = read_rows, .opaque = &keyed,
        .bad = &bad,         .keyed = keyed, .objects = true,   .values_only = !keyed};
    cr_assert(leat_outlet_prove(&proof, text, sizeof text), "%s", text);
}

Test(server, it_keeps_the_promises_of_intents_with_an_id)
{
    prove(true);
}

Test(server, it_keeps_the_promises_of_intents_without_an_id)
{
    prove(false);
}

/* ---- Requests ---- */

#define ACTION(id, version)                                                                        \
    "{\"index\":{\"_index\":\"i\",\"_id\":\"" id "\",\"version\":" #version                        \
    ",\"version_type\":\"external\"}}\n{}\n"
#define A ACTION("a", 1048573)
#define B ACTION("b", 1048574)
#define C ACTION("c", 1048575)

static void expect_log(const char *expected)
{
    const char *log = server_take_log();
    cr_assert_str_eq(log, expected, "expected:\n%s\nfound:\n%s", expected, log);
}

/* Adds the records of A, B and C, after a first batch has resolved the name. */
static void add_three(void)
{
    engine_clear();
    reopen(NULL);
    trial_add(&trial, "z", "{}");
    expect_write(STATUS_OK);
    (void)server_take_log();
    trial.version = 1;
    trial_add(&trial, "a", "{}");
    trial_add(&trial, "b", "{}");
    trial_add(&trial, "c", "{}");
}

Test(wire, each_name_is_resolved_once_and_a_record_without_id_has_its_own)
{
    reopen(PARAMS("index", ":key-%Y.%m.%d", "id", "", "routing", "r-:partition"));
    trial.version = 2;
    trial_add(&trial, "a", "{}");
    trial_add(&trial, "b", NULL);
    server_script(404, "");
    expect_write(STATUS_OK);
    expect_log("GET /_resolve/index/a-2023.11.14\n" BULK
               "{\"index\":{\"_index\":\"a-2023.11.14\",\"_id\":\"orders-3-0-74dddbbbf3ab6256\","
               "\"routing\":\"r-3\",\"version\":2097150,\"version_type\":\"external\"}}\n{}\n");
    trial_add(&trial, "b", "{}");
    trial_add(&trial, "a", "{}");
    server_script(403, "");
    expect_write(STATUS_OK);
    cr_assert_not_null(strstr(server_take_log(), "GET /_resolve/index/b-2023.11.14\n" BULK));
    cr_assert_not_null(strstr(warning("resolve"), "403"));
}

Test(wire, aws_gets_an_encoded_query)
{
    reopen(PARAMS("aws_region", "eu-west-1", "user", "id", "password", "secret"));
    trial_add(&trial, "a", "{}");
    expect_write(STATUS_OK);
    cr_assert_not_null(strstr(server_take_log(),
                              "=errors%2Citems.%2A.status%2Citems.%2A.error%2Citems.%2A._index\n"));
}

Test(wire, a_record_that_could_change_the_request_is_not_sent)
{
    char *long_id = memory_format("%0513d", 0), *long_name = memory_format("%0256d", 0);
    const char *const cases[][5] = {
        {"id", ":key", "a", "[]", "not a JSON object"},
        {"id", ":key", "a", "{}{}", "not a JSON object"},
        {"id", ":key", "a", "", "not a JSON object"},
        {"id", ":value.n", "a", (N(1) "\n{}"), "not a JSON object"},
        {"id", ":value.n", "a", "{\"n\":1,\"m\":}", "not a JSON object"},
        {"id", ":key", "", "{}", "\"id\" gives 0 bytes"},
        {"id", ":key", long_id, "{}", "\"id\" gives 513 bytes"},
        {"id", ":key", "\xff", "{}", "not UTF-8"},
        {"id", ":value.id", "a", "{}", "is null or absent"},
        {"id", ":value.id", "a", NULL, "is a tombstone"},
        {"routing", ":value.r", "a", "{\"r\":\"\"}", "\"routing\" gives 0 bytes"},
        {"index", "i-%Y", "a", NULL, "is a tombstone"},
        {"index", "i-:key", "A", "{}", "other characters"},
        {"index", ":key", "<d-{now/d}>", "{}", "other characters"},
        {"index", ":key", ".hidden", "{}", "begins with ."},
        {"index", ":value.\"t\"-logs", "a", "{\"t\":\"\"}", "begins with -"},
        {"index", ":key", long_name, "{}", "256 bytes"},
        {"version", ":value.n", "a", (N(-1)), "is -1, not a whole number"},
        {"version", ":value.n", "a", (N(1.5)), "is 1.5"},
        {"version", ":value.n", "a", (N(9223372036854775808)), "not a whole number"},
        {"version", ":value.n", "a", (N(true)), "is true"},
        {"version", ":value.n", "a", "{}", "null or absent"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        reopen(PARAMS(cases[i][0], cases[i][1]));
        trial.at.offset = 1;
        trial_add(&trial, cases[i][2], cases[i][3]);
        expect_write(STATUS_OK);
        expect_rejected(cases[i][4]);
        expect_log("");
    }
    free(long_id);
    free(long_name);
}

Test(wire, mistakes_in_parameters_are_refused)
{
    trial_expect_refused(&trial, PARAMS("index", ""), "\"index\": expected a name");
    trial_expect_refused(&trial, PARAMS("index", "<a-{now/d}>"), "date math");
    trial_expect_refused(&trial, PARAMS("index", "a-%y"), "%y");
    trial_expect_refused(&trial, PARAMS("version", "7"), "expected one parameter");
    trial_expect_refused(&trial, PARAMS("version", ":value.a + 1"), "expected one parameter");
    trial_expect_refused(&trial, PARAMS("url", "http://a:b@127.0.0.1"), "holds a user");
}

/* ---- Answers ---- */

Test(wire, only_the_items_with_a_temporary_error_are_sent_again)
{
    add_three();
    server_script(200, ITEMS(BUSY "," ITEM(201) "," ITEM(503)));
    server_script(200, ITEMS(ITEM(409) "," BUSY));
    expect_write(STATUS_OK);
    expect_log(BULK A B C BULK A C BULK C);
    cr_assert_str_empty(trial.counted);
}

Test(wire, the_next_try_begins_at_the_first_offset_that_is_not_done)
{
    trial.timeout_ms = 1000;
    add_three();
    server_delay(500);
    server_script(200, ITEMS(ITEM(201) "," BUSY "," ITEM(201)));
    expect_write(STATUS_RETRY);
    trial_expect_text(&trial, "offset 2: elasticsearch: status 429: es_rejected");
    cr_assert_eq(trial.progress, 2);
    server_delay(0);
    expect_write(STATUS_OK);
    expect_log(BULK A B C BULK B C);
}

Test(wire, a_request_that_is_too_large_is_halved_down_to_the_record)
{
    add_three();
    server_script(413, "");
    server_script(0, "");
    server_script(413, "");
    expect_write(STATUS_OK);
    expect_log(BULK A B C BULK A BULK B BULK C);
    cr_assert_str_eq(trial.rejected, "2: HTTP status 413 (too large)\n");

    add_three();
    server_script(429, "");
    expect_write(STATUS_RETRY);
    cr_assert(trial.retry_after_ms == 2000 && trial.progress == 0);
    expect_write(STATUS_OK);
    expect_log(BULK A B C BULK A BULK B BULK C);
}

Test(wire, the_limit_grows_again_after_429_but_not_after_413)
{
    for (unsigned status = 413; status <= 429; status += 16) {
        add_three();
        server_script(status, "");
        expect_write(status == 413 ? STATUS_OK : STATUS_RETRY);
        for (int batch = 0; batch < 40; batch++) {
            trial_add(&trial, "a", "{}");
            expect_write(STATUS_OK);
        }
        (void)server_take_log();
        trial.version = 1;
        trial_add(&trial, "b", "{}");
        trial_add(&trial, "c", "{}");
        expect_write(STATUS_OK);
        expect_log(status == 413 ? BULK B BULK C : BULK B C);
    }
}

Test(wire, a_request_holds_4_mib_or_one_record)
{
    char *small = memory_format("{%*s}", 3 << 19, ""), *large = memory_format("{%*s}", 5 << 20, "");
    add_three();
    trial.records[0].value = trial.records[1].value = (leat_bytes){small, strlen(small)};
    trial.records[2].value = (leat_bytes){large, strlen(large)};
    server_script(200, ITEMS(ITEM(201) "," ITEM(201)));
    server_script(200, "{\"errors\":false}");
    expect_write(STATUS_OK);
    expect_log(BULK "3145892 bytes\n" BULK "5242962 bytes\n");
    free(small);
    free(large);
}

Test(wire, a_data_stream_that_the_user_may_not_resolve_stops_the_run)
{
    reopen(PARAMS("index", "stream"));
    trial_add(&trial, "a", "{}");
    for (int again = 0; again < 2; again++) {
        server_script(403, "");
        expect_write(again ? STATUS_FATAL : STATUS_RETRY);
    }
    trial_expect_text(&trial, "op_type of create");
}

Test(wire, no_other_answer_counts_as_written_or_as_a_failed_record)
{
    static const struct {
        unsigned status;
        enum status expected;
        const char *body, *text;
    } cases[] = {
        {503, STATUS_RETRY, "away", "HTTP status 503: away"},
        {500, STATUS_RETRY, "", "HTTP status 500"},
        {400, STATUS_FATAL, "malformed", "malformed"},
        {401, STATUS_FATAL, "", "\"password\""},
        {200, STATUS_FATAL, "<html>", "not a result for each item"},
        {200, STATUS_FATAL, "{}", "not a result for each item"},
        {200, STATUS_FATAL, ITEMS(ITEM(201) "," ITEM(201)), "not a result for each item"},
        {200, STATUS_FATAL, ITEMS(ITEM(413) "," ITEM(403) "," ITEM(201)), "offset 2"},
        {200, STATUS_FATAL, ITEMS(ITEM(201) "," ITEM(201) "," ITEM(404)), "offset 3"},
        {200, STATUS_FATAL,
         ITEMS(ITEM(201) "," ITEM(201) ",{\"delete\":{\"status\":404,\"error\":{\"type\":\"a\","
                                       "\"caused_by\":{\"caused_by\":{\"reason\":\"b\"}}}}}"),
         "status 404: a; caused by: b"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        add_three();
        server_script(cases[i].status, cases[i].body);
        expect_write(cases[i].expected);
        trial_expect_text(&trial, cases[i].text);
        cr_assert(trial.progress == 0 && *trial.rejected == 0);
    }
}
