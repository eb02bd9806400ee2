/* SPDX-License-Identifier: Apache-2.0 */
/* Items, orders and long ids in queries. test_carried.py sends all kinds of values through them. */
#include "test_select.h"

#include <sqlite3.h>

#define COUNT(list) (sizeof(list) / sizeof *(list))
#define ORDER                                                                                      \
    "{\"id\":18446744073709551615,\"month\":2024.10,\"on\":true,\"tags\":[\"b\",\"a\",null,\"b\"]" \
    ","                                                                                            \
    "\"ids\":[18446744073709551615,18446744073709551614,18446744073709551615],"                    \
    "\"sizes\":{\"s\":1.50,\"m\":false},\"parts\":[{\"n\":10,\"t\":\"c\"},{\"t\":\"z\"},"          \
    "{\"n\":2,\"t\":\"b\"},{\"n\":1.5,\"t\":\"a\"}]}"

static void expect_results(const char *const (*cases)[2], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char select[512], value[256];
        (void)snprintf(select, sizeof select, "SELECT (%s) AS r FROM record", cases[i][0]);
        (void)snprintf(value, sizeof value, "{\"r\":%s}", cases[i][1]);
        leat_driver *driver = open_select(select);
        send_text(driver, "k", ORDER);
        expect_output(driver, "k", value);
        leat_driver_destroy(driver);
    }
}

Test(sql_queries, aggregate_functions_take_an_order)
{
    static const char *const cases[][2] = {
        {"SELECT string_agg(p.t, '' ORDER BY p.n) FROM UNNEST(parts) p", "\"abcz\""},
        {"SELECT string_agg(p.t, '' ORDER BY p.n DESC) FROM UNNEST(parts) p", "\"cbaz\""},
        {"SELECT string_agg(p.t, '' ORDER BY p.n NULLS FIRST) FROM UNNEST(parts) p", "\"zabc\""},
        {"SELECT group_concat(p.n ORDER BY p.n > 1.5 DESC, p.t) FROM UNNEST(parts) p",
         "\"2,10,1.5\""},
        {"SELECT string_agg(DISTINCT t, '-' ORDER BY t) FROM UNNEST(tags) t", "\"a-b\""},
        {"SELECT string_agg(t, '-') FILTER (WHERE t > 'a') FROM UNNEST(tags) t", "\"b-b\""},
        {"SELECT string_agg(round(p.n), '-') FROM UNNEST(parts) p", "\"10-2-2\""},
        {"SELECT string_agg(t, '-') OVER () FROM UNNEST(tags) t", "\"b-a-b\""},
        {"SELECT array_agg(t) FROM UNNEST(tags) t", "[\"b\",\"a\",null,\"b\"]"},
        {"SELECT array_agg(t) OVER () FROM UNNEST(tags) t", "[\"b\",\"a\",null,\"b\"]"},
        {"SELECT array_agg(DISTINCT t ORDER BY t) FROM UNNEST(tags) t", "[\"a\",\"b\",null]"},
        {"SELECT array_agg(t ORDER BY t) FROM UNNEST(tags) t WHERE t = 'x'", "null"},
        {"SELECT json_group_array(t ORDER BY t) FROM UNNEST(tags) t WHERE t = 'x'", "[]"},
        {"SELECT json_group_object(k, v ORDER BY k) FROM UNNEST(sizes) AS s(k, v)",
         "{\"m\":false,\"s\":1.50}"},
    };
    expect_results(cases, COUNT(cases));
    expect_wrong("SELECT array_agg(t ORDER BY t COLLATE NOCASE) AS r FROM record, UNNEST(l) t",
                 "takes no COLLATE");
}

Test(sql_queries, unnest_gives_positions_and_the_fields_of_an_object)
{
    static const char *const cases[][2] = {
        {"SELECT array_agg(n) FROM UNNEST(tags) WITH ORDINALITY AS t(tag, n) WHERE tag = 'b'",
         "[1,4]"},
        {"SELECT max(ordinality) FROM UNNEST(parts) WITH ORDINALITY AS p WHERE p.t = 'b'", "3"},
        {"SELECT string_agg(k || n, ' ') FROM UNNEST(sizes) WITH ORDINALITY t(k, v, n)",
         "\"s1 m2\""},
    };
    expect_results(cases, COUNT(cases));
    expect_row("SELECT t.* FROM record, UNNEST(o) AS t(name, item)", "{\"o\":{\"a\":[1.0]}}", "k1",
               "{\"name\":\"a\",\"item\":[1.0]}");
    expect_bad("SELECT s FROM record, UNNEST(sizes) s", ORDER, "UNNEST(x) AS t(name, item)");
    expect_bad("SELECT a FROM record, UNNEST(tags) t(a, b)", ORDER, "WITH ORDINALITY");
    expect_wrong("SELECT a FROM record, UNNEST(tags) t(a, b, c)", "UNNEST takes one array");
    expect_wrong("SELECT 1 AS a FROM json_each('[]') WITH ORDINALITY", "follows only UNNEST");
}

