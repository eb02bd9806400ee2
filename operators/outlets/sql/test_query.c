/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/usage.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- A host with one parameter, which keeps the text of the failure ---- */

enum { BLOCKS = 100 };
static const char *statement;
static char failure[1024];
static void *blocks[BLOCKS];
static size_t block_count;

static const char *host_param_string(leat_context *ctx, const char *name)
{
    (void)ctx;
    cr_assert_str_eq(name, "write");
    return statement;
}
static leat_status host_fail(leat_context *ctx, leat_status status, const char *text)
{
    (void)ctx;
    (void)snprintf(failure, sizeof failure, "%s", text);
    return status;
}
static void *host_scratch(leat_context *ctx, size_t size)
{
    (void)ctx;
    cr_assert_lt(block_count, BLOCKS);
    return blocks[block_count++] = malloc(size + 1);
}
static void free_scratch(void)
{
    while (block_count > 0) {
        free(blocks[--block_count]);
    }
}
TestSuite(query, .fini = free_scratch);

static char expectation[1024];
static bool host_expect(leat_context *ctx, const char *id, bool met)
{
    (void)ctx;
    (void)id;
    return !met;
}
static void host_expect_text(leat_context *ctx, const char *id, const char *text)
{
    (void)ctx;
    (void)id;
    (void)snprintf(expectation, sizeof expectation, "%s", text);
}
static void host_warn_once(leat_context *ctx, const char *id, const char *text)
{
    (void)ctx;
    (void)id;
    (void)text;
}
static const void *host_extension(leat_context *ctx, const char *id)
{
    (void)ctx, (void)id;
    return NULL;
}
static const leat_host host = {.extension = host_extension,
                               .warn_once = host_warn_once,
                               .expect = host_expect,
                               .expect_text = host_expect_text,
                               .param_string = host_param_string,
                               .fail = host_fail,
                               .scratch = host_scratch};
static leat_host_object object = {&host};
static leat_context *const ctx = (leat_context *)(void *)&object;

/* ---- The text ---- */

static void expect_text(enum sql_dialect dialect, const char *text, const char *expected,
                        size_t count)
{
    struct query query;
    statement = text;
    cr_assert_eq(query_read(&query, dialect, ctx, "write"), LEAT_OK, "%s: %s", text, failure);
    cr_assert_str_eq(query.text, expected);
    cr_assert_eq(query.count, count, "%s has %zu parameters, expected %zu", text, query.count,
                 count);
    query_finish(&query);
}

static void expect_refused(enum sql_dialect dialect, const char *text, const char *part)
{
    struct query query;
    statement = text;
    cr_assert_eq(query_read(&query, dialect, ctx, "write"), LEAT_ERR_FATAL, "%s", text);
    cr_assert_neq(strstr(failure, part), NULL, "\"%s\" lacks \"%s\"", failure, part);
    query_finish(&query);
}

/* What is no parameter stays as it is, in all dialects. */
static void expect_same(const char *text)
{
    for (int dialect = SQL_POSTGRESQL; dialect <= SQL_SQLITE; dialect++) {
        expect_text((enum sql_dialect)dialect, text, text, 0);
    }
}

Test(query, replaces_parameters_as_each_database_marks_them)
{
    const char *text = "INSERT INTO t VALUES (:key, :value.a.b,:offset)";
    expect_text(SQL_POSTGRESQL, text, "INSERT INTO t VALUES ($1, $2,$3)", 3);
    expect_text(SQL_MYSQL, text, "INSERT INTO t VALUES (?, ?,?)", 3);
    expect_text(SQL_SQLITE, text, "INSERT INTO t VALUES (?, ?,?)", 3);
}

Test(query, takes_a_header_with_dashes_for_one_name)
{
    expect_text(SQL_SQLITE, ":header.trace-id, :value.a-1, :header.a - 1", "?, ?-1, ? - 1", 3);
}

Test(query, gives_each_place_a_number_of_its_own_where_there_are_numbers)
{
    const char *text = ":key :value.a :value :value.a :key.a :header.a :key";
    expect_text(SQL_POSTGRESQL, text, "$1 $2 $3 $4 $5 $6 $7", 7);
    expect_text(SQL_MYSQL, text, "? ? ? ? ? ? ?", 7);
}

