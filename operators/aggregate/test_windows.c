/* SPDX-License-Identifier: Apache-2.0 */
/* Columns and windows by cases that were worked out by hand. */
#include "aggregate/windows/pane_merge.h"
#include "aggregate/windows/windows.h"
#include "record/extensions/timer_roles.h"
#include "test_expect.h"
#include "windows/pane_timers.h"

#include <stdlib.h>

#define COLUMNS "count() AS n, sum(v) AS sum"

static void send_at(leat_driver *driver, const char *key, const char *value, int64_t time)
{
    cr_assert_eq(leat_driver_send_text(driver, NULL, key, value, time), LEAT_OK, "%s",
                 leat_driver_error(driver));
}

static void expect_at(leat_driver *driver, const char *key, const char *value, int64_t time)
{
    leat_record record;
    cr_assert(leat_driver_read(driver, NULL, &record), "nothing came out, expected %s", value);
    expect_bytes(record.key, key);
    expect_bytes(record.value, value);
    cr_assert_eq(record.timestamp_ms, time);
}

static void expect_late(leat_driver *driver, const char *value, int64_t time)
{
    leat_record record;
    cr_assert(leat_driver_read(driver, "late", &record), "nothing is late, expected %s", value);
    expect_bytes(record.value, value);
    cr_assert_eq(record.timestamp_ms, time);
}

static void expect_refused_at(leat_driver *driver, const char *value, int64_t time,
                              const char *part)
{
    cr_assert_eq(leat_driver_send_text(driver, NULL, "a", value, time), LEAT_ERR_RECORD);
    cr_assert_neq(strstr(leat_driver_error(driver), part), NULL, "\"%s\" lacks \"%s\"",
                  leat_driver_error(driver), part);
    expect_nothing(driver);
}

/* ---- Columns ---- */

Test(columns, have_every_function)
{
    leat_driver *driver = open_driver(
        PARAMS("columns", "count() AS n,count(v) AS some,sum(v) AS sum,min(v) AS min,max(v) AS max,"
                          "avg(v) AS avg,first(v) AS first,last(v) AS last,list(v) AS list"));
    send_at(driver, "a", "{}", 5);
    expect_at(driver, "a",
              "{\"n\":1,\"some\":0,\"sum\":null,\"min\":null,\"max\":null,\"avg\":null,"
              "\"first\":null,\"last\":null,\"list\":null}",
              5);
    send_at(driver, "a", "{\"v\": 1250.50}", 20);
    expect_at(driver, "a",
              "{\"n\":2,\"some\":1,\"sum\":1250.5,\"min\":1250.5,\"max\":1250.5,\"avg\":1250.5,"
              "\"first\":1250.50,\"last\":1250.50,\"list\":[1250.50]}",
              20);
    send_at(driver, "a", "{\"v\":null}", 21);
    send_at(driver, "a", "{\"v\": \"\\u002d0.1\"}", 10);
    send_at(driver, "a", "{\"v\":1}", 10);
    send_at(driver, "b", "{\"v\":7}", 10);
    for (int i = 0; i < 2; i++) {
        cr_assert(leat_driver_read(driver, NULL, &(leat_record){0}));
    }
    expect_at(
        driver, "a",
        "{\"n\":5,\"some\":3,\"sum\":1251.4,\"min\":-0.1,\"max\":1250.5,\"avg\":417.133333333,"
        "\"first\":\"\\u002d0.1\",\"last\":1250.50,\"list\":[1250.50,\"\\u002d0.1\",1]}",
        10);
    expect_at(driver, "b",
              "{\"n\":1,\"some\":1,\"sum\":7,\"min\":7,\"max\":7,\"avg\":7,\"first\":7,\"last\":7,"
              "\"list\":[7]}",
              10);
    leat_driver_destroy(driver);
}

Test(columns, first_and_last_of_one_time_are_as_they_came)
{
    leat_driver *driver = open_driver(PARAMS("columns", "first(v) AS f,last(v) AS l"));
    send_at(driver, "a", "{\"v\":{\"x\":[1, 2]}}", 5);
    send_at(driver, "a", "{\"v\":true}", 5);
    expect_at(driver, "a", "{\"f\":{\"x\":[1, 2]},\"l\":{\"x\":[1, 2]}}", 5);
    expect_at(driver, "a", "{\"f\":{\"x\":[1, 2]},\"l\":true}", 5);
    expect_refused_at(driver, "{\"v\":1}", -1, "the timestamp is -1");
    leat_driver_destroy(driver);
}