Test(sql_queries, intervals_that_have_become_texts_are_ordered_by_length)
{
    expect_row("SELECT ARRAY[a > 'PT45M', a < b, a < 'Paris', array_max(ARRAY[a, b])] AS value "
               "FROM record",
               "{\"a\":\"PT2H\",\"b\":\"PT40M\"}", "k1", "[true,false,true,\"PT2H\"]");
}

Test(sql_queries, long_ids_are_told_apart_and_a_text_has_the_written_digits)
{
    static const char *const cases[][2] = {
        {"printf('%% %s %.1f %5s', id, month, month)", "\"% 18446744073709551615 2024.1 2024.10\""},
        {"ARRAY[id = 18446744073709551614, id > 18446744073709551614, id = 18446744073709551615]",
         "[false,true,true]"},
        {"ARRAY[coalesce(absent, id) = ids[0], id IN (ids[1], 1)]", "[true,false]"},
        {"ARRAY[nullif(id, ids[1]), least(ids[0], ids[1]), array_min(ids)]",
         "[18446744073709551615,18446744073709551614,18446744073709551614]"},
        {"SELECT count(DISTINCT i) FROM UNNEST(ids) i", "2"},
        {"SELECT count(*) FROM (SELECT 1 FROM UNNEST(ids) i GROUP BY i)", "2"},
        {"SELECT i FROM UNNEST(ids) i ORDER BY i LIMIT 1", "18446744073709551614"},
        {"(id IN (SELECT i FROM UNNEST(ids) WITH ORDINALITY t(i, n) WHERE n = 2))::boolean",
         "false"},
        {"ARRAY[month::text, month || '', split_part(month, '.', 2), (value->>'month')::text]",
         "[\"2024.10\",\"2024.10\",\"10\",\"2024.10\"]"},
        {"ARRAY[CAST(month AS TEXT), (SELECT CAST(i AS TEXT) FROM UNNEST(ids) i)]",
         "[\"2024.10\",\"18446744073709551615\"]"},
        {"json_array(value->>'id', json_extract(value, '$.sizes.s'), month + 0)",
         "[18446744073709551615,1.50,2024.1]"},
    };
    expect_results(cases, COUNT(cases));
}

Test(sql_queries, the_value_is_nested_if_it_is_an_object_or_an_array)
{
    const char *select = "SELECT value AS a, json_array(value) AS b, value::text AS c FROM record";
    expect_row(select, "[1, 2]", "k1", "{\"a\":[1,2],\"b\":[[1,2]],\"c\":\"[1, 2]\"}");
    expect_row(select, "[draft]", "k1",
               "{\"a\":\"[draft]\",\"b\":[\"[draft]\"],\"c\":\"[draft]\"}");
    expect_row(
        "SELECT v AS value FROM (SELECT value AS v FROM record UNION SELECT NULL) WHERE v NOTNULL",
        "[1, 2]", "k1", "[1, 2]");
    expect_row("SELECT v FROM (SELECT value AS v FROM record LIMIT 1)", "[1, 2]", "k1",
               "{\"v\":[1,2]}");
}

Test(sql_queries, a_key_loses_no_digits_and_has_1_for_true)
{
    static const char *const cases[][3] = {
        {"coalesce(a, 0)", "{\"a\":1.10}", "1.1"},
        {"a::text", "{\"a\":1.5}", "1.5"},
        {"a::text", "{\"a\":1.10}", "1.10"},
        {"coalesce(a, 0)", "{\"a\":0.12345678901234567}", NULL},
        {"'u' || mod(a, 8)", "{\"a\":11}", "u3"},
        {"a > 1", "{\"a\":11}", "1"},
        {"json_array(a)", "{\"a\":true}", "[1]"},
    };
    for (size_t i = 0; i < 2 * COUNT(cases); i++) {
        const char *const *row = cases[i / 2];
        char select[128];
        leat_driver *driver = open_select(sqlite3_snprintf(
            sizeof select, select,
            i % 2 == 0 ? "SELECT %s AS key FROM record"
                       : "SELECT %s AS key, v AS value FROM (SELECT a, value AS v FROM record)",
            row[0]));
        if (row[2] == NULL) {
            expect_bad_record(driver, "k", row[1], "would keep only 15 digits");
        } else {
            send_text(driver, "k", row[1]);
            expect_output(driver, row[2], row[1]);
        }
        leat_driver_destroy(driver);
    }
}

