/* SPDX-License-Identifier: Apache-2.0 */
#include "../test_joined.h"

Test(join_table, joins_with_the_newest_row)
{
    leat_driver *driver = open_driver(NULL);
    send_at(driver, "left", 1, "a", "0");
    send_marked(driver, "right", 9, "a", "{\"n\": 1}", "r");
    send_marked(driver, "left", 2, "a", "1", "l");
    expect_from(driver, "out", 2, "a", "{\"left\":1,\"right\":{\"n\": 1}}", "l");
    send_at(driver, "right", 3, "a", "{\"n\":2}"); /* an older time, but it came later */
    expect_nothing(driver);
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "left", -1, "a", "2");
    expect_at(driver, -1, "a", "{\"left\":2,\"right\":{\"n\":2}}");
    expect_stored(driver, "table", "a", "{\"n\":2}");
    send_at(driver, "right", 10, "a", NULL);
    expect_count(driver, "table", 0);
    send_at(driver, "left", 11, "a", "3");
    expect_nothing(driver);
    cr_assert_eq(leat_driver_counted(driver, "test", "unmatched"), 2);
    leat_driver_destroy(driver);
}

Test(join_table, reports_left_records_without_a_row)
{
    leat_driver *driver = open_driver(PARAMS("type", "left"));
    send_at(driver, "right", 1, "b", "1");
    send_at(driver, "left", 2, "a", "\"x\"");
    expect_at(driver, 2, "a", "{\"left\":\"x\",\"right\":null}");
    send_at(driver, "left", 3, "b", "[]");
    expect_at(driver, 3, "b", "{\"left\":[],\"right\":1}");
    cr_assert_eq(leat_driver_counted(driver, "test", "unmatched"), 0);
    leat_driver_destroy(driver);
}

Test(join_table, finds_the_row_by_a_field)
{
    leat_driver *driver = open_driver(PARAMS("key", "shop", "type", "left"));
    send_at(driver, "right", 1, "s1", "1");
    send_at(driver, "right", 1, "7", "2");
    send_at(driver, "left", 2, "a", "{\"shop\":\"s\\u0031\"}");
    expect_at(driver, 2, "a", "{\"left\":{\"shop\":\"s\\u0031\"},\"right\":1}");
    send_at(driver, "left", 2, "a", "{\"shop\":7}");
    expect_at(driver, 2, "a", "{\"left\":{\"shop\":7},\"right\":2}");
    static const char *const without[] = {"{\"shop\":null}", "{\"shop\":\"\"}", "{\"shop\":\"a\"}",
                                          "{\"x\":{\"shop\":7}}"};
    for (size_t i = 0; i < sizeof without / sizeof *without; i++) {
        char result[64];
        (void)snprintf(result, sizeof result, "{\"left\":%s,\"right\":null}", without[i]);
        send_at(driver, "left", 2, "s1", without[i]);
        expect_at(driver, 2, "s1", result);
    }
    expect_bad(driver, "left", 2, "a", "7", "not a JSON object");
    leat_driver_destroy(driver);
}

Test(join_table, holds_left_records_for_late_rows)
{
    leat_driver *driver = open_driver(PARAMS("wait", "10ms", "key", "shop"));
    send_at(driver, "right", 1000, "s", "1");
    send_marked(driver, "left", 1000, "a", "{\"shop\":\"s\"}", "l");
    send_at(driver, "left", 1000, "a", "{\"shop\":\"s\",\"n\":2}");
    send_at(driver, "left", 1000, "b", "{\"shop\":\"t\"}");
    send_at(driver, "left", 1005, "c", "{\"shop\":\"s\"}");
    expect_count(driver, "waiting", 4);
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "right", 1009, "s", "2");
    expect_nothing(driver);
    send_at(driver, "right", 1010, "s", "3"); /* they go before this row comes */
    expect_from(driver, "out", 1000, "a", "{\"left\":{\"shop\":\"s\"},\"right\":2}", "l");
    expect_at(driver, 1000, "a", "{\"left\":{\"shop\":\"s\",\"n\":2},\"right\":2}");
    expect_nothing(driver);
    cr_assert_eq(leat_driver_counted(driver, "test", "unmatched"), 1);
    expect_count(driver, "waiting", 1);
    send_at(driver, "left", 1000, "d", "{\"shop\":\"s\"}"); /* its time is over */
    expect_at(driver, 1000, "d", "{\"left\":{\"shop\":\"s\"},\"right\":3}");
    send_at(driver, "right", 1015, "t", "4");
    expect_at(driver, 1005, "c", "{\"left\":{\"shop\":\"s\"},\"right\":3}");
    expect_count(driver, "waiting", 0);
    cr_assert_eq(leat_driver_timer_count(driver), 0);
    cr_assert(leat_driver_prove(driver, 1, 20), "%s", leat_driver_error(driver));
    leat_driver_destroy(driver);
}

Test(join_table, refuses_what_it_cannot_join)
{
    leat_driver *driver = open_driver(NULL);
    expect_bad(driver, "left", 1, NULL, "1", "the key is null");
    expect_bad(driver, "right", 1, NULL, "1", "the key is null");
    expect_bad(driver, "left", 1, "a", NULL, "the value is null");
    expect_bad(driver, "left", 1, "a", "x", "the value \"x\" is not JSON");
    expect_bad(driver, "right", 1, "a", "", "the value \"\" is not JSON");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("wait", "1ms"));
    expect_bad(driver, "left", -1, "a", "1", "no timestamp");
    send_at(driver, "right", -1, "a", "1");
    leat_driver_destroy(driver);
}