Test(columns, list_takes_a_thousand_and_fails_further_records)
{
    leat_driver *driver =
        open_driver(PARAMS("columns", "list(v) AS l", "window", "tumbling", "size", "10ms"));
    char value[32], wanted[16 * 1024] = "{\"window_start\":0,\"window_end\":10,\"l\":[";
    size_t size = strlen(wanted);
    for (int i = 0; i < 1100; i++) {
        const char *more = i % 2 == 0 ? "[0,1]" : "\"],\\\",\"";
        (void)snprintf(value, sizeof value, "{\"v\":[%d,%s]}", i, more);
        if (i >= 1000) {
            cr_assert_eq(leat_driver_send_text(driver, NULL, "a", value, 5), LEAT_ERR_RECORD);
            cr_assert_not_null(strstr(leat_driver_error(driver), "list_limit"));
        } else {
            send_at(driver, "a", value, 5);
            int json = (int)strlen(value) - 6; /* what is behind {"v": and before } */
            size += (size_t)snprintf(wanted + size, sizeof wanted - size, "%s%.*s",
                                     i == 0 ? "" : ",", json, value + 5);
        }
    }
    (void)snprintf(wanted + size, sizeof wanted - size, "]}");
    send_at(driver, "b", "{}", 10);
    expect_at(driver, "a", wanted, 9);
    leat_driver_destroy(driver);
}

Test(columns, refuse_what_they_cannot_take)
{
    leat_driver *driver = open_driver(PARAMS("columns", "avg(amount) AS a"));
    static const char *const wrong[][2] = {
        {"{\"amount\":1e29}", "the field \"amount\" is \"1e29\"; avg needs a number"},
        {"{\"amount\":\"x\"}", "is \"x\""},
        {"{\"amount\":\"\"}", "is \"\""},
        {"{\"amount\":\"true\"}", "is \"true\""},
        {"{\"amount\":[1]}", "is \"[1]\""},
        {"{\"amount\":100000000000000000000000000000}", "29 before the point"},
        {"[1]", "not a JSON object"},
    };
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        expect_refused_at(driver, wrong[i][0], 1, wrong[i][1]);
    }
    expect_refused_at(driver, NULL, 1, "the value is null");
    cr_assert_eq(leat_driver_send_text(driver, NULL, NULL, "{}", 1), LEAT_ERR_RECORD);
    send_at(driver, "a", "{\"amount\":99999999999999999999999999999}", 1);
    expect_at(driver, "a", "{\"a\":99999999999999999999999999999}", 1);
    expect_refused_at(driver, "{\"amount\":1}", 1, "the sum of the field \"amount\"");
    cr_assert_eq(leat_driver_count(driver, "windows"), 1);
    leat_driver_destroy(driver);
}

Test(columns, count_alone_takes_any_value_and_any_time)
{
    leat_driver *driver =
        open_driver(PARAMS("table", "false", "columns", " COUNT( ) as  number of them "));
    send_at(driver, "a", NULL, -1);
    send_at(driver, "a", "no JSON", 5);
    expect_at(driver, "a", "{\"number of them\":1}", -1);
    expect_at(driver, "a", "{\"number of them\":2}", 5);
    leat_driver_destroy(driver);
}

Test(columns, count_takes_a_null_value_that_has_no_fields)
{
    leat_driver *driver = open_driver(PARAMS("table", "false", "columns", COLUMNS));
    send_at(driver, "a", NULL, 5);
    expect_at(driver, "a", "{\"n\":1,\"sum\":null}", 5);
    leat_driver_destroy(driver);
}

/* ---- Parameters ---- */

Test(windows, refuse_parameters_that_contradict_each_other)
{
    static const char *const wrong[][10] = {
        /* the text, then parameters */
        {"function \"sum\"", "function", "sum", "columns", "count() AS n"},
        {"function \"sum\"", "function", "sum", "window", "tumbling", "size", "1s"},
        {"has no name", "columns", "count()"},
        {"is not a column", "columns", "sum() AS total"},
        {"is not a column", "columns", "mode(a) AS m"},
        {"is not a column", "columns", "sum(a) AS "},
        {"\"window_start\" is the name", "columns", "count() AS window_start"},
        {"\"window_end\" is the name", "columns", "count() AS window_end"},
        {"two are called \"n\"", "columns", "count() AS n,sum(a) AS n"},
        {"quote", "columns", "count() AS \"n\""},
        {"needs `size`", "window", "tumbling"},
        {"needs `size`", "window", "hopping", "advance", "1s"},
        {"needs `advance`", "window", "hopping", "size", "1s"},
        {"multiple of `advance`", "window", "hopping", "size", "5s", "advance", "2s"},
        {"at most 1000 times", "window", "hopping", "size", "1001ms", "advance", "1ms"},
        {"needs `gap`", "window", "session"},
        {"`size` has no effect", "columns", "count() AS n", "size", "1s"},
        {"`size` has no effect", "size", "1s"},
        {"`gap` has no effect", "window", "tumbling", "size", "1s", "gap", "1s"},
    };
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        expect_refused(&wrong[i][1], wrong[i][0]);
    }
}

