/* SPDX-License-Identifier: Apache-2.0 */
#include "test_expect.h"

Test(distinct, passes_the_first_of_each_key_unchanged)
{
    leat_driver *driver = open_driver(NULL);
    send_text(driver, "a", "1");
    send_text(driver, "b", NULL);
    send_text(driver, "a", "2");
    send_text(driver, "b", "3");
    expect_output(driver, "a", "1");
    expect_output(driver, "b", NULL);
    expect_nothing(driver);
    expect_stored(driver, "seen", "a", "");
    expect_stored(driver, "seen", "c", NULL);
    leat_driver_destroy(driver);
}

Test(distinct, remembers_through_a_restart)
{
    leat_driver *driver = open_driver(NULL);
    send_text(driver, "a", "1");
    expect_output(driver, "a", "1");
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_text(driver, "a", "2");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(distinct, tells_records_by_a_field_whatever_their_key)
{
    leat_driver *driver = open_driver(PARAMS("field", "id"));
    send_text(driver, "x", "{\"id\":\"p\\u0031\"}");
    send_text(driver, "y", "{\"id\": \"p1\", \"more\": 2}");
    send_text(driver, NULL, "{\"id\":\"p2\"}");
    expect_output(driver, "x", "{\"id\":\"p\\u0031\"}");
    expect_output(driver, NULL, "{\"id\":\"p2\"}");
    expect_nothing(driver);
    expect_stored(driver, "seen", "p1", "");
    leat_driver_destroy(driver);
}

Test(distinct, takes_equal_numbers_for_one_id)
{
    for (int has_ttl = 0; has_ttl < 2; has_ttl++) {
        leat_driver *driver = open_driver(PARAMS("field", "id", "ttl", has_ttl ? "1h" : "0ms"));
        const char *const values[] = {"{\"id\":21.0}", "{\"id\":21}", "{\"id\":2.1e1}",
                                      "{\"id\":\"1.50\"}", "{\"id\":1.50}"};
        for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
            cr_assert_eq(leat_driver_send_text(driver, NULL, "a", values[i], 5), LEAT_OK);
        }
        expect_output(driver, "a", values[0]);
        expect_output(driver, "a", values[3]);
        expect_nothing(driver);
        leat_driver_destroy(driver);
    }
}

Test(distinct, refuses_records_without_an_identity)
{
    leat_driver *driver = open_driver(NULL);
    expect_bad_record(driver, NULL, "x", "the key is null");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("field", "id"));
    expect_bad_record(driver, "a", "{\"id\":null}", "the field is null");
    expect_bad_record(driver, "a", "{\"other\":1}", "has no field \"id\"");
    expect_bad_record(driver, "a", "{\"id\":1", "not a JSON object");
    leat_driver_destroy(driver);
}

/* ---- With a ttl ---- */

static void send_at(leat_driver *driver, const char *key, const char *value, int64_t time)
{
    cr_assert_eq(leat_driver_send_text(driver, NULL, key, value, time), LEAT_OK, "%s",
                 leat_driver_error(driver));
}

Test(distinct, forgets_an_id_ttl_after_it_was_passed)
{
    leat_driver *driver = open_driver(PARAMS("ttl", "10ms"));
    send_at(driver, "a", "1", 15);
    send_at(driver, "a", "2", 24); /* does not extend it */
    send_at(driver, "a", "3", 3);  /* judged like any other */
    send_at(driver, "a", "4", 25);
    send_at(driver, "a", "5", 34);
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "a", "6", 34);
    send_at(driver, "a", "7", 35);
    expect_output(driver, "a", "1");
    expect_output(driver, "a", "4");
    expect_output(driver, "a", "7");
    expect_nothing(driver);
    leat_bytes value;
    const leat_bytes stored = {"\0\0\0\0\0\0\0\x28"
                               "a",
                               9};
    cr_assert_eq(leat_driver_get(driver, "recent", stored, &value), LEAT_OK);
    cr_assert(value.size == 8 && memcmp(value.data, "\0\0\0\0\0\0\0\x23", 8) == 0);
    cr_assert_eq(leat_driver_count(driver, "seen"), 0);
    cr_assert_eq(leat_driver_send_text(driver, NULL, "b", "x", -1), LEAT_ERR_RECORD);
    leat_driver_destroy(driver);
}

