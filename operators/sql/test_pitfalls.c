/* SPDX-License-Identifier: Apache-2.0 */
/* The warnings of valid SQL whose result is probably not what was meant. */
#include "test_select.h"

#define COUNT(list) (sizeof(list) / sizeof *(list))

static leat_driver *open_where(const char *condition)
{
    char select[512];
    (void)snprintf(select, sizeof select, "SELECT * FROM record WHERE %s", condition);
    return open_select(select);
}

static bool has_warned(leat_driver *driver, const char *kind, const char *subject)
{
    char id[256];
    (void)snprintf(id, sizeof id, "%s:%s", kind, subject);
    return leat_driver_warning(driver, "test", id) != NULL;
}

Test(sql_pitfalls, a_division_by_a_field_or_column_warns_before_the_first_record)
{
    /* The condition, and the division that the warning names. */
    static const char *const warned[][2] = {
        {"a / b", "a / b"},
        {"(a - b) / b > 0.1", "(a - b) / b"},
        {"a / b * 1.0", "a / b"},
        {"1.5 + 2 * -a/-b", "2 * -a/-b"},
        {"1.5 - a / b", "a / b"},
        {"round(a / b, 1.0)", "a / b"},
        {"x AND (a) / timestamp", "(a) / timestamp"},
        {"100 / offset", "100 / offset"},
        {"abs(a) / nullif(b, 0)", "abs(a) / nullif(b, 0)"},
        {"value->>'a' / value->>'b' < 2.5", "value->>'a' / value->>'b'"},
        {"CASE WHEN 0.5 THEN a / b END", "a / b"},
        {"a / CASE WHEN 1 THEN b END + 0.5", "a / CASE WHEN 1 THEN b END"},
        {"end / start", "end / start"},
        {"0x1E * a / b", "0x1E * a / b"},
        {"CAST(x AS REAL) + a / b", "a / b"},
        {"(SELECT 9 / count(*) FROM json_each(l))", "9 / count(*)"},
    };
    for (size_t i = 0; i < COUNT(warned); i++) {
        leat_driver *driver = open_where(warned[i][0]);
        cr_expect(has_warned(driver, "division:select", warned[i][1]), "%s", warned[i][0]);
        leat_driver_destroy(driver);
    }
    leat_driver *driver = open_select("SELECT paid / n AS mean FROM record");
    expect_warning(driver, "division:select:paid / n",
                   "write 1.0 * paid / n to keep the fraction, or CAST(paid / n AS INTEGER)");
    send_text(driver, "k", "{\"paid\":41,\"n\":4}");
    expect_output(driver, "k", "{\"mean\":10}");
    leat_driver_destroy(driver);
}

Test(sql_pitfalls, a_division_with_a_chosen_type_is_silent)
{
    /* The condition, and the division that a warning would name. */
    static const char *const silent[][2] = {
        {"1.0 * a / b", "1.0 * a / b"},
        {"1. * -a / b", "-a / b"},
        {"a * 1e0 / b", "a * 1e0 / b"},
        {"(a + .5) / b", "(a + .5) / b"},
        {"a / (b * 1.0)", "a / (b * 1.0)"},
        {"a / 2.0 / b", "a / 2.0 / b"},
        {"CAST(a AS REAL) / b", "CAST(a AS REAL) / b"},
        {"a / cast(b AS REAL)", "a / cast(b AS REAL)"},
        {"CAST(abs(a / b) AS INTEGER)", "a / b"},
        {"CASE WHEN x THEN 1.0 END * a / b", "CASE WHEN x THEN 1.0 END * a / b"},
        {"a / greatest(b, 1.0)", "a / greatest(b, 1.0)"},
        {"floor(a / b)", "a / b"},
        {"a::int / b::int", "a::int / b::int"},
        {"x = 'a / b' /* a / b */", "a / b"},
    };
    for (size_t i = 0; i < COUNT(silent); i++) {
        leat_driver *driver = open_where(silent[i][0]);
        send_text(driver, "k", "{\"a\":7,\"b\":2,\"x\":1}");
        send_text(driver, "k", "{\"a\":1.5,\"b\":1.5,\"x\":1}");
        cr_expect_not(has_warned(driver, "division:select", silent[i][1]), "%s", silent[i][0]);
        leat_driver_destroy(driver);
    }
}