Test(query, has_room_for_many_parameters)
{
    char text[12000] = "";
    char expected[12000] = "";
    for (int i = 0; i < 1000; i++) {
        (void)snprintf(text + strlen(text), 12, ":key.f%d ", i);
        (void)snprintf(expected + strlen(expected), 12, "$%d ", i + 1);
    }
    expect_text(SQL_POSTGRESQL, text, expected, 1000);
}

Test(query, gives_nothing_for_an_empty_text)
{
    struct query query;
    statement = " \n\t";
    cr_assert_eq(query_read(&query, SQL_SQLITE, ctx, "write"), LEAT_OK);
    cr_assert_null(query.text);
    query_finish(&query);
}

Test(query, leaves_texts_names_and_comments_alone)
{
    expect_same("'it''s :offset' || ' :topic'''");
    expect_same("\"a \"\":topic\"\" b\"");
    expect_same("1 -- :key ' \" /* \n + 2");
    expect_same("1 /* :key ' */ + 2");
    expect_same("x '; :offset");
    expect_same("/* :key");
    expect_same("a[1:2] := b");
}

Test(query, knows_the_texts_of_postgresql)
{
    const enum sql_dialect dialect = SQL_POSTGRESQL;
    expect_text(dialect, "'\\' || :key", "'\\' || $1", 1);
    expect_text(dialect, "E'\\' :topic' || :key", "E'\\' :topic' || $1", 1);
    expect_text(dialect, "(e'\\\\' || :key)", "(e'\\\\' || $1)", 1);
    expect_text(dialect, "name'\\' || :key", "name'\\' || $1", 1);
    expect_text(dialect, "$$ ' :topic $$ || :key", "$$ ' :topic $$ || $1", 1);
    expect_text(dialect, "$a$ $$ :topic $b$ :topic $a$ || :key",
                "$a$ $$ :topic $b$ :topic $a$ || $1", 1);
    expect_text(dialect, "a$b$ || :key || $b$", "a$b$ || $1 || $b$", 1);
    expect_text(dialect, "$$ :topic", "$$ :topic", 0);
    expect_text(dialect, "/* /* :key */ ' :key */ :key", "/* /* :key */ ' :key */ $1", 1);
    expect_text(dialect, ":value::numeric, a[1:2], '1'::int", "$1::numeric, a[1:2], '1'::int", 1);
    expect_text(dialect, "`:key`", "`$1`", 1);
    expect_text(dialect, "a[:offset]", "a[$1]", 1);
}

Test(query, knows_the_texts_of_mysql)
{
    const enum sql_dialect dialect = SQL_MYSQL;
    expect_text(dialect, "'\\' :topic' \"\\\" :topic\" :key", "'\\' :topic' \"\\\" :topic\" ?", 1);
    expect_text(dialect, "`a\\` = :key", "`a\\` = ?", 1);
    expect_text(dialect, "1 # :key '\n + :key", "1 # :key '\n + ?", 1);
    expect_text(dialect, "/* /* */ :key", "/* /* */ ?", 1);
    expect_text(dialect, "1 --:offset", "1 --?", 1); /* minus minus; a comment needs a space */
    expect_text(dialect, "1 --\t:key\n", "1 --\t:key\n", 0);
    expect_text(dialect, "@a := :key", "@a := ?", 1);
}

Test(query, knows_the_texts_of_sqlite)
{
    const enum sql_dialect dialect = SQL_SQLITE;
    expect_text(dialect, "'\\' || :key", "'\\' || ?", 1);
    expect_text(dialect, "[a :key] = :key", "[a :key] = ?", 1);
    expect_text(dialect, "`a :key` = :key", "`a :key` = ?", 1);
    expect_text(dialect, "value->>'$.a:b' # :key", "value->>'$.a:b' # ?", 1);
}

