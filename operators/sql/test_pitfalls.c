/* SPDX-License-Identifier: Apache-2.0 */
/* Valid SQL whose result cannot be what was meant is refused, or fails the record. */
#include "test_select.h"

#define COUNT(list) (sizeof(list) / sizeof *(list))

static leat_driver *open_where(const char *condition)
{
    char select[512];
    (void)snprintf(select, sizeof select, "SELECT * FROM record WHERE %s", condition);
    return open_select(select);
}

Test(sql_pitfalls, the_spellings_of_other_engines_are_refused)
{
    static const char *const cases[][2] = {
        {"qty::text > 8", "in qty::text > 8, a text is compared with a number"},
        {"8 IN (1, CAST(qty AS VARCHAR))", "a text is compared with a number"},
        {"nullif(qty::text, length(a))", "a text is compared with a number"},
        {"a COLLATE NOCASE > 100", "a text is compared with a number"},
        {"a::text + b::text", "write concat(a, b)"},
        {"split(a, ',')[0]", "counts from 1"},
        {"length(split(a, ','))", "write cardinality(x)"},
        {"json_array([qty])", "write ARRAY[x]"},
        {"ROWTIME", "write timestamp, or value.ROWTIME"},
        {"WINDOWEND", "write window_end"},
        {"dayofweek(a)", "EXTRACT(DOW FROM time)"},
        {"CAST(a AS POINT)", "unknown type"},
        {"a MATCH 'b'", "no such function"},
        {"json_object('a')", "wrong number of arguments"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        char select[128];
        (void)snprintf(select, sizeof select, "SELECT %s AS r FROM record", cases[i][0]);
        expect_wrong(select, cases[i][1]);
    }
    expect_row("SELECT value.ROWTIME, rowtime FROM record", "{\"ROWTIME\":1,\"rowtime\":2}", "k1",
               "{\"ROWTIME\":1,\"rowtime\":2}");
}

Test(sql_pitfalls, an_id_that_would_lose_digits_fails_and_a_large_double_does_not)
{
    static const char record[] =
        "{\"id\":18446744073709551615,\"text\":\"18446744073709551615\",\"large\":2e19}";
    static const char *const conditions[] = {"id * 2",           "id + 0.5",        "id % 10",
                                             "text - 1",         "abs(id)",         "-id",
                                             "value->>'id' + 1", "printf('%d', id)"};
    for (size_t i = 0; i < COUNT(conditions); i++) {
        leat_driver *driver = open_where(conditions[i]);
        expect_bad_record(driver, "k", record, "does not fit 64 bits");
        leat_driver_destroy(driver);
    }
    expect_row("SELECT ARRAY[large + 1, id::double * 2 > 0, id / 1e19 > 1, id::decimal + 1, "
               "id::decimal % 10] AS value FROM record",
               record, "k1", "[2.0e+19,true,true,18446744073709551616,5.0]");
}

Test(sql_pitfalls, a_name_with_a_dot_is_missed_only_if_neither_reading_is_found)
{
    leat_driver *driver = open_select(
        "SELECT ARRAY[value->>'a.b', value->>'c.d', value->>'e.f', value->>'g\"'] AS value FROM "
        "record");
    send_text(driver, "k", "{\"a.b\":1,\"c\":{\"d\":2},\"g\\\"\":3}");
    expect_output(driver, "k", "[1,2,null,3]");
    leat_driver_end(driver);
    expect_warning(driver, "field:a.b", NULL);
    expect_warning(driver, "field:c.d", NULL);
    expect_warning(driver, "field:e.f", "no record had");
    leat_driver_destroy(driver);
}

/* `expected` has N, D and W if the string of a number, of a date or of a word is a mismatch. */
static void expect_strings(const char *condition, const char *expected)
{
    static const char *const records[][2] = {{"N", "{\"x\":\"5.10\",\"y\":\"a\"}"},
                                             {"D", "{\"x\":\"2024-05-01T08:00:00Z\",\"y\":\"a\"}"},
                                             {"W", "{\"x\":\"5 or 6\",\"y\":\"a\"}"}};
    for (size_t i = 0; i < COUNT(records); i++) {
        leat_driver *driver = open_where(condition);
        cr_expect_eq(leat_driver_send_text(driver, NULL, "k", records[i][1], 1000) != LEAT_OK,
                     strstr(expected, records[i][0]) != NULL, "%s with %s", condition,
                     records[i][1]);
        leat_driver_destroy(driver);
    }
}

Test(sql_pitfalls, a_string_that_does_not_convert_is_a_mismatch)
{
    static const char *const cases[][2] = {
        {"x > 100", "DW"},
        {"-1.5 <= (x)", "DW"},
        {"x = 500", "DW"},
        {"x IS NOT -1", "DW"},
        {"500 <> x", "DW"},
        {"x NOT IN (1, -2)", "DW"},
        {"x NOT BETWEEN 1 AND 2", "DW"},
        {"CASE x WHEN 1 THEN 1 END", "DW"},
        {"x < timestamp", "W"},
        {"x > 1714521600", "DW"},
        {"x < y", "D"},
        {"x >= '2024-01-01'", "NW"},
        {"x - y > 0", "NDW"},
        {"5 < 1 * x", "DW"},
        {"x = '500'", ""},
        {"x = y", ""},
        {"y BETWEEN 'a' AND 'b' AND x", "DW"},
        {"CAST(x AS REAL) > 100", "DW"},
        {"length(x) > 3", ""},
        {"x || 'a' > 'b'", ""},
        {"x >= '2024-05' AND x <> 'NA' AND x <> '0000-00-00'", ""},
        {"x >= '05/01/2024'", "D"},
        {"x = '01.05.2024'", "D"},
        {"value->>'x' > 1", "DW"},
        {"json_extract(value, '$.x') + 1", "DW"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        expect_strings(cases[i][0], cases[i][1]);
    }
}

Test(sql_pitfalls, a_query_that_needs_several_records_is_refused)
{
    static const char *const cases[][2] = {
        {"SELECT sum(v) AS x FROM record", "an aggregate function"},
        {"SELECT MAX(abs(max(v, 1))) AS x FROM record r WHERE v > 0", "an aggregate function"},
        {"SELECT * FROM record WHERE v > (SELECT avg(v) FROM record AS r)", "aggregate function"},
        {"SELECT v - lag(v) OVER (ORDER BY timestamp) AS x FROM record;", "a window function"},
        {"SELECT value FROM (SELECT *, rank() OVER w AS n FROM record WINDOW w AS ()) WHERE n = 1",
         "a window function"},
        {"SELECT value FROM record GROUP BY key", "GROUP BY, but SQL sees one record"},
        {"SELECT DISTINCT v FROM record", "SELECT DISTINCT"},
        {"SELECT max(v, 1) AS x, count, 'sum(v)' AS over FROM record", NULL},
        {"SELECT v FROM record WHERE v IS NOT DISTINCT FROM 1", NULL},
        {"SELECT (SELECT sum(i.value) FROM json_each(l) i) AS x FROM record", NULL},
        {"SELECT count(*) AS x FROM record, json_each(l)", NULL},
        {"SELECT DISTINCT i.value FROM record r JOIN json_each(r.value) i", NULL},
        {"SELECT count(*) AS x FROM record JOIN json_each(l)", NULL},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        if (cases[i][1] != NULL) {
            expect_wrong(cases[i][0], cases[i][1]);
        } else {
            leat_driver_destroy(open_select(cases[i][0]));
        }
    }
}