Test(sql_queries, a_boolean_that_a_path_gives_stays_one_in_any_document)
{
    expect_row("SELECT json_array(e.value->>'a') AS value FROM record, json_each(l) e",
               "{\"l\":[{\"a\":true}]}", "k1", "[true]");
}

/* Leat has its own json_each and json_tree, so SQLite's are the reference. */
static void expect_rows_of_sqlite(sqlite3 *connection, const char *table, const char *document)
{
    char *select = sqlite3_mprintf(
        "SELECT coalesce(group_concat(quote(e.key) || ' ' || quote(e.value) || ' ' || e.type || "
        "' ' || quote(e.atom) || ' ' || e.fullkey || ' ' || e.path || ' ' || (SELECT "
        "quote(max(p.fullkey)) FROM %s p WHERE p.id = e.parent)), '') AS value FROM %s e",
        table, table);
    char *text = sqlite3_mprintf("WITH record(value) AS (SELECT %Q) %s", document, select);
    sqlite3_stmt *statement = NULL;
    cr_assert_eq(sqlite3_prepare_v2(connection, text, -1, &statement, NULL), SQLITE_OK);
    cr_assert_eq(sqlite3_step(statement), SQLITE_ROW);
    expect_row(select, document, "k1", (const char *)sqlite3_column_text(statement, 0));
    (void)sqlite3_finalize(statement);
    sqlite3_free(text);
    sqlite3_free(select);
}

Test(sql_queries, json_each_and_json_tree_give_the_rows_of_sqlite)
{
    static const char *const documents[] = {
        "7",
        "\"a\"",
        "null",
        "[]",
        "{}",
        "[[], {}, [[1]], \"]\\\"\", 2.5]",
        " {\"a\": {\"b c\": [true, null, {\"d\": false}], \"e\": \"\\n\"}} ",
        "{\"f1\": -3, \"1\": {}}"};
    static const char *const tables[] = {"json_each((SELECT value FROM record))",
                                         "json_tree((SELECT value FROM record))",
                                         "json_each((SELECT value FROM record), '$.a')"};
    sqlite3 *connection = NULL;
    cr_assert_eq(sqlite3_open(":memory:", &connection), SQLITE_OK);
    for (size_t i = 0; i < COUNT(documents) * COUNT(tables); i++) {
        expect_rows_of_sqlite(connection, tables[i % COUNT(tables)], documents[i / COUNT(tables)]);
    }
    (void)sqlite3_close(connection);
    expect_bad("SELECT e.key FROM record, json_each(record.value) e", "{", "malformed JSON");
    expect_bad("SELECT e.key FROM record, json_each(record.value, 'a') e", "{}", "JSON path error");
}

Test(sql_queries, a_join_skips_the_bounds_and_items_that_are_not_needed)
{
    expect_row("SELECT 0 BETWEEN 1 AND (a AND b::int) AS x, 1 IN (a, coalesce(c, b::int)) AS y, "
               "CASE 1 WHEN a THEN 2 WHEN iif(NOT c IS NULL, 0, b::int) THEN 3 END AS z "
               "FROM record, (SELECT 1)",
               "{\"a\": 1, \"b\": \"NA\"}", "k1", "{\"x\":false,\"y\":true,\"z\":2}");
    expect_row("SELECT 1 BETWEEN 0 AND iif(key = 'k1', 2, a) AS x FROM record, (SELECT 1)", "{",
               "k1", "{\"x\":true}");
    expect_bad("SELECT 1 BETWEEN 0 AND (a AND b::int) AS x FROM record, (SELECT 1)",
               "{\"a\": 1, \"b\": \"NA\"}", "b::int");
}

Test(sql_queries, a_field_in_a_bound_is_null_in_a_row_without_the_record)
{
    expect_row("SELECT 1 BETWEEN 0 AND a AS x, 1 BETWEEN 0 AND (a IS NULL) AS y, "
               "5 IN (0, coalesce(a, 5)) AS z FROM (SELECT 1) LEFT JOIN record ON 0",
               "{\"a\": 1}", "k1", "{\"x\":null,\"y\":true,\"z\":true}");
}