Test(query, takes_one_statement)
{
    expect_text(SQL_SQLITE, "DELETE FROM t; \n;-- done\n/* : */", "DELETE FROM t", 0);
    expect_text(SQL_SQLITE, "a ';' \";\"", "a ';' \";\"", 0);
    expect_refused(SQL_SQLITE, "DELETE FROM t; DELETE FROM u",
                   "\"write\" holds a second statement; what must change together goes into one");
    expect_refused(SQL_POSTGRESQL, "BEGIN;COMMIT", "second statement");
}

Test(query, refuses_unknown_parameters_and_names_the_nearest)
{
    expect_refused(SQL_SQLITE, ":vlaue.a",
                   "\"write\" has the unknown parameter :vlaue.a, did you mean :value?; there");
    expect_refused(SQL_SQLITE, ":keys", "unknown parameter :keys, did you mean :key?;");
    expect_refused(SQL_SQLITE, ":Key",
                   "unknown parameter :Key, did you mean :key?; there are :key, :value, ");
    expect_refused(SQL_SQLITE, ":topic.a", "parameter :topic.a, did you mean :topic?");
    expect_refused(SQL_SQLITE, ":header", "parameter :header, did you mean :header.NAME?");
    expect_refused(SQL_SQLITE, ":origin", ":origin, did you mean :value.origin?");
    expect_refused(SQL_SQLITE, ":order.id", ":order.id, did you mean :value.order.id?");
}

Test(query, refuses_a_name_that_goes_on_behind_the_parameter)
{
    static const char *const texts[] = {":key.a-_b",     ":value.a-ä",    ":value['first name']",
                                        ":value.$oid",   ":value.@stamp", ":value.a@b",
                                        ":header.größe", ":value.a[i]",   ":value[0]"};
    expect_refused(SQL_SQLITE, "SET price = :value.unit-price WHERE",
                   "\"write\" has :value.unit-price, but the parameter ends after :value.unit. ");
    expect_refused(SQL_MYSQL, ":value.a-b", "put spaces around the minus sign");
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        expect_refused(SQL_POSTGRESQL, texts[i], "as in :value.\"unit-price\"");
    }
    expect_text(SQL_SQLITE, ":value.a-:value.b, :value.a - b, :offset-n, :value.a->>'b'",
                "?-?, ? - b, ?-n, ?->>'b'", 5);
}

/* ---- What the statement does with a parameter ---- */

/* `expected` has each parameter's role, then its column or position, and < for a comparison of
   order. A role in capitals is bare. It ends with "plain" if the statement is. */
static void expect_usage(enum sql_dialect dialect, const char *text, const char *expected)
{
    static const char *const roles[][2] = {{"other", "OTHER"},       {"stored", "STORED"},
                                           {"compared", "COMPARED"}, {"computed", "COMPUTED"},
                                           {"text", "TEXT"},         {"cast", "CAST"}};
    struct query query;
    struct usage usage;
    char *shown = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&shown, &size);
    statement = text;
    cr_assert_eq(query_read(&query, dialect, ctx, "write"), LEAT_OK, "%s: %s", text, failure);
    cr_assert(usage_read(&usage, &query, dialect));
    (void)fprintf(out, "%s:", usage.table_name == NULL ? "" : usage.table_name);
    for (size_t i = 0; i < usage.count; i++) {
        const struct usage_parameter *use = &usage.parameters[i];
        (void)fprintf(out, " %s%s", roles[use->role][use->bare], use->ordered ? "<" : "");
        if (use->column != NULL) {
            (void)fprintf(out, "(%s)", use->column);
        } else if (use->position >= 0) {
            (void)fprintf(out, "(%d)", use->position);
        }
    }
    (void)fprintf(out, "%s", usage.plain ? " plain" : "");
    cr_assert_eq(fclose(out), 0);
    cr_expect_str_eq(shown, expected, "%s gives %s", text, shown);
    free(shown);
    usage_finish(&usage);
    query_finish(&query);
}

static enum usage_flow flow_in(const char *text)
{
    struct query query;
    struct usage usage;
    statement = text;
    cr_assert_eq(query_read(&query, SQL_MYSQL, ctx, "write"), LEAT_OK, "%s: %s", text, failure);
    cr_assert(usage_read(&usage, &query, SQL_MYSQL));
    enum usage_flow flow = usage.parameters[0].flow;
    usage_finish(&usage);
    query_finish(&query);
    return flow;
}

