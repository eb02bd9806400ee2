/* SPDX-License-Identifier: Apache-2.0 */
/* Kinds, casts and the syntax beyond SQLite's. Each expression also runs within a subquery. */
#include "test_select.h"

#include <sqlite3.h>

#define COUNT(list) (sizeof(list) / sizeof *(list))
#define SALE                                                                                       \
    "{\"code\":404,\"price\":19.99,\"na\":\"NA\",\"yes\":\"TRUE\",\"paid\":true,\"zip\":"          \
    "\"01067\","                                                                                   \
    "\"at\":\"2024-05-01T08:15:30Z\",\"zoned\":\"2024-05-01T10:00:00+02:00\",\"ms\":"              \
    "1714550400250,"                                                                               \
    "\"interval\":3,\"tags\":[\"a\",\"b\"],\"who\":{\"name\":\"Ada\"},\"items\":[{\"sku\":"        \
    "\"pen\",\"n\":2}]}"

static const char *const frames[] = {
    "SELECT %s AS r FROM record", "SELECT (SELECT %s FROM (SELECT 1), (SELECT 2)) AS r FROM record",
    "WITH t AS MATERIALIZED (SELECT %s AS r FROM record) SELECT r FROM t"};

static void expect_result(const char *expression, const char *json)
{
    char select[512], value[256];
    (void)snprintf(value, sizeof value, "{\"r\":%s}", json);
    for (size_t i = 0; i < COUNT(frames); i++) {
        leat_driver *driver =
            open_select(sqlite3_snprintf(sizeof select, select, frames[i], expression));
        leat_record row;
        send_text(driver, "250", SALE);
        cr_assert(leat_driver_read(driver, NULL, &row), "%s", select);
        cr_expect(row.value.size == strlen(value) &&
                      memcmp(row.value.data, value, row.value.size) == 0,
                  "%s gives %.*s", select, (int)row.value.size, (const char *)row.value.data);
        leat_driver_destroy(driver);
    }
}

