/* SPDX-License-Identifier: Apache-2.0 */
/* What a column may name, and how it reads numbers and cuts lists. */
#include "test_expect.h"

static void expect_result(leat_driver *driver, const char *value, const char *result)
{
    send_text(driver, "a", value);
    expect_output(driver, "a", result);
}

/* ---- Fields ---- */

Test(fields, are_paths_or_the_names_of_members)
{
    static const char *const cases[][2] = {
        {"sum(order.amount) AS x", "{\"order\":{\"amount\":5}}"},
        {"sum(order.amount) AS x", "{\"order\":{\"amount\":1},\"order.amount\":5}"},
        {"sum($.price) AS x", "{\"price\":5}"},
        {"sum(items[1].n) AS x", "{\"items\":[{\"n\":1},{\"n\":5}]}"},
        {"sum(\"unit-price\") AS x", "{\"unit-price\":5}"},
        {"sum(unit price) AS x", "{\"unit price\":5}"},
        {"sum(km/h) AS x", "{\"km\\/h\":5}"},
        {"sum(größe) AS x", "{\"gr\\u00f6\\u00dfe\":5}"},
        {"sum(price (EUR)) AS x", "{\"price (EUR)\":5}"},
        {"sum(price_(EUR)) AS x", "{\"price_(EUR)\":5}"},
        {"sum(\"a) as *->\") AS x", "{\"a) as *->\":5}"},
        {"sum(size 5\") AS x", "{\"size 5\\\"\":5}"},
        {"sum(distinct) AS x", "{\"distinct\":5}"},
        {"sum(distinct_users) AS x", "{\"distinct_users\":5}"},
        {"sum(2024) AS x", "{\"2024\":5}"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        leat_driver *driver = open_driver(PARAMS("columns", cases[i][0]));
        expect_result(driver, cases[i][1], "{\"x\":5}");
        leat_driver_destroy(driver);
    }
}

Test(fields, are_not_read_by_the_columns_that_count_records)
{
    leat_driver *driver = open_driver(PARAMS(
        "table", "false", "columns", "count(*) AS a,COUNT( 1 ) AS b,sum(1) AS c", "places", "2"));
    expect_result(driver, "no JSON", "{\"a\":1,\"b\":1,\"c\":1}");
    expect_result(driver, NULL, "{\"a\":2,\"b\":2,\"c\":2}");
    expect_result(driver, "{\"1\":7,\"*\":null}", "{\"a\":3,\"b\":3,\"c\":3}");
    leat_driver_end(driver);
    expect_warning(driver, "field:1", NULL);
    leat_driver_destroy(driver);
}

Test(fields, that_a_thousand_records_lack_give_a_warning)
{
    leat_driver *driver =
        open_driver(PARAMS("table", "false", "columns",
                           "sum(amout) AS a,sum(rare) AS b,sum(empty) AS c,count() AS n"));
    for (int i = 0; i < 999; i++) {
        send_text(driver, "a", i == 500 ? "{\"amount\":1}" : "{\"id\":1,\"empty\":null}");
    }
    send_text(driver, "a", NULL); /* A tombstone has no fields to look at. */
    expect_warning(driver, "field:amout", NULL);
    send_text(driver, "a", "{\"rare\":1}");
    expect_warning(driver, "field:amout", "\"amout\"; the most similar name is amount");
    leat_driver_end(driver);
    expect_warning(driver, "field:rare", NULL);
    expect_warning(driver, "field:empty", NULL);
    leat_driver_destroy(driver);
}

Test(fields, at_another_depth_are_named_by_the_warning_at_the_end)
{
    leat_driver *driver = open_driver(PARAMS("columns", "sum(amount) AS a"));
    send_text(driver, "a", "{\"left\":{\"count\":1,\"amount\":2},\"right\":null}");
    leat_driver_end(driver);
    expect_warning(driver, "field:amount", "the most similar name is left.amount");
    leat_driver_destroy(driver);
}

/* ---- Numbers ---- */

Test(numbers, are_read_as_any_language_writes_them)
{
    static const char *const steps[][2] = {
        {"{\"v\":1.0E7}", "{\"s\":10000000}"},
        {"{\"v\":0.30000000000000004}", "{\"s\":10000000.3}"},
        {"{\"v\":59.699999999999996}", "{\"s\":10000060}"},
        {"{\"v\":5e-05}", "{\"s\":10000060.00005}"},
        {"{\"v\":0E-8}", "{\"s\":10000060.00005}"},
        {"{\"v\":\"-1.2500000000e+1\"}", "{\"s\":10000047.50005}"},
        {"{\"v\":0.333333333333333}", "{\"s\":10000047.833383333}"},
    };
    leat_driver *driver = open_driver(PARAMS("columns", "sum(v) AS s"));
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        expect_result(driver, steps[i][0], steps[i][1]);
    }
    expect_result(driver, "{\"v\":1e-12}", "{\"s\":10000047.833383333001}");
    leat_driver_destroy(driver);
}