Test(query, takes_a_parameter_with_a_sign_for_a_factor)
{
    cr_expect_eq(flow_in("UPDATE t SET n = 100 * -:value.x"), USAGE_SCALED);
    cr_expect_eq(flow_in("UPDATE t SET n = n + 100 / - +coalesce(:value.x, 1)"), USAGE_SCALED);
    cr_expect_eq(flow_in("UPDATE t SET n = 100 * n - :value.x"), USAGE_ADDED);
    cr_expect_eq(flow_in("UPDATE t SET n = -:value.x"), USAGE_ADDED);
}

Test(query, finds_the_columns_that_parameters_are_stored_in)
{
    expect_usage(SQL_MYSQL,
                 "insert ignore into s.`a``b` values (:key, f(1, 2), :key), (:key, 1, 2)",
                 "a`b: STORED(0) STORED(2) STORED(0) plain");
    expect_usage(SQL_MYSQL,
                 "INSERT t (a, `b`) VALUE (:key, :key) ON DUPLICATE KEY UPDATE a = VALUES(a), t.b "
                 "= :key",
                 "t: STORED(a) STORED(b) STORED(b) plain");
    expect_usage(SQL_MYSQL, "REPLACE INTO t SET a = :key, b = replace(:key, 'a', 'b')",
                 "t: STORED(a) OTHER");
    expect_usage(SQL_SQLITE,
                 "INSERT OR REPLACE INTO [t] (a, b, c) SELECT :key AS x, coalesce((:key), 0), CASE "
                 "WHEN :key THEN :key END WHERE 1",
                 "t: STORED(a) stored(b) COMPARED stored(c)");
    expect_usage(SQL_POSTGRESQL,
                 "WITH n AS (INSERT INTO t AS x (a) OVERRIDING SYSTEM VALUE VALUES (:key) ON "
                 "CONFLICT (a) DO UPDATE SET a = :key RETURNING a) UPDATE u SET b = :key FROM n",
                 "t: STORED(a) STORED(a) STORED(b) plain");
    expect_usage(SQL_MYSQL, "INSERT INTO t SELECT u.*, :key FROM u", "t: OTHER");
    expect_usage(SQL_MYSQL, "UPDATE t JOIN u USING (k) SET a = :key", ": STORED(a) plain");
}

Test(query, finds_the_columns_that_parameters_are_compared_with)
{
    expect_usage(SQL_MYSQL,
                 "DELETE FROM t WHERE t.a=:key AND :key<=>b OR c NOT BETWEEN :key AND :key",
                 "t: COMPARED(a) COMPARED(b) COMPARED<(c) COMPARED<(c) plain");
    expect_usage(SQL_MYSQL,
                 "DELETE FROM t WHERE a NOT IN (1, :key) AND (b, c) = (:key, :key) AND lower(d) = "
                 "(:key) AND :key IN (SELECT e FROM u) AND CASE f WHEN :key THEN 1 END",
                 "t: COMPARED(a) COMPARED(b) COMPARED(c) compared(d) COMPARED(e) COMPARED(f)");
    expect_usage(SQL_SQLITE,
                 "DELETE FROM t WHERE a IS NOT :key AND :key > :key AND a + b = :key AND length(a) "
                 "= :key AND a->>'b' < :key AND max(:key, 1)",
                 "t: COMPARED(a) COMPARED< COMPARED< COMPARED COMPARED COMPARED< COMPARED<");
    expect_usage(SQL_POSTGRESQL,
                 "SELECT a = :key + 1, :key || 'a', :key::int, CAST(:key AS text), f(:key)",
                 ": COMPUTED TEXT CAST TEXT OTHER");
}