/* ---- Windows ---- */

Test(windows, tumbling_ones_close_after_grace)
{
    leat_driver *driver = open_driver(PARAMS("columns", COLUMNS, "window", "tumbling", "size",
                                             "10ms", "offset", "3ms", "grace", "5ms"));
    send_at(driver, "a", "{\"v\":1}", 2); /* [-7, 3) */
    send_at(driver, "a", "{\"v\":2}", 3); /* [3, 13) */
    send_at(driver, "b", "{\"v\":3}", 12);
    expect_at(driver, "a", "{\"window_start\":-7,\"window_end\":3,\"n\":1,\"sum\":1}", 2);
    send_at(driver, "a", "{\"v\":4}", 17);
    send_at(driver, "a", "{\"v\":5}", 12); /* within grace */
    expect_nothing(driver);
    const leat_header header = {"trace", {"1", 1}};
    const leat_record last = {.key = {"a", 1},
                              .value = {"{}", 2},
                              .headers = &header,
                              .header_count = 1,
                              .timestamp_ms = 18};
    cr_assert_eq(leat_driver_send(driver, NULL, &last), LEAT_OK);
    leat_record out;
    cr_assert(leat_driver_read(driver, NULL, &out));
    expect_bytes(out.value, "{\"window_start\":3,\"window_end\":13,\"n\":2,\"sum\":7}");
    cr_assert(out.timestamp_ms == 12 && out.header_count == 0);
    expect_at(driver, "b", "{\"window_start\":3,\"window_end\":13,\"n\":1,\"sum\":3}", 12);
    send_at(driver, "a", "late, whatever it is", 12);
    expect_late(driver, "late, whatever it is", 12);
    cr_assert_eq(leat_driver_counted(driver, "test", "late"), 1);
    expect_nothing(driver);
    cr_assert(leat_driver_count(driver, "panes") == 1 && leat_driver_timer_count(driver) == 1);
    leat_driver_destroy(driver);
}