Test(sql_kinds, values_convert)
{
    static const char *const cases[][2] = {
        {"(code IN ('200', '404') AND key > 100 AND yes AND paid = 'true')::boolean", "true"},
        {"CAST(at > '2024-05-01 12:00:00' AS BOOLEAN)", "false"},
        {"(zoned = '2024-05-01 08:00:00' AND zoned < at AND ms > '2024-05-01')::int", "1"},
        {"CAST(code AS TEXT) > '5'", "false"},
        {"nullif(code, 'NA')", "404"},
        {"CAST(price * 100 AS BIGINT)", "1999"},
        {"100.10 - 100", "0.1"},
        {"price::int", "20"},
        {"CAST(1.005 AS DECIMAL(10,2))", "1.01"},
        {"CAST(41 AS DECIMAL) / 4", "10.25"},
        {"CAST(40 AS DECIMAL) / 4", "10"},
        {"CAST(zip AS STRING)", "\"01067\""},
        {"TRY_CAST(na AS DOUBLE)", "null"},
        {"CAST(at AS DATE) + 31", "\"2024-06-01\""},
        {"at - zoned", "\"PT15M30S\""},
        {"ms + interval * INTERVAL 1 HOUR", "\"2024-05-01T11:00:00.250Z\""},
        {"at AT TIME ZONE 'Europe/Berlin'", "\"2024-05-01T10:15:30\""},
        {"CAST(CAST(ms AS TIMESTAMP) AS DATE) - DATE '2024-04-29'", "2"},
        {"ARRAY[paid, code > 500, who['name']]", "[true,false,\"Ada\"]"},
        {"STRUCT(a := 'b' = ANY(tags))", "{\"a\":true}"},
        {"(code = 1 AND na::int > 0)::int", "0"},
        {"CASE WHEN absent AND na::int THEN 1 ELSE coalesce(code, na::int) END", "404"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        expect_result(cases[i][0], cases[i][1]);
    }
}

Test(sql_kinds, expressions_have_the_standard_meanings)
{
    static const char *const cases[][2] = {
        {"code > 10", "true"},
        {"NOT (na IS NULL) AND na LIKE 'n%'", "false"},
        {"upper('ö' || na) || lower('Ä')", "\"ÖNAä\""},
        {"price % 2", "1.99"},
        {"ARRAY[code / 8, code // 8, code::int / 8, 7 / 2, (length(na) + 1) / 2]",
         "[50.5,50,50,3,1]"},
        {"ARRAY[zip / 2, (value->>'code') / 8, split_part('7,', ',', 1) / 2]", "[533.5,50.5,3.5]"},
        {"ARRAY[code / 0, code % 0, sqrt(-code)]", "[null,null,null]"},
        {"hex(code) || hex(na)", "\"1944E41\""},
        {"'n=' || code + 1 || who->>'name'", "\"n=405Ada\""},
        {"'is ' || paid || CAST(code > 500 AS TEXT)", "\"is truefalse\""},
        {"json_object('a', code > 1, 'b', json_array(NOT paid))", "{\"a\":true,\"b\":[false]}"},
        {"(SELECT json_group_array(x) FROM (SELECT 2 > 1 AS x UNION ALL SELECT 1))", "[true,1]"},
        {"(SELECT group_concat((t > 'a')::text) FROM UNNEST(tags) t)", "\"false,true\""},
        {"CAST(ms AS TIMESTAMP)", "\"2024-05-01T08:00:00.250\""},
        {"concat(at::timestamp, '/', CAST(at::timestamp AS TEXT))",
         "\"2024-05-01 08:15:30/2024-05-01 08:15:30\""},
        {"CAST(who AS TEXT)", "\"{\\\"name\\\":\\\"Ada\\\"}\""},
        {"ARRAY[EXTRACT(SECOND FROM ms), substring(zip FROM -2)]", "[0,\"67\"]"},
        {"ARRAY[tags[1], split('a,b', ',')[1], (ARRAY[[7, 8]])[1][2], json_array(7, 8)[1]]",
         "[\"b\",\"a\",8,8]"},
        {"(SELECT (p)[1] FROM (SELECT split('a,b', ',') AS p))", "\"a\""},
        {"tags || ARRAY[code] || ARRAY[]", "[\"a\",\"b\",404]"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        expect_result(cases[i][0], cases[i][1]);
    }
}

Test(sql_kinds, a_mismatch_fails_the_record_also_in_sqlite)
{
    static const char *const cases[][2] = {
        {"na > 100", "the text \"NA\" is not a number"},
        {"CAST(na AS DATE)", "not an ISO 8601 time"},
        {"na + zip", "concat"},
        {"zip + zip", "added to another text"},
        {"zip::text = code", "compared with a text"},
        {"ms * ms", "does not fit 64 bits"},
        {"CAST(code AS DECIMAL(4,2))", "too many digits"},
        {"who->name", "write a.b"},
        {"length(tags)", "cardinality"},
        {"tags || code", "array_append"},
        {"at > 2024-05-02", "milliseconds"},
        {"code IN (SELECT '404')", "cast them to one type"},
        {"(na, 1) > (100, 1)", "cast them to one type"},
        {"(SELECT sum(i.value) FROM json_each('[\"x\"]') i)", "not a number"},
        {"(SELECT max(i.value) FROM json_each('[2,\"a\"]') i)", "cast them to one type"},
    };
    char select[512];
    for (size_t i = 0; i < COUNT(cases) * COUNT(frames); i++) {
        const char *const *row = cases[i / COUNT(frames)];
        expect_bad(sqlite3_snprintf(sizeof select, select, frames[i % COUNT(frames)], row[0]), SALE,
                   row[1]);
    }
}

Test(sql_kinds, a_value_of_the_record_keeps_its_kind_in_sqlite)
{
    expect_result("value->>'paid'", "true");
    expect_result("json_extract(value, '$.paid')", "true");
    expect_result("coalesce(value->>'paid', 0)", "true");
    expect_result("json_object('a', value->>'paid', 'b', paid, 'c', value->>'code') || ''",
                  "\"{\\\"a\\\":true,\\\"b\\\":true,\\\"c\\\":404}\"");
    expect_result("iif(code = 1, json_array(paid, value->>'paid'), 0)", "0");
    expect_result("(value->>'paid')::boolean", "true");
    expect_result("concat(value->>'paid', value->'items'->0->>'n' - 1)", "\"true1\"");
    expect_result("(value->>'paid' IN ('x', 'true') AND value->>'code' <> 'NA')::int", "1");
    expect_result("(SELECT ARRAY[paid, tags, count(*) OVER ()] FROM json_each(items))",
                  "[true,[\"a\",\"b\"],1]");
    expect_row("SELECT ARRAY[p, t] AS r FROM (SELECT paid AS p, tags AS t FROM record LIMIT 1), "
               "(SELECT 1)",
               SALE, "k1", "{\"r\":[true,[\"a\",\"b\"]]}");
    expect_row("SELECT ARRAY[text::json->>'a', text->>'b', list->>1] AS r FROM record",
               "{\"text\":\"{\\\"a\\\":false,\\\"b\\\":0}\",\"list\":[1,true]}", "k1",
               "{\"r\":[false,0,true]}");
}

Test(sql_kinds, a_mismatch_fails_the_record_or_the_job)
{
    expect_bad("SELECT na::int AS r FROM record", SALE,
               "in na::int, the text \"NA\" is not a number; write TRY_CAST to get NULL for it");
    expect_bad("SELECT na + INTERVAL '1' DAY AS r FROM record", SALE, "not an ISO 8601 time");
    expect_bad("SELECT year(ms // 1000) AS r FROM record", SALE, "to_timestamp(x) for seconds");
    expect_bad("SELECT code::decimal(3,1) AS r FROM record", SALE, "too many digits");
    expect_wrong("SELECT DATE '2024-02-30' AS r", "not an ISO 8601 time");
    expect_wrong("SELECT a::point AS r FROM record",
                 "unknown type \"point\", at line 1, column 11");
    expect_wrong("SELECT a::date * 2 AS r FROM record", "in a::date * 2, a::date cannot be");
    expect_wrong("SELECT cardinality(a > 1) AS r FROM record", "a > 1 is not");
    expect_wrong("SELECT a +, b FROM record", "SELECT a +^, b FROM record");
}

Test(sql_kinds, a_star_spreads_fields_and_a_later_field_replaces_an_earlier_one)
{
    const char *value = "{\"\\u0061\": 1.50, \"left\": {\"a\": 2, \"c\": 3}, \"right\": null}";
    expect_row("SELECT *, a * 2 AS b, 0 AS left FROM record", value, "k1",
               "{\"\\u0061\":1.50,\"left\":0,\"right\":null,\"b\":3.0}");
    expect_row("SELECT r.a, left.*, right.* FROM record r", value, "k1", "{\"a\":2,\"c\":3}");
    expect_row("SELECT * FROM (SELECT *, 1 AS a FROM record)", "{\"\\u0061\":0}", "k1",
               "{\"a\":1}");
    expect_row("SELECT *, a AS key FROM record", value, "1.50", value);
    expect_bad("SELECT a.* FROM record", value, "is not a JSON object");
}

Test(sql_kinds, unnest_gives_the_items_of_an_array)
{
    expect_row(
        "SELECT key, code, tag FROM record CROSS JOIN UNNEST(tags) AS t(tag) WHERE tag > 'a'", SALE,
        "k1", "{\"code\":404,\"tag\":\"b\"}");
    expect_row("SELECT id, i.sku, i.n * 2 AS n FROM record, UNNEST(items) i", SALE, "k1",
               "{\"id\":null,\"sku\":\"pen\",\"n\":4}");
    expect_row("SELECT i.* FROM record, UNNEST(items) i", SALE, "k1", "{\"sku\":\"pen\",\"n\":2}");
    expect_row("SELECT * FROM record, UNNEST(l) AS x", "{\"l\":[true]}", "k1",
               "{\"l\":[true],\"x\":true}");
    expect_bad("SELECT x FROM record, UNNEST(na) x", SALE, "is not an array");
}

static char *repeated(const char *before, const char *after, int count)
{
    sqlite3_str *text = sqlite3_str_new(NULL);
    sqlite3_str_appendall(text, "SELECT ");
    for (int i = 0; i <= 2 * count; i++) {
        sqlite3_str_appendall(text, i < count ? before : i == count ? "0" : after);
    }
    sqlite3_str_appendall(text, " AS value FROM record");
    return sqlite3_str_finish(text);
}

Test(sql_kinds, long_expressions_run_and_deep_ones_are_refused)
{
    char *selects[] = {repeated("", " + (value->>'a')", 900), repeated("(", ")", 10000),
                       repeated("", "+1", 10000)};
    expect_row(selects[0], "{\"a\":1}", "k1", "900");
    expect_wrong(selects[1], "nested too deeply");
    expect_wrong(selects[2], "more than 1,000 levels");
    for (size_t i = 0; i < COUNT(selects); i++) {
        sqlite3_free(selects[i]);
    }
}

Test(sql_kinds, a_long_decimal_keeps_its_digits_in_a_key)
{
    static const char *const keys[][2] = {
        {"CAST(a AS NUMERIC)", "1500000000000000"},
        {"a::decimal", "1500000000000000"},
        {"CAST(b AS DECIMAL(38,2))", "9007199254740993"},
        {"CAST(c AS DECIMAL)", "1234567890123456"},
        {"TRY_CAST(c AS DECIMAL)", "1234567890123456"},
        {"d::decimal(38,2) * 10000000", "9999999995000000"},
        {"e::decimal", "2.00000000000000000001"},
        {"f::decimal", "9007199254740993"},
    };
    static const char record[] =
        "{\"a\": 1.5e15, \"b\": \"9007199254740993.00\", \"c\": \"1234567890123456.0\", "
        "\"d\": 999999999.5, \"e\": \"2.00000000000000000001\", \"f\": 9007199254740993}";
    for (size_t i = 0; i < COUNT(keys); i++) {
        char select[128];
        (void)snprintf(select, sizeof select, "SELECT %s AS key, 1 AS n FROM record", keys[i][0]);
        expect_row(select, record, keys[i][1], "{\"n\":1}");
    }
    expect_row("SELECT b::decimal AS key, 1 AS n FROM record", record, "9007199254740993",
               "{\"n\":1}");
    expect_row("SELECT b::decimal(38,2) AS key, b::decimal AS n FROM record", record,
               "9007199254740993", "{\"n\":9007199254740993}");
}