Test(query, calls_a_statement_plain_only_if_nothing_is_computed_once_for_several_records)
{
    expect_usage(SQL_MYSQL, "UPDATE t SET n = n + :key WHERE k = :key",
                 "t: COMPUTED COMPARED(k) plain");
    expect_usage(SQL_MYSQL, "INSERT INTO t VALUES (1 + :key)", "t: COMPUTED");
    expect_usage(SQL_MYSQL, "INSERT INTO t VALUES ((SELECT max(n) FROM u), :key)", "t: STORED(1)");
    expect_usage(SQL_MYSQL, "INSERT INTO t VALUES (@n := @n + 1, :key)", "t: STORED(1)");
    expect_usage(SQL_MYSQL,
                 "INSERT INTO t VALUES (1) ON DUPLICATE KEY UPDATE s = IF(v < :key, :key, s)",
                 "t: COMPARED<(v) stored(s)");
}

/* ---- The values ---- */

static const leat_header headers[] = {
    {"trace", {"old", 3}}, {"trace", {"new", 3}}, {"none", {NULL, 0}}};

static const char *kind_name(enum query_kind kind)
{
    static const char *const names[] = {"null", "bytes", "text", "number", "boolean"};
    return names[kind];
}

/* What the parameters become, as "kind text, ...". */
static const char *bound(const char *text, const char *key, const char *value)
{
    static char shown[1024];
    struct query query;
    struct query_value values[16];
    const leat_record record = {.key = {key, key == NULL ? 0 : strlen(key)},
                                .value = {value, value == NULL ? 0 : strlen(value)},
                                .headers = headers,
                                .header_count = 3,
                                .timestamp_ms = 1700000000000,
                                .topic = "orders",
                                .partition = 7,
                                .offset = 5000000000};
    statement = text;
    failure[0] = shown[0] = 0;
    cr_assert_eq(query_read(&query, SQL_SQLITE, ctx, "write"), LEAT_OK, "%s", failure);
    cr_assert_leq(query.count, 16);
    leat_status status = query_bind(&query, ctx, &record, values);
    cr_assert_eq(status, *failure == 0 ? LEAT_OK : LEAT_ERR_RECORD);
    for (size_t i = 0; i < query.count && status == LEAT_OK; i++) {
        size_t size = strlen(shown);
        const char *bytes = values[i].bytes.data;
        cr_assert_eq(values[i].kind == QUERY_NULL, bytes == NULL);
        cr_assert(values[i].kind <= QUERY_BYTES || bytes[values[i].bytes.size] == 0);
        (void)snprintf(shown + size, sizeof shown - size, "%s%s%s%.*s", i == 0 ? "" : ", ",
                       kind_name(values[i].kind), bytes == NULL ? "" : " ",
                       (int)values[i].bytes.size, bytes == NULL ? "" : bytes);
    }
    query_finish(&query);
    return status == LEAT_OK ? shown : failure;
}

Test(query, binds_the_parts_of_a_record)
{
    cr_assert_str_eq(bound(":key :value :topic :partition :offset :timestamp", "k", "v"),
                     "bytes k, bytes v, text orders, number 7, number 5000000000, number "
                     "1700000000000");
    cr_assert_str_eq(bound(":key :value", NULL, NULL), "null, null");
    cr_assert_str_eq(bound(":key :value", "", ""), "bytes , bytes ");
    cr_assert_str_eq(bound(":header.trace :header.none :header.other", "k", "v"),
                     "bytes new, null, null");
}

Test(query, binds_fields_as_they_are_written)
{
    const char *value = "{\"s\":\"a \\u00e4\\n\\\"\",\"n\":-1.50e+2,\"t\":true,\"f\":false,"
                        "\"z\":null,\"o\":{\"i\":12345678901234567890,\"l\":[1, 2]},\"e\":\"\"}";
    cr_assert_str_eq(bound(":value.s :value.n :value.t :value.f", "k", value),
                     "text a \xc3\xa4\n\", number -1.50e+2, boolean true, boolean false");
    cr_assert_str_eq(bound(":value.z :value.absent :value.o.absent :value.e", "k", value),
                     "null, null, null, text ");
    cr_assert_str_eq(bound(":value.o :value.o.i :value.o.l", "k", value),
                     "text {\"i\":12345678901234567890,\"l\":[1, 2]}, number 12345678901234567890, "
                     "text [1, 2]");
    cr_assert_str_eq(bound(":value.n, :value.n, :key.n, :value.n", "{\"n\":1}", value),
                     "number -1.50e+2, number -1.50e+2, number 1, number -1.50e+2");
}