Test(windows, have_a_column_count_unless_told_otherwise)
{
    leat_driver *driver = open_driver(PARAMS("table", "false", "window", "tumbling", "size", "1h"));
    send_at(driver, "a", NULL, 3600000);
    send_at(driver, "a", NULL, 7199999);
    send_at(driver, "a", NULL, 7200000);
    expect_at(driver, "a", "{\"window_start\":3600000,\"window_end\":7200000,\"count\":2}",
              7199999);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(windows, update_gives_the_result_so_far)
{
    leat_driver *driver = open_driver(
        PARAMS("columns", COLUMNS, "window", "tumbling", "size", "10ms", "emit", "update"));
    send_at(driver, "a", "{\"v\":1}", 12);
    send_at(driver, "a", "{\"v\":2}", 11);
    send_at(driver, "a", "{\"v\":3}", 20);
    expect_at(driver, "a", "{\"window_start\":10,\"window_end\":20,\"n\":1,\"sum\":1}", 12);
    expect_at(driver, "a", "{\"window_start\":10,\"window_end\":20,\"n\":2,\"sum\":3}", 11);
    expect_at(driver, "a", "{\"window_start\":20,\"window_end\":30,\"n\":1,\"sum\":3}", 20);
    expect_nothing(driver);
    cr_assert_eq(leat_driver_count(driver, "panes"), 1);
    leat_driver_destroy(driver);
}

Test(windows, hopping_ones_overlap)
{
    leat_driver *driver = open_driver(PARAMS("columns", "list(v) AS l", "window", "hopping", "size",
                                             "30ms", "advance", "10ms", "grace", "0ms"));
    send_at(driver, "a", "{\"v\":1}", 105);
    send_at(driver, "a", "{\"v\":2}", 112);
    send_at(driver, "a", "{\"v\":3}", 101); /* too late for [80, 110), not for the others */
    send_at(driver, "b", "{}", 200);
    expect_at(driver, "a", "{\"window_start\":80,\"window_end\":110,\"l\":[1]}", 109);
    expect_at(driver, "a", "{\"window_start\":90,\"window_end\":120,\"l\":[1,3,2]}", 119);
    expect_at(driver, "a", "{\"window_start\":100,\"window_end\":130,\"l\":[1,3,2]}", 129);
    expect_at(driver, "a", "{\"window_start\":110,\"window_end\":140,\"l\":[2]}", 139);
    expect_nothing(driver);
    cr_assert(leat_driver_count(driver, "panes") == 1 && leat_driver_timer_count(driver) == 1);
    leat_driver_destroy(driver);
}

Test(windows, a_bad_result_takes_only_itself_down)
{
    leat_driver *driver = open_driver(
        PARAMS("columns", "sum(v) AS s", "window", "hopping", "size", "20ms", "advance", "10ms"));
    send_at(driver, "a", "{\"v\":99999999999999999999999999999}", 105);
    send_at(driver, "a", "{\"v\":1}", 115);
    send_at(driver, "b", "{}", 119);
    cr_assert_eq(leat_driver_send_text(driver, NULL, "b", "{}", 300), LEAT_ERR_RECORD);
    expect_at(driver, "a",
              "{\"window_start\":90,\"window_end\":110,\"s\":99999999999999999999999999999}", 109);
    expect_at(driver, "b", "{\"window_start\":100,\"window_end\":120,\"s\":null}", 119);
    expect_at(driver, "a", "{\"window_start\":110,\"window_end\":130,\"s\":1}", 129);
    expect_at(driver, "b", "{\"window_start\":110,\"window_end\":130,\"s\":null}", 129);
    leat_driver_destroy(driver);
}

Test(windows, sessions_take_what_is_within_the_gap)
{
    leat_driver *driver = open_driver(
        PARAMS("columns", "list(v) AS l", "window", "session", "gap", "10ms", "grace", "0ms"));
    send_at(driver, "a", "{\"v\":1}", 100);
    send_at(driver, "a", "{\"v\":2}", 110);
    send_at(driver, "a", "{\"v\":3}", 90);
    send_at(driver, "a", "{\"v\":4}", 121);
    expect_at(driver, "a", "{\"window_start\":90,\"window_end\":111,\"l\":[1,2,3]}", 110);
    send_at(driver, "a", "{\"v\":5}", 112); /* the first session is over, the second takes it */
    send_at(driver, "b", "{}", 200);
    expect_at(driver, "a", "{\"window_start\":112,\"window_end\":122,\"l\":[4,5]}", 121);
    send_at(driver, "a", "x", 189);
    expect_late(driver, "x", 189);
    send_at(driver, "a", "{}", 190);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(windows, sessions_grow_together)
{
    leat_driver *driver = open_driver(PARAMS("columns", "list(v) AS l,last(v) AS last", "window",
                                             "session", "gap", "10ms", "grace", "20ms"));
    send_at(driver, "a", "{\"v\":1}", 200);
    send_at(driver, "a", "{\"v\":2}", 220);
    cr_assert_eq(leat_driver_count(driver, "windows"), 2);
    send_at(driver, "a", "{\"v\":3}", 210);
    cr_assert_eq(leat_driver_count(driver, "windows"), 1);
    send_at(driver, "b", "{}", 250);
    expect_nothing(driver);
    send_at(driver, "b", "{}", 251);
    expect_at(driver, "a", "{\"window_start\":200,\"window_end\":221,\"l\":[1,2,3],\"last\":2}",
              220);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(windows, sessions_update_with_their_bounds_so_far)
{
    leat_driver *driver = open_driver(PARAMS("table", "false", "window_key", "false", "window",
                                             "session", "gap", "10ms", "emit", "update"));
    send_at(driver, "a", NULL, 100);
    send_at(driver, "a", NULL, 95);
    send_at(driver, "b", NULL, 200);
    expect_at(driver, "a", "{\"window_start\":100,\"window_end\":101,\"count\":1}", 100);
    expect_at(driver, "a", "{\"window_start\":95,\"window_end\":101,\"count\":2}", 95);
    expect_at(driver, "b", "{\"window_start\":200,\"window_end\":201,\"count\":1}", 200);
    expect_nothing(driver);
    cr_assert_eq(leat_driver_count(driver, "windows"), 1);
    leat_driver_destroy(driver);
}

Test(windows, take_any_key_that_a_store_takes)
{
    leat_driver *driver =
        open_driver(PARAMS("table", "false", "window", "tumbling", "size", "10ms"));
    static char zeros[65536];
    leat_record record = {.key = {"", 0}}, out;
    cr_assert_eq(leat_driver_send(driver, NULL, &record), LEAT_OK);
    record.key = (leat_bytes){zeros, 65528}; /* 8 are needed for the time */
    cr_assert_eq(leat_driver_send(driver, NULL, &record), LEAT_OK);
    record.key.size++;
    cr_assert_eq(leat_driver_send(driver, NULL, &record), LEAT_ERR_RECORD);
    cr_assert_neq(strstr(leat_driver_error(driver), "a key of 65537 bytes"), NULL);
    send_at(driver, "b", NULL, 10);
    cr_assert(leat_driver_read(driver, NULL, &out) && out.key.data != NULL && out.key.size == 0);
    cr_assert(leat_driver_read(driver, NULL, &out) && out.key.size == 65528);
    cr_assert_eq(memcmp(out.key.data, zeros, out.key.size), 0);
    leat_driver_destroy(driver);
}

/* Many keys share their first 8 bytes, and differ only in the number of bytes 00 at the end. */
static leat_bytes key_of_number(unsigned char room[16], int number)
{
    memset(room, 0, 16);
    room[7] = (unsigned char)(number / 8 + 1);
    return (leat_bytes){room, 8 + (size_t)number % 8};
}

Test(windows, close_in_the_order_of_the_keys_beyond_what_is_read_ahead)
{
    enum { KEYS = 400 };
    leat_driver *driver = open_driver(
        PARAMS("table", "false", "window", "hopping", "size", "20ms", "advance", "10ms"));
    unsigned char room[16];
    for (int pane = 0; pane < 2; pane++) {
        for (int i = KEYS - 1; i >= 0; i--) {
            const leat_record record = {.key = key_of_number(room, i),
                                        .timestamp_ms = 100 + 10 * pane};
            cr_assert(i % (2 + pane) == 0 || leat_driver_send(driver, NULL, &record) == LEAT_OK);
        }
    }
    cr_assert_eq(leat_driver_timer_count(driver), 1);
    send_at(driver, "z", NULL, 200);
    for (int end = 110; end <= 130; end += 10) {
        for (int i = 0; i < KEYS; i++) {
            int count = (end < 130 && i % 2 != 0) + (end > 110 && i % 3 != 0);
            char value[64];
            (void)snprintf(value, sizeof value,
                           "{\"window_start\":%d,\"window_end\":%d,\"count\":%d}", end - 20, end,
                           count);
            leat_record out;
            if (count > 0) {
                leat_bytes key = key_of_number(room, i);
                cr_assert(leat_driver_read(driver, NULL, &out));
                cr_assert(out.key.size == key.size && memcmp(out.key.data, room, key.size) == 0);
                expect_bytes(out.value, value);
            }
        }
    }
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

/* ---- Stores ---- */

#define PANE_KEY                                                                                   \
    ((leat_bytes){"\0\0\0\0\0\0\0\x0a"                                                             \
                  "a",                                                                             \
                  9})
#define STORED_KEY ((leat_bytes){"a\0\0\0\0\0\0\0\0\0\x0a", 11}) /* of release 0.2.0 */

/* What a driver with these parameters stores for the key a and the time 10 to 19. */
static leat_driver *open_stored(const char *const *params, leat_bytes *value)
{
    leat_driver *driver = open_driver(params);
    send_at(driver, "a", "{\"v\":1.5}", 12);
    cr_assert_eq(leat_driver_get(driver, "panes", PANE_KEY, value), LEAT_OK);
    return driver;
}

Test(windows, have_the_layout_of_the_manual)
{
    leat_bytes value;
    leat_driver *driver = open_stored(PARAMS("columns",
                                             "count() AS a,min(v) AS b,avg(v) AS c,last(v) AS d,"
                                             "list(v) AS e,sum(w) AS f",
                                             "window", "tumbling", "size", "10ms"),
                                      &value);
#define BILLIONTHS "\0\0\0\0\0\0\0\0\0\0\0\0\x59\x68\x2f\0"
    static const char wanted[] = "\0\0\0\0\0\0\0\1"
                                 "\1" BILLIONTHS "\1" BILLIONTHS "\0\0\0\0\0\0\0\1"
                                 "\0\0\0\0\0\0\0\x0c\0\0\0\0031.5"
                                 "\0\0\0\0031.5"
                                 "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0";
    cr_assert_eq(value.size, 4 + sizeof wanted - 1);
    cr_assert_eq(memcmp((const char *)value.data + 4, wanted, sizeof wanted - 1), 0);
    leat_driver_destroy(driver);
}

Test(windows, refuse_a_store_of_other_parameters)
{
    static const char text[] = "its parameters changed; give the node a new name or restore them";
    static const char *const others[][9] = {
        {"columns", "sum(w) AS s", "window", "tumbling", "size", "10ms"},
        {"columns", "sum(v) AS t", "window", "tumbling", "size", "10ms"},
        {"columns", "min(v) AS s", "window", "tumbling", "size", "10ms"},
        {"columns", "sum(v) AS s", "window", "tumbling", "size", "5ms"},
        {"columns", "sum(v) AS s", "window", "hopping", "size", "10ms", "advance", "10ms"},
        {"columns", "sum(v) AS s", "window", "session", "gap", "10ms"},
        {"columns", "sum(v) AS s"},
        {"columns", "sum(v) AS s", "window", "tumbling", "size", "10ms", "places", "8"},
    };
    const char *const *params =
        PARAMS("columns", "sum(v) AS s", "window", "tumbling", "size", "10ms");
    leat_bytes value;
    leat_driver *first = open_stored(params, &value);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        leat_driver *driver = open_driver(others[i]);
        leat_driver_put(driver, "windows", STORED_KEY, value);
        cr_assert_neq(leat_driver_restart(driver), LEAT_OK);
        cr_assert_neq(strstr(leat_driver_error(driver), text), NULL, "%s",
                      leat_driver_error(driver));
        leat_driver_destroy(driver);
    }
    leat_driver *driver =
        open_driver(PARAMS("columns", "max(v) AS s", "window", "tumbling", "size", "10ms"));
    leat_driver_put(driver, "panes", PANE_KEY, value);
    cr_assert_eq(leat_driver_send_text(driver, NULL, "a", "{}", 10), LEAT_ERR_FATAL);
    cr_assert_neq(strstr(leat_driver_error(driver), text), NULL);
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("columns", "sum( v ) as s", "window", "tumbling", "size", "10ms",
                                "grace", "1ms", "emit", "update"));
    leat_driver_put(driver, "windows", STORED_KEY, value);
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "a", "{\"v\":1}", 10);
    expect_at(driver, "a", "{\"window_start\":10,\"window_end\":20,\"s\":2.5}", 10);
    leat_driver_destroy(driver);
    leat_driver_destroy(first);
}

Test(windows, warn_of_state_that_a_count_as_text_has_left_without_a_signature)
{
    leat_driver *driver = open_driver(PARAMS("columns", "count(*) AS n"));
    expect_warning(driver, "other_form", NULL);
    leat_driver_put(driver, "state", (leat_bytes){"a", 1}, (leat_bytes){"2", 1});
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    expect_warning(driver, "other_form", "started empty");
    leat_driver_destroy(driver);
}

/* ---- With another grace after a restart, and with results that are bad ---- */

static int64_t new_grace;
static bool bad;

static leat_status open_changed(leat_context *ctx, void **self)
{
    static struct windows windows;
    static struct steps steps;
    leat_status status = windows_open(ctx, &windows);
    windows.steps = &steps;
    const struct leat_timer_roles roles = {.step_id = PANE_TIMER_STEP, .skip_id = PANE_TIMER_SKIP};
    leat_declare_timer_roles(ctx, roles);
    windows.grace += new_grace;
    *self = &windows;
    return status;
}

static leat_status process_changed(void *self, leat_context *ctx, const leat_record *record)
{
    if (record->header_count > 0) { /* It stands for a timer of release 0.2.0: see put_old. */
        const int64_t *given = record->headers[0].value.data;
        return leat_timer_set(ctx, LEAT_STREAM_TIME, (uint32_t)given[0], given[1] + given[2],
                              pane_key(ctx, given[1], record->key));
    }
    struct arrivals arrivals;
    (void)arrivals_open(&arrivals, ctx, record, false, 0, NULL);
    return windows_process(self, ctx, &arrivals);
}

static leat_status time_changed(void *self, leat_context *ctx, const leat_timer *timer)
{
    leat_status status = windows_timer(self, ctx, timer);
    bool reports = timer->id != PANE_TIMER_WINDOW && timer->id != PANE_TIMER_SKIP;
    return bad && reports ? leat_fail(ctx, LEAT_ERR_RECORD, "bad") : status;
}

static void close_changed(void *self)
{
    windows_close(self);
}

static leat_driver *open_changing(const char *const *params)
{
    leat_operator descriptor = *leat_operator_entry();
    descriptor.init = open_changed;
    descriptor.process = process_changed;
    descriptor.timer = time_changed;
    descriptor.close = close_changed;
    return leat_driver_create(&descriptor, params);
}

Test(windows, are_reported_once_when_grace_grows)
{
    leat_driver *driver = open_changing(PARAMS("window", "tumbling", "size", "10ms"));
    send_at(driver, "a", NULL, 5);
    new_grace = 10;
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "a", NULL, 15);
    expect_nothing(driver);
    send_at(driver, "a", NULL, 6);
    send_at(driver, "b", NULL, 20);
    expect_at(driver, "a", "{\"window_start\":0,\"window_end\":10,\"count\":2}", 9);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(windows, are_reported_when_grace_shrinks)
{
    new_grace = 25;
    leat_driver *driver =
        open_changing(PARAMS("window", "hopping", "size", "20ms", "advance", "10ms"));
    send_at(driver, "a", NULL, 15);
    new_grace = 0;
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "b", NULL, 100);
    expect_at(driver, "a", "{\"window_start\":0,\"window_end\":20,\"count\":1}", 19);
    expect_at(driver, "a", "{\"window_start\":10,\"window_end\":30,\"count\":1}", 29);
    expect_nothing(driver);
    expect_warning(driver, "grace", NULL);
    leat_driver_destroy(driver);
}

