/* SPDX-License-Identifier: Apache-2.0 */
#include "test_joined.h"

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

Test(join_table, matches_nothing_with_a_null_or_empty_key)
{
    leat_driver *driver = open_driver(PARAMS("type", "left"));
    send_at(driver, "left", 1, NULL, "1");
    send_at(driver, "left", 2, "", "2");
    expect_at(driver, 1, NULL, "{\"left\":1,\"right\":null}");
    expect_at(driver, 2, "", "{\"left\":2,\"right\":null}");
    leat_driver_destroy(driver);
}

Test(join_table, by_a_path_keeps_null_and_empty_keys_apart_while_they_wait)
{
    leat_driver *driver = open_driver(PARAMS("type", "left", "key", "a.id", "wait", "10ms"));
    send_at(driver, "left", 1, NULL, "{\"a\":{\"id\":7}}");
    send_at(driver, "left", 1, "", "{\"a\":{\"id\":\"\"}}");
    send_at(driver, "left", 1, NULL, "{}");
    send_at(driver, "right", 2, "7", "true");
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "left", 20, "k", "{}");
    expect_at(driver, 1, NULL, "{\"left\":{\"a\":{\"id\":7}},\"right\":true}");
    expect_at(driver, 1, "", "{\"left\":{\"a\":{\"id\":\"\"}},\"right\":null}");
    expect_at(driver, 1, NULL, "{\"left\":{},\"right\":null}");
    leat_driver_end(driver);
    expect_warning(driver, "no_match", NULL);
    expect_warning(driver, "field:a.id", NULL);
    leat_driver_destroy(driver);
}

Test(join_table, warns_when_a_thousand_records_found_no_row)
{
    leat_driver *driver = open_driver(PARAMS("key", "customer"));
    const leat_record row = {.key = {"\0\0\0\x07", 4}, .value = {"1", 1}, .timestamp_ms = 1};
    cr_assert_eq(leat_driver_send(driver, "right", &row), LEAT_OK);
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "left", 2, "k", "{\"customer\":null}");
    for (int i = 1; i < 1000; i++) {
        expect_warning(driver, "no_match", NULL);
        send_at(driver, "left", 2, "k", "{\"customer\":7}");
    }
    expect_warning(driver, "no_match",
                   "left key is '7', and a right key is '\\x00\\x00\\x00\\x07'");
    leat_driver_destroy(driver);
}

Test(join_table, fails_a_record_that_it_would_drop_for_lack_of_a_key)
{
    leat_driver *driver = open_driver(PARAMS("type", "inner"));
    send_at(driver, "left", 2, "k", "{}");
    const leat_record keyless = {.value = {"{}", 2}, .timestamp_ms = 2};
    cr_assert_eq(leat_driver_send(driver, "left", &keyless), LEAT_ERR_RECORD);
    cr_assert_not_null(strstr(leat_driver_error(driver), "the key is null"));
    leat_driver_destroy(driver);
}

Test(join_table, warns_at_the_end_of_an_empty_table_and_a_misspelt_field)
{
    leat_driver *driver = open_driver(PARAMS("key", "Customer"));
    send_at(driver, "left", 2, "k", "{\"customer\":7}");
    leat_driver_end(driver);
    expect_warning(driver, "no_match", "a left key is null, and its task has seen no right key");
    expect_warning(driver, "field:Customer", "the most similar name is customer");
    leat_driver_destroy(driver);
}

Test(join_table, a_row_with_an_empty_key_matches_nothing)
{
    leat_driver *driver = open_driver(PARAMS("type", "left"));
    send_at(driver, "right", 1, "", "2");
    send_at(driver, "left", 2, "", "1");
    expect_at(driver, 2, "", "{\"left\":1,\"right\":null}");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}