Test(query, binds_null_for_the_fields_of_a_null)
{
    cr_assert_str_eq(bound(":value.a, :key.a", NULL, NULL), "null, null");
}

Test(query, refuses_a_record_whose_field_is_asked_for_and_that_is_no_object)
{
    cr_assert_neq(strstr(bound(":value.a", "k", "{\"a\":"), "JSON"), NULL, "%s", failure);
    cr_assert_str_not_empty(bound(":key.a", "k", "{}"));
    cr_assert_str_not_empty(failure);
    cr_assert_str_eq(bound(":key, :value", "k", "{\"a\":"), "bytes k, bytes {\"a\":");
}

Test(query, keeps_a_nul_in_a_field)
{
    static const char json[] = "{\"a\":\"x\\u0000y\"}";
    const leat_record record = {.value = {json, sizeof json - 1}};
    struct query query;
    struct query_value value;
    statement = ":value.a";
    cr_assert_eq(query_read(&query, SQL_SQLITE, ctx, "write"), LEAT_OK, "%s", failure);
    cr_assert_eq(query_bind(&query, ctx, &record, &value), LEAT_OK, "%s", failure);
    cr_assert_eq(value.bytes.size, 3);
    cr_assert_arr_eq(value.bytes.data, "x\0y", 4);
    query_finish(&query);
}

Test(query, tells_text_from_other_bytes)
{
    static const char *const texts[] = {"",
                                        "a",
                                        "\xc2\x80",
                                        "\xdf\xbf",
                                        "\xe0\xa0\x80",
                                        "\xed\x9f\xbf",
                                        "\xf0\x90\x80\x80",
                                        "\xf4\x8f\xbf\xbf"};
    static const char *const others[] = {"\x80",
                                         "\xc1\xbf",
                                         "\xc2",
                                         "\xc2g",
                                         "\xe0\x9f\xbf",
                                         "\xed\xa0\x80",
                                         "\xe2\x82",
                                         "\xf0\x8f\xbf\xbf",
                                         "\xf4\x90\x80\x80",
                                         "\xf5\x80\x80\x80",
                                         "\xff",
                                         "a\xe2\x82g"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        cr_assert(query_is_text((leat_bytes){texts[i], strlen(texts[i])}), "text %zu", i);
    }
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        cr_assert_not(query_is_text((leat_bytes){others[i], strlen(others[i])}), "other %zu", i);
    }
    cr_assert_not(query_is_text((leat_bytes){"a\0b", 3}));
}

Test(query, takes_every_path_and_prefers_it_to_the_member)
{
    static const char json[] = "{\"a.b\":0,\"a\":{\"b\":1,\"user-id\":2},\"items\":[{\"n\":3}],"
                               "\"c.d\":4,\"first name\":5,\"gr\\u00f6\\u00dfe\":6}";
    statement = "VALUES (:value.a.b, :value.a.\"user-id\", :value.$.items[0].n, :value.c.d, "
                ":value.\"first name\"::int, :value.größe, :value.itms)";
    struct query query;
    struct query_value values[7];
    cr_assert_eq(query_read(&query, SQL_POSTGRESQL, ctx, "write"), LEAT_OK, "%s", failure);
    cr_assert_str_eq(query.text, "VALUES ($1, $2, $3, $4, $5::int, $6, $7)");
    const leat_record record = {.value = {json, sizeof json - 1}};
    cr_assert_eq(query_bind(&query, ctx, &record, values), LEAT_OK, "%s", failure);
    for (int i = 0; i < 6; i++) {
        const char digit[] = {(char)('1' + i), 0};
        cr_assert_str_eq(values[i].bytes.data, digit);
    }
    cr_assert_eq(values[6].kind, QUERY_NULL);
    cr_assert_str_eq(expectation,
                     "no record had the field \"itms\"; the most similar name is items");
    query_finish(&query);
}