static void expect_count(leat_driver *driver, const char *key, int start, int end, int count)
{
    char value[80];
    (void)snprintf(value, sizeof value, "{\"window_start\":%d,\"window_end\":%d,\"count\":%d}",
                   start, end, count);
    expect_at(driver, key, value, end - 1);
}

Test(windows, keep_their_order_when_grace_shrinks_by_several_steps)
{
    new_grace = 25;
    leat_driver *driver = open_changing(PARAMS("window", "tumbling", "size", "10ms"));
    send_at(driver, "a", NULL, 5);
    new_grace = 0;
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "a", NULL, 15);
    send_at(driver, "b", NULL, 100);
    expect_count(driver, "a", 0, 10, 1);
    expect_count(driver, "a", 10, 20, 1);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(windows, stay_closed_when_grace_grows)
{
    leat_driver *driver =
        open_changing(PARAMS("window", "hopping", "size", "20ms", "advance", "10ms"));
    send_at(driver, "a", NULL, 15);
    send_at(driver, "a", NULL, 20);
    expect_count(driver, "a", 0, 20, 1);
    new_grace = 100;
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "b", "both windows are closed", 5);
    expect_late(driver, "both windows are closed", 5);
    send_at(driver, "c", NULL, 15);
    send_at(driver, "z", NULL, 130);
    expect_count(driver, "a", 10, 30, 2);
    expect_count(driver, "c", 10, 30, 1);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(windows, a_session_whose_result_was_bad_comes_with_its_next_record)
{
    leat_driver *driver = open_changing(PARAMS("window", "session", "gap", "10ms", "grace", "0ms"));
    send_at(driver, "a", NULL, 100);
    bad = true;
    cr_assert_eq(leat_driver_send_text(driver, NULL, "b", NULL, 111), LEAT_ERR_RECORD);
    bad = false;
    send_at(driver, "a", NULL, 105);
    send_at(driver, "b", NULL, 120);
    expect_at(driver, "a", "{\"window_start\":100,\"window_end\":106,\"count\":2}", 105);
    leat_driver_destroy(driver);
}