Test(numbers, that_are_small_keep_their_digits_or_fail)
{
    leat_driver *driver = open_driver(PARAMS("columns", "sum(v) AS s,avg(v) AS a,min(v) AS m"));
    expect_result(driver, "{\"v\":4e-10}", "{\"s\":0.0000000004,\"a\":0.0000000004,\"m\":4e-10}");
    expect_result(driver, "{\"v\":\"-3e-10\"}",
                  "{\"s\":0.0000000001,\"a\":0.00000000005,\"m\":-3e-10}");
    expect_result(driver, "{\"v\":1}", "{\"s\":1.0000000001,\"a\":0.333333333,\"m\":-3e-10}");
    expect_bad_record(driver, "a", "{\"v\":1e-40}", "\"places\": 9");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("columns", "avg(v) AS a,var_pop(v) AS w,stddev_pop(v) AS d"));
    expect_result(driver, "{\"v\":1e-9}", "{\"a\":0.000000001,\"w\":0,\"d\":0}");
    expect_result(driver, "{\"v\":0}", "{\"a\":0.0000000005,\"w\":2.5e-19,\"d\":5e-10}");
    expect_bad_record(driver, "a", "{\"v\":4e-10}", "var_pop cannot keep");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("columns", "sum(v) AS s,var_pop(v) AS w", "places", "9"));
    expect_result(driver, "{\"v\":4e-10}", "{\"s\":0,\"w\":0}");
    leat_driver_destroy(driver);
}

Test(numbers, are_rounded_half_to_even_to_places)
{
    leat_driver *driver = open_driver(PARAMS("columns", "sum(v) AS s,avg(v) AS a", "places", "0"));
    expect_result(driver, "{\"v\":2.5}", "{\"s\":2,\"a\":2}");
    expect_result(driver, "{\"v\":4.51}", "{\"s\":7,\"a\":4}");
    expect_result(driver, "{\"v\":-3.5}", "{\"s\":3,\"a\":1}");
    expect_result(driver, "{\"v\":9e37}",
                  "{\"s\":90000000000000000000000000000000000003,"
                  "\"a\":22500000000000000000000000000000000001}");
    expect_bad_record(driver, "a", "{\"v\":1e38}", "at most 38 digits");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("columns", "min(v) AS m,count() AS n", "places", "18"));
    expect_result(driver, "{\"v\":-1.5e-18}", "{\"m\":-0.000000000000000002,\"n\":1}");
    leat_driver_destroy(driver);
    expect_refused(PARAMS("columns", "sum(v) AS s", "places", "19"), "expected 0 to 18");
    expect_refused(PARAMS("function", "sum", "places", "-1"), "expected 0 to 18");
}

/* ---- Lists ---- */

Test(lists, are_cut_at_the_limit_with_a_warning_and_a_count)
{
    leat_driver *driver = open_driver(PARAMS("columns", "list(v) AS l", "list_limit", "2"));
    expect_result(driver, "{\"v\":1}", "{\"l\":[1]}");
    expect_result(driver, "{\"v\":[2,3]}", "{\"l\":[1,[2,3]]}");
    expect_result(driver, "{}", "{\"l\":[1,[2,3]]}");
    expect_warning(driver, "list_limit", NULL);
    expect_result(driver, "{\"v\":4}", "{\"l\":[1,[2,3]]}");
    expect_result(driver, "{\"v\":5}", "{\"l\":[1,[2,3]]}");
    expect_warning(driver, "list_limit", "column \"l\" was cut at `list_limit` (2 items)");
    cr_assert_eq(leat_driver_counted(driver, "test", "truncated"), 2);
    leat_driver_destroy(driver);
    expect_refused(PARAMS("columns", "list(v) AS l", "list_limit", "0"), "expected 1 or more");
}

Test(lists, of_sessions_that_grow_together_are_cut_too)
{
    leat_driver *driver = open_driver(PARAMS("columns", "list(v) AS l", "list_limit", "3", "window",
                                             "session", "gap", "10ms", "grace", "1s"));
    static const int64_t times[] = {1, 2, 20, 21, 11, 5000};
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        char value[16];
        (void)snprintf(value, sizeof value, "{\"v\":%zu}", i);
        cr_assert_eq(leat_driver_send_text(driver, NULL, "a", value, times[i]), LEAT_OK);
    }
    expect_output(driver, "a", "{\"window_start\":1,\"window_end\":22,\"l\":[0,1,2]}");
    cr_assert_eq(leat_driver_counted(driver, "test", "truncated"), 2);
    leat_driver_destroy(driver);
}

/* Release 4d16479 stored these bytes for the values 1.5 and 2. */
Test(lists, and_sums_of_a_release_go_on_with_any_limit)
{
    static const char key[] = "a\0\0\0\0\0\0\0\0\0\0";
    static const char value[] = "\x1d\xb9O\xc1\x01\0\0\0\0\0\0\0\0\0\0\0\0\xd0\x9d\xc3\0\0\0\0\x05"
                                "1.5,2";
    static const char *const cases[][2] = {{"5000", "{\"s\":7.5,\"l\":[1.5,2,4]}"},
                                           {"1", "{\"s\":7.5,\"l\":[1.5]}"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        leat_driver *driver = open_driver(PARAMS("columns", "sum(v) AS s,list(v) AS l", "places",
                                                 "9", "list_limit", cases[i][0]));
        leat_driver_put(driver, "windows", (leat_bytes){key, sizeof key - 1},
                        (leat_bytes){value, sizeof value - 1});
        cr_assert_eq(leat_driver_restart(driver), LEAT_OK, "%s", leat_driver_error(driver));
        expect_result(driver, "{\"v\":4}", cases[i][1]);
        leat_driver_destroy(driver);
    }
}
