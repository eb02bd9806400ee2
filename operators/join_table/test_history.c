/* SPDX-License-Identifier: Apache-2.0 */
/* join_table with `history`. */
#include "test_joined.h"

#include <sqlite3.h>
#include <stdlib.h>
#include <unistd.h>

static void expect_join(leat_driver *driver, int64_t time, const char *row)
{
    char result[64];
    (void)snprintf(result, sizeof result, "{\"left\":0,\"right\":%s}", row);
    send_at(driver, "left", time, "a", "0");
    expect_at(driver, time, "a", result);
}

Test(join_history, joins_the_version_of_the_records_time)
{
    leat_driver *driver = open_driver(PARAMS("type", "left", "history", "100ms"));
    send_at(driver, "right", 30, "a", NULL);
    send_at(driver, "right", 20, "a", "2");
    send_at(driver, "right", 10, "a", "0");
    send_at(driver, "right", 10, "a", "1");
    send_at(driver, "right", 9000, "a", "3"); /* The table's time makes no left record late. */
    expect_join(driver, 9, "null");
    expect_join(driver, 30, "null");
    expect_join(driver, 10, "1");
    expect_join(driver, 29, "2");
    expect_join(driver, 120, "null");
    expect_count(driver, "versions", 4);
    expect_join(driver, 20, "2");
    send_at(driver, "left", 19, "a", "0");
    expect_nothing(driver);
    expect_from(driver, "late", 19, "a", "0", NULL);
    cr_assert_eq(leat_driver_counted(driver, "test", "late"), 1);
    expect_join(driver, 121, "null");
    expect_count(driver, "versions", 3);
    expect_join(driver, 99000, "3");
    expect_count(driver, "versions", 1);
    cr_assert_eq(leat_driver_timer_count(driver), 0);
    expect_bad(driver, "right", -1, "a", "1", "no timestamp");
    expect_bad(driver, "left", -1, "a", "1", "no timestamp");
    expect_proved(driver, 1);
    leat_driver_destroy(driver);
}

Test(join_history, keeps_a_version_for_a_record_that_waits)
{
    leat_driver *driver = open_driver(PARAMS("history", "1ms", "wait", "50ms"));
    send_at(driver, "left", 10, "a", "0");
    send_at(driver, "right", 10, "a", "1");
    send_at(driver, "right", 11, "a", "2");
    send_at(driver, "right", 100, "b", "3");
    send_at(driver, "left", 100, "b", "0");
    expect_at(driver, 10, "a", "{\"left\":0,\"right\":1}");
    leat_driver_destroy(driver);
}

Test(join_history, takes_older_rows_from_time_0_and_cannot_be_removed)
{
    leat_driver *driver = open_driver(PARAMS("history", "1s"));
    leat_driver_put(driver, "table", (leat_bytes){"a", 1}, (leat_bytes){"1", 1});
    expect_join(driver, 5, "1");
    send_at(driver, "right", 10, "a", "2");
    expect_count(driver, "table", 0);
    expect_join(driver, 9, "1");
    expect_join(driver, 10, "2");
    leat_driver_destroy(driver);
    driver = open_driver(NULL);
    leat_driver_put(driver, "versions", (leat_bytes){"a\0\0\0\0\0\0\0\0\0\1", 11},
                    (leat_bytes){"1", 1});
    cr_assert_eq(leat_driver_restart(driver), LEAT_ERR_FATAL);
    cr_assert_not_null(strstr(leat_driver_error(driver), "\"history\", which cannot be removed"));
    leat_driver_destroy(driver);
}

Test(join_history, warns_if_all_rows_are_later_than_the_records)
{
    leat_driver *driver = open_driver(PARAMS("history", "1s"));
    send_at(driver, "right", 9000, "a", "1");
    send_at(driver, "left", 10, "a", "0");
    leat_driver_end(driver);
    expect_warning(driver, "no_version", "the rows, such as 'a', are all later");
    expect_warning(driver, "no_match", NULL);
    leat_driver_destroy(driver);
}