Test(windows, a_pane_whose_result_was_bad_goes_all_the_same)
{
    leat_driver *driver = open_changing(PARAMS("window", "tumbling", "size", "10ms"));
    send_at(driver, "a", NULL, 5);
    send_at(driver, "b", NULL, 5);
    bad = true;
    cr_assert_eq(leat_driver_send_text(driver, NULL, "a", NULL, 15), LEAT_ERR_RECORD);
    bad = false;
    cr_assert_eq(leat_driver_count(driver, "panes"), 1);
    send_at(driver, "a", NULL, 25);
    expect_count(driver, "a", 10, 20, 1);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

/* ---- The panes and timers of release 0.2.0 ---- */

#define OLD_HOPPING PARAMS("table", "false", "window", "hopping", "size", "20ms", "advance", "10ms")
enum { OLD_REPORT, OLD_NEXT };

/* Gives a key of one letter a pane with one record. */
static void put_old(leat_driver *driver, char key, unsigned char start)
{
    leat_driver *source = open_driver(OLD_HOPPING);
    leat_bytes value;
    send_at(source, "a", NULL, 12);
    cr_assert_eq(leat_driver_get(source, "panes", PANE_KEY, &value), LEAT_OK);
    const unsigned char stored[11] = {(unsigned char)key, [10] = start};
    leat_driver_put(driver, "windows", (leat_bytes){stored, sizeof stored}, value);
    leat_driver_destroy(source);
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
}

static void set_old_timer(leat_driver *driver, const char *key, int id, int end, int grace)
{
    const int64_t given[] = {id, end, grace};
    const leat_header header = {"timer", {given, sizeof given}};
    const leat_record record = {
        .key = {key, 1}, .headers = &header, .header_count = 1, .timestamp_ms = 1};
    cr_assert_eq(leat_driver_send(driver, NULL, &record), LEAT_OK);
}

Test(old_panes, go_on_in_the_middle_of_a_window)
{
    leat_driver *driver = open_changing(OLD_HOPPING);
    put_old(driver, 'a', 110); /* Its window [100, 120) is reported. */
    set_old_timer(driver, "a", OLD_NEXT, 130, 0);
    put_old(driver, 'b', 100);
    put_old(driver, 'b', 110);
    set_old_timer(driver, "b", OLD_REPORT, 120, 0);
    set_old_timer(driver, "b", OLD_NEXT, 130, 0);
    put_old(driver, 'c', 100);
    set_old_timer(driver, "c", OLD_NEXT, 120, 0);
    put_old(driver, 'd', 50); /* Its last result was bad, so it has no timer. */
    send_at(driver, "a", NULL, 120);
    expect_count(driver, "b", 100, 120, 2);
    expect_count(driver, "c", 100, 120, 1);
    cr_assert_eq(leat_driver_count(driver, "windows"), 1);
    send_at(driver, "z", NULL, 200);
    expect_count(driver, "a", 110, 130, 2);
    expect_count(driver, "b", 110, 130, 1);
    expect_count(driver, "a", 120, 140, 1);
    expect_nothing(driver);
    cr_assert_eq(leat_driver_count(driver, "panes"), 1);
    expect_warning(driver, "grace", NULL);
    leat_driver_destroy(driver);
}

Test(old_panes, take_records_and_close_with_a_lower_grace)
{
    for (int grace = 10; grace <= 25; grace += 15) {
        leat_driver *driver = open_changing(OLD_HOPPING);
        put_old(driver, 'a', 100);
        set_old_timer(driver, "a", OLD_NEXT, 110, grace);
        put_old(driver, 'b', 100);
        set_old_timer(driver, "b", OLD_NEXT, 110, grace);
        send_at(driver, "b", NULL, grace == 10 ? 105 : 115);
        send_at(driver, "z", NULL, 200);
        if (grace == 10) {
            expect_count(driver, "a", 90, 110, 1);
            expect_count(driver, "b", 90, 110, 2);
        }
        expect_count(driver, "a", 100, 120, 1);
        expect_count(driver, "b", 100, 120, 2);
        expect_warning(driver, "grace", grace == 10 ? NULL : "`grace` was lowered");
        leat_driver_destroy(driver);
    }
}

/* ---- Local days ---- */

/* The first and the last moment of a day, then the next day's first. */
static void expect_day(const char *zone, int64_t start, int64_t end)
{
    char value[128];
    leat_driver *driver =
        open_driver(PARAMS("window", "tumbling", "size", "1d", "time_zone", zone));
    send_at(driver, "a", "{}", start);
    send_at(driver, "a", "{}", end - 1);
    expect_nothing(driver);
    send_at(driver, "a", "{}", end);
    (void)snprintf(value, sizeof value, "{\"window_start\":%lld,\"window_end\":%lld,\"count\":2}",
                   (long long)start, (long long)end);
    expect_at(driver, "a", value, end - 1);
    send_at(driver, "a", "{}", end - 1);
    expect_late(driver, "{}", end - 1);
}

Test(local_days, may_have_23_hours)
{
    expect_day("Europe/Berlin", 1711839600000, 1711922400000);
}

Test(local_days, may_have_25_hours)
{
    expect_day("Europe/Berlin", 1729980000000, 1730070000000);
}

Test(local_days, may_have_no_midnight)
{
    expect_day("America/Sao_Paulo", 1541300400000, 1541383200000);
}

Test(local_days, may_precede_a_skipped_day)
{
    expect_day("Pacific/Apia", 1325152800000, 1325239200000);
}