/* `id` with its bucket, 40, in front was passed at 31. */
static void put_ahead(leat_driver *driver, char id)
{
    const char key[9] = {0, 0, 0, 0, 0, 0, 0, 40, id}, time[8] = {0, 0, 0, 0, 0, 0, 0, 31};
    leat_driver_put(driver, "recent", (leat_bytes){key, sizeof key},
                    (leat_bytes){time, sizeof time});
}

Test(distinct, finds_an_id_that_a_partition_ahead_has_passed)
{
    leat_driver *driver = open_driver(PARAMS("ttl", "10ms"));
    put_ahead(driver, 'a');
    put_ahead(driver, 'b');
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "a", "ten before", 21);
    send_at(driver, "b", "nine before", 22);
    expect_output(driver, "a", "ten before");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(distinct, finds_the_first_and_the_last_bucket_after_a_restart)
{
    leat_driver *driver = open_driver(PARAMS("ttl", "10ms"));
    send_at(driver, "a", "first bucket", 19);
    send_at(driver, "b", "last bucket", 21);
    expect_output(driver, "a", "first bucket");
    expect_output(driver, "b", "last bucket");
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "a", "again", 22);
    send_at(driver, "b", "again", 22);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(distinct, removes_what_is_over_a_thousand_at_a_time)
{
    leat_driver *driver = open_driver(PARAMS("field", "id", "ttl", "1h"));
    char value[32];
    for (int i = 0; i < 2000; i++) {
        (void)snprintf(value, sizeof value, "{\"id\":%d}", i);
        send_at(driver, NULL, value, 3600000);
    }
    cr_assert_eq(leat_driver_count(driver, "recent"), 2000);
    cr_assert_eq(leat_driver_timer_count(driver), 1);
    send_at(driver, NULL, "{\"id\":0}", 7199999);
    cr_assert_eq(leat_driver_count(driver, "recent"), 2000);
    send_at(driver, NULL, "{\"id\":0}", 7200000);
    cr_assert_eq(leat_driver_count(driver, "recent"), 1);
    cr_assert_eq(leat_driver_timer_count(driver), 1);
    leat_driver_destroy(driver);
}

/* Against a plain table of when each id was passed. */
Test(distinct, passes_what_a_plain_table_passes)
{
    enum { IDS = 12, RECORDS = 300 };
    uint64_t random = 1;
    for (int run = 0; run < 20; run++) {
        int64_t passed[IDS], now = 0, ttl = 1 + run * 2;
        char text[16], wanted[16];
        (void)snprintf(text, sizeof text, "%dms", (int)ttl);
        leat_driver *driver = open_driver(PARAMS("ttl", text));
        for (int i = 0; i < IDS; i++) {
            passed[i] = -ttl;
        }
        for (int i = 0; i < RECORDS; i++) {
            random = random * UINT64_C(6364136223846793005) + 1442695040888963407;
            int id = (int)(random >> 33) % IDS;
            int64_t time = now + (int64_t)(random >> 40) % 12 - 6;
            time = time < 0 ? 0 : time;
            now = time > now ? time : now;
            const char key[] = {(char)('a' + id), 0};
            (void)snprintf(wanted, sizeof wanted, "%d", i);
            send_at(driver, key, wanted, time);
            if (now - passed[id] >= ttl) {
                passed[id] = now;
                expect_output(driver, key, wanted);
            }
            expect_nothing(driver);
        }
        expect_proved(driver, (uint64_t)run + 1);
        leat_driver_destroy(driver);
    }
}

Test(distinct, takes_a_path_and_needs_no_key_then)
{
    leat_driver *driver = open_driver(PARAMS("field", "order.id"));
    send_text(driver, NULL, "{\"order\":{\"id\":1}}");
    send_text(driver, NULL, "{\"order\":{\"\\u0069d\":1}}");
    expect_output(driver, NULL, "{\"order\":{\"id\":1}}");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}