Test(sql_pitfalls, a_dropped_remainder_warns_once_an_operand_has_had_a_fraction)
{
    static const char *const cases[][2] = {
        {"a / 100 > b", "a / 100"},
        {"abs(1 + a) / abs(-100) > b", "abs(1 + a) / abs(-100)"},
        {"value->>'a' / (60 * 1000) > b", "value->>'a' / (60 * 1000)"},
        {"(o->>'w') / 2", "(o->>'w') / 2"},
        {"(a / 100)::int", "a / 100"},
        {"floor(-a / 100)", "-a / 100"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        leat_driver *driver = open_where(cases[i][0]);
        send_text(driver, "k", "{\"a\":41,\"b\":1,\"o\":{\"w\":\"5\"}}");
        send_text(driver, "k", "{\"a\":42,\"b\":1.5}");
        cr_expect_not(has_warned(driver, "division:select", cases[i][1]), "%s", cases[i][0]);
        send_text(driver, "k", "{\"a\":40.5,\"b\":1,\"o\":{\"w\":\"2.5\"}}");
        cr_expect(has_warned(driver, "division:select", cases[i][1]), "%s", cases[i][0]);
        leat_driver_destroy(driver);
    }
}

Test(sql_pitfalls, a_dropped_remainder_warns_at_once_where_the_fraction_is_used)
{
    static const char *const cases[][2] = {
        {"CAST(a / b AS DECIMAL(10,2))", "a / b"},
        {"(a / 4)::double", "a / 4"},
        {"round(a / 4, 1)", "a / 4"},
        {"ceil(a / 4)", "a / 4"},
        {"a / 4 * 1.19", "a / 4"},
        {"CAST(a / b * 100 AS INTEGER)", "a / b"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        leat_driver *driver = open_where(cases[i][0]);
        send_text(driver, "k", "{\"a\":40,\"b\":4}");
        cr_expect_not(has_warned(driver, "division:select", cases[i][1]), "%s", cases[i][0]);
        send_text(driver, "k", "{\"a\":41,\"b\":4}");
        cr_expect(has_warned(driver, "division:select", cases[i][1]), "%s", cases[i][0]);
        leat_driver_destroy(driver);
    }
}

Test(sql_pitfalls, a_key_keeps_the_text_of_a_number_and_warns)
{
    leat_driver *driver =
        open_select("SELECT 'u' || mod(a, 8) AS key, 'u' || mod(a, 8) AS value FROM record");
    send_text(driver, "k", "{\"a\":11}");
    expect_output(driver, "u3.0", "u3");
    expect_warning(driver, "sql:select:'u' || mod(a, 8)", "(x)::int");
    leat_driver_destroy(driver);
}

Test(sql_pitfalls, lost_digits_merges_and_parts_of_times_are_counted)
{
    static const char *const conditions[] = {
        "id * 2 > 0",        "id::real::numeric > 0", "printf('%d', id) = 'x'",
        "tags || 'x' = 'x'", "value || ' {}' = 'x'",  "at < '2024-05-01 9'",
    };
    for (size_t i = 0; i < COUNT(conditions); i++) {
        leat_driver *driver = open_where(conditions[i]);
        send_text(driver, "k",
                  "{\"id\":18446744073709551615,\"tags\":[],\"at\":\"2024-05-01 10:00\"}");
        cr_expect_eq(leat_driver_counted(driver, "test", "sql_mismatches"), 1, "%s", conditions[i]);
        leat_driver_destroy(driver);
    }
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

Test(sql_pitfalls, a_column_of_ksqldb_is_named_by_its_counterpart)
{
    leat_driver *driver = open_select("SELECT ROWTIME AS a, WINDOWEND AS b FROM record");
    send_text(driver, "k", "{}");
    leat_driver_end(driver);
    expect_warning(driver, "field:ROWTIME", "is timestamp");
    expect_warning(driver, "field:WINDOWEND", "window_end");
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
        send_text(driver, "k", records[i][1]);
        cr_expect_eq(leat_driver_counted(driver, "test", "sql_mismatches") > 0,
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

Test(sql_pitfalls, the_order_of_two_numeric_strings_warns_also_after_many_records)
{
    leat_driver *driver = open_where("value->>'x' > '1'");
    for (int i = 0; i < 250; i++) {
        send_text(driver, "k", i != 140 ? "{\"x\":2}" : "{\"x\":\"007\"}");
    }
    expect_warning(driver, "string:value->>'x'", "write CAST(value->>'x' AS REAL)");
    leat_driver_destroy(driver);
}

Test(sql_pitfalls, a_query_that_needs_several_records_warns)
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
        leat_driver *driver = open_select(cases[i][0]);
        expect_warning(driver, "one_record:select", cases[i][1]);
        leat_driver_destroy(driver);
    }
}