Test(join_history, finds_no_version_of_a_key_that_is_too_long_for_one)
{
    static char key[64 * 1024];
    memset(key, 'k', sizeof key - 1);
    leat_driver *driver = open_driver(PARAMS("history", "1s"));
    expect_bad(driver, "right", 1, key, "1", "a store takes 1 to 65536");
    send_at(driver, "left", 1, key, "0");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

enum { HISTORY = 20, RECORDS = 300 };

/* Left records are out of order by up to twice HISTORY. A row is ahead by any time, or behind by up
 * to HISTORY. */
static void send_random(leat_driver *driver, sqlite3 *batch, uint64_t *seed)
{
    for (int n = 0; n < RECORDS; n++) {
        bool left = random_number(seed, 2) == 0, removes = !left && random_number(seed, 4) == 0;
        int time =
            100 + n +
            (left ? -random_number(seed, 2 * HISTORY) : random_number(seed, 4 * HISTORY) - HISTORY);
        char key[] = {(char)('a' + random_number(seed, 4)), 0}, value[16];
        (void)snprintf(value, sizeof value, "%d", n);
        send_at(driver, left ? "left" : "right", time, key, removes ? NULL : value);
        char *insert = sqlite3_mprintf("INSERT INTO %s VALUES (%d, %d, %Q, %Q)", left ? "l" : "r",
                                       n, time, key, removes ? NULL : value);
        cr_assert_eq(sqlite3_exec(batch, insert, NULL, NULL, NULL), SQLITE_OK);
        sqlite3_free(insert);
    }
}

static void compare_with_batch(uint64_t seed)
{
    sqlite3 *batch = NULL;
    sqlite3_stmt *rows = NULL;
    cr_assert_eq(sqlite3_open(":memory:", &batch), SQLITE_OK);
    cr_assert_eq(sqlite3_exec(batch, "CREATE TABLE l(n, t, k, v); CREATE TABLE r(n, t, k, v)", NULL,
                              NULL, NULL),
                 SQLITE_OK);
    leat_driver *driver = open_driver(PARAMS("type", "left", "history", "20ms"));
    send_random(driver, batch, &seed);
    cr_assert_eq(
        sqlite3_prepare_v2(
            batch,
            "SELECT t, k, v, max(t) OVER (ORDER BY n) - t > 20, json_object('left', json(v), "
            "'right', json((SELECT r.v FROM r WHERE r.k = l.k AND r.t <= l.t AND r.n < l.n "
            "ORDER BY r.t DESC, r.n DESC LIMIT 1))) FROM l ORDER BY n",
            -1, &rows, NULL),
        SQLITE_OK);
    int counts[2] = {0};
    while (sqlite3_step(rows) == SQLITE_ROW) {
        bool late = sqlite3_column_int(rows, 3) != 0;
        expect_from(driver, late ? "late" : "out", sqlite3_column_int(rows, 0),
                    (const char *)sqlite3_column_text(rows, 1),
                    (const char *)sqlite3_column_text(rows, late ? 2 : 4), NULL);
        counts[late]++;
    }
    expect_nothing(driver);
    cr_assert(counts[0] > 50 && counts[1] > 10);
    send_at(driver, "left", 9000, "a", "0");
    cr_assert_leq(leat_driver_count(driver, "versions"), 4);
    expect_proved(driver, seed);
    leat_driver_destroy(driver);
    (void)sqlite3_finalize(rows);
    (void)sqlite3_close(batch);
}

Test(join_history, equals_a_batch_computation)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        compare_with_batch(seed);
    }
}

static leat_driver *load_regrouped(void)
{
    static const char topology[] =
        "{\"application\":\"prices\",\"sources\":{\"l\":{\"topic\":\"l\"},\"r\":{\"topic\":\"r\"}},"
        "\"operators\":{\"test\":{\"use\":\"join_table\",\"from\":{\"left\":\"l\",\"right\":\"r\"},"
        "\"by\":{\"left\":\"item\",\"right\":\"key.id\"},\"where\":{\"right\":\"price > 0\"},"
        "\"select\":\"right.price\",\"params\":{\"type\":\"left\",\"history\":\"50ms\"}}},"
        "\"sinks\":{\"out\":{\"topic\":\"out\",\"from\":\"test\"}}}";
    const char *directory = getenv("TMPDIR");
    char path[1024];
    (void)snprintf(path, sizeof path, "%s/leat-history.XXXXXX", directory ? directory : "/tmp");
    int file = mkstemp(path);
    cr_assert_geq(file, 0);
    cr_assert_eq(write(file, topology, strlen(topology)), (ssize_t)strlen(topology));
    cr_assert_eq(close(file), 0);
    leat_driver *driver = leat_driver_load(path);
    cr_assert_eq(unlink(path), 0);
    cr_assert_str_empty(leat_driver_error(driver));
    return driver;
}

/* At time 10 n the item n % 3 gets the price n, or with 0 loses its row. Each order is for the item
 * that has just changed, but from before that change. */
Test(join_history, survives_failures_when_both_sides_are_regrouped)
{
    leat_driver *driver = load_regrouped();
    for (int n = 1; n <= 40; n++) {
        char key[32], value[32], wanted[32] = "{\"price\":null}";
        (void)snprintf(key, sizeof key, "{\"id\":%d}", n % 3);
        (void)snprintf(value, sizeof value, "{\"price\":%d}", n % 5 == 0 ? 0 : n);
        send_at(driver, "r", INT64_C(10) * n, key, value);
        (void)snprintf(value, sizeof value, "{\"item\":%d}", n % 3);
        send_at(driver, "l", INT64_C(10) * n - 1, NULL, value);
        if (n > 3 && (n - 3) % 5 != 0) {
            (void)snprintf(wanted, sizeof wanted, "{\"price\":%d}", n - 3);
        }
        (void)snprintf(key, sizeof key, "%d", n % 3);
        expect_from(driver, "out", INT64_C(10) * n - 1, key, wanted, NULL);
    }
    cr_assert_lt(leat_driver_count(driver, "test/versions"), 12);
    cr_assert(leat_driver_prove(driver, 1, 3), "%s", leat_driver_error(driver));
    leat_driver_destroy(driver);
}
