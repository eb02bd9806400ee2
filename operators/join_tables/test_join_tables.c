/* SPDX-License-Identifier: Apache-2.0 */
#include "test_joined.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

Test(join_tables, inner_needs_both_rows)
{
    leat_driver *driver = open_driver(NULL);
    send_at(driver, "left", 1, "a", "1");
    expect_nothing(driver);
    send_marked(driver, "right", 2, "a", "2", "r");
    expect_from(driver, "out", 2, "a", "{\"left\":1,\"right\":2}", "r");
    send_marked(driver, "left", 1, "a", "{\"n\": 3}", "l");
    expect_from(driver, "out", 1, "a", "{\"left\":{\"n\": 3},\"right\":2}", "l");
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_marked(driver, "left", 3, "a", NULL, "l");
    expect_from(driver, "out", 3, "a", NULL, "l");
    send_at(driver, "right", 4, "a", NULL);
    send_at(driver, "right", 4, "a", NULL);
    expect_nothing(driver);
    expect_count(driver, "left", 0);
    expect_count(driver, "right", 0);
    leat_driver_destroy(driver);
}

Test(join_tables, left_needs_the_left_row)
{
    leat_driver *driver = open_driver(PARAMS("type", "left"));
    send_at(driver, "right", 1, "a", "1");
    expect_nothing(driver);
    send_at(driver, "left", 2, "a", "2");
    expect_at(driver, 2, "a", "{\"left\":2,\"right\":1}");
    send_at(driver, "right", 3, "a", NULL);
    expect_at(driver, 3, "a", "{\"left\":2,\"right\":null}");
    send_at(driver, "right", 4, "a", NULL);
    expect_nothing(driver);
    send_at(driver, "left", 5, "a", NULL);
    expect_at(driver, 5, "a", NULL);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(join_tables, outer_needs_either_row)
{
    leat_driver *driver = open_driver(PARAMS("type", "outer"));
    send_at(driver, "right", 1, "a", "1");
    expect_at(driver, 1, "a", "{\"left\":null,\"right\":1}");
    send_at(driver, "left", 2, "a", "2");
    expect_at(driver, 2, "a", "{\"left\":2,\"right\":1}");
    send_at(driver, "right", 3, "a", NULL);
    expect_at(driver, 3, "a", "{\"left\":2,\"right\":null}");
    send_at(driver, "left", 4, "a", NULL);
    expect_at(driver, 4, "a", NULL);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(join_tables, follows_a_foreign_key)
{
    leat_driver *driver = open_driver(PARAMS("key", "shop"));
    send_at(driver, "left", 1, "b", "{\"shop\":\"s\"}");
    send_at(driver, "left", 2, "a", "{\"shop\":\"s\"}");
    send_at(driver, "left", 3, "c", "{\"shop\":\"t\"}");
    expect_nothing(driver);
    send_at(driver, "right", 4, "s", "1");
    expect_at(driver, 4, "a", "{\"left\":{\"shop\":\"s\"},\"right\":1}");
    expect_at(driver, 4, "b", "{\"left\":{\"shop\":\"s\"},\"right\":1}");
    send_at(driver, "right", 4, "s", "1");
    expect_nothing(driver);
    send_at(driver, "right", 5, "t", "2");
    expect_at(driver, 5, "c", "{\"left\":{\"shop\":\"t\"},\"right\":2}");
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_marked(driver, "left", 6, "b", "{\"shop\":\"t\"}", "l"); /* no null in between */
    expect_from(driver, "out", 6, "b", "{\"left\":{\"shop\":\"t\"},\"right\":2}", "l");
    send_at(driver, "right", 7, "s", NULL);
    expect_at(driver, 7, "a", NULL);
    send_at(driver, "right", 8, "s", NULL);
    send_at(driver, "left", 8, "a", "{\"shop\":\"u\"}");
    expect_nothing(driver);
    send_at(driver, "left", 9, "b", "{\"shop\":null}");
    expect_at(driver, 9, "b", NULL);
    send_at(driver, "left", 10, "c", NULL);
    expect_at(driver, 10, "c", NULL);
    expect_nothing(driver);
    expect_count(driver, "by_key", 1);
    cr_assert_eq(leat_driver_timer_count(driver), 0);
    leat_driver_destroy(driver);
}

Test(join_tables, reports_all_left_rows_of_a_right_one_in_order_of_key)
{
    enum { ROWS = 250 };
    leat_driver *driver = open_driver(PARAMS("key", "shop", "type", "left"));
    char key[8];
    leat_record record;
    for (int i = 0; i < ROWS; i++) {
        (void)snprintf(key, sizeof key, "%03d", i);
        send_at(driver, "left", 1, key, i % 5 == 0 ? "{\"shop\":\"s1\"}" : "{\"shop\":\"s\"}");
        cr_assert(leat_driver_read(driver, NULL, &record));
    }
    send_at(driver, "right", 2, "s", "7");
    for (int i = 0; i < ROWS; i++) {
        (void)snprintf(key, sizeof key, "%03d", i);
        if (i % 5 != 0) {
            expect_at(driver, 2, key, "{\"left\":{\"shop\":\"s\"},\"right\":7}");
        }
    }
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

/* Behind the join a node wants a name. Of three results of one change the second has none. */
Test(join_tables, a_bad_result_takes_only_itself_down)
{
    leat_driver *driver =
        leat_driver_load(LEAT_SOURCE_DIR "/operators/join_tables/test_names.json");
    cr_assert_str_empty(leat_driver_error(driver));
    send_at(driver, "left", 1, "a", "{\"to\":\"x\",\"name\":\"Ann\"}");
    send_at(driver, "left", 1, "b", "{\"to\":\"x\"}");
    send_at(driver, "left", 1, "c", "{\"to\":\"x\",\"name\":\"Cem\"}");
    (void)leat_driver_send_text(driver, "right", "x", "1", 2);
    expect_from(driver, "names", 2, "a", "Ann", NULL);
    expect_from(driver, "names", 2, "c", "Cem", NULL);
    leat_driver_destroy(driver);
}

/* One record changes the right row, and then a left row that the change has not reached yet. */
Test(join_tables, joins_a_table_with_itself)
{
    leat_driver *driver =
        leat_driver_load(LEAT_SOURCE_DIR "/operators/join_tables/test_staff.json");
    cr_assert_str_empty(leat_driver_error(driver));
    send_at(driver, "staff", 1, "ann", "{\"boss\":\"ann\"}");
    expect_at(driver, 1, "ann", "{\"left\":{\"boss\":\"ann\"},\"right\":{\"boss\":\"ann\"}}");
    send_at(driver, "staff", 2, "bob", "{\"boss\":\"ann\"}");
    expect_at(driver, 2, "bob", "{\"left\":{\"boss\":\"ann\"},\"right\":{\"boss\":\"ann\"}}");
    send_at(driver, "staff", 3, "ann", NULL);
    expect_at(driver, 3, "ann", NULL);
    expect_at(driver, 3, "bob", NULL);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(join_tables, refuses_what_it_cannot_join)
{
    expect_refused(PARAMS("key", "shop", "type", "outer"), "\"outer\" does not work with `key`");
    leat_driver *driver = open_driver(NULL);
    expect_bad(driver, "left", 1, NULL, "1", "the key is null");
    expect_bad(driver, "left", 1, "a", "{", "the value \"{\" is not JSON");
    expect_bad(driver, "right", 1, "a", "[1 2]", "the value \"[1 2]\" is not JSON");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("key", "shop"));
    expect_bad(driver, "left", 1, "a", "1", "not a JSON object");
    char *value = malloc(64 * 1024 + 16);
    int size = snprintf(value, 64 * 1024 + 16, "{\"shop\":\"%065526d\"}", 1);
    const leat_record record = {.key = {"a", 1}, .value = {value, (size_t)size}};
    cr_assert_eq(leat_driver_send(driver, "left", &record), LEAT_ERR_RECORD);
    cr_assert_not_null(strstr(leat_driver_error(driver), "the field \"shop\" have 65529 bytes"),
                       "%s", leat_driver_error(driver));
    free(value);
    leat_driver_destroy(driver);
}

/* ---- Against a join made anew after each change ---- */

enum { KEYS = 5, CHANGES = 120 };

/* Rows by key; 0 = none. A row is its number, and names a right row: number % KEYS. */
struct tables {
    int left[KEYS], right[KEYS];
    char result[KEYS][64]; /* "" = none */
};

static void join_anew(const struct tables *tables, int type, bool foreign, int key, char result[64])
{
    int left = tables->left[key], right = tables->right[foreign ? left % KEYS : key];
    char left_text[32] = "null", right_text[16] = "null";
    right = foreign && left == 0 ? 0 : right;
    bool exists = type == 0 ? left != 0 && right != 0 : left != 0 || (type == 2 && right != 0);
    if (left != 0) {
        (void)snprintf(left_text, sizeof left_text, "{\"n\":%d,\"to\":%d}", left, left % KEYS);
    }
    if (right != 0) {
        (void)snprintf(right_text, sizeof right_text, "%d", right);
    }
    result[0] = 0;
    if (exists) {
        (void)snprintf(result, 64, "{\"left\":%s,\"right\":%s}", left_text, right_text);
    }
}

static void take_results(leat_driver *driver, struct tables *tables)
{
    leat_record record;
    while (leat_driver_read(driver, NULL, &record)) {
        char *result = tables->result[*(const char *)record.key.data - '0'];
        cr_assert(record.value.data != NULL || result[0] != 0, "a null where there was no result");
        (void)snprintf(result, 64, "%.*s", (int)record.value.size,
                       record.value.data == NULL ? "" : (const char *)record.value.data);
    }
}

static void run_changes(struct tables *tables, int type, bool foreign, uint64_t seed, bool restarts)
{
    static const char *const types[] = {"inner", "left", "outer"};
    leat_driver *driver = open_driver(PARAMS("type", types[type], "key", foreign ? "to" : ""));
    for (int i = 1; i <= CHANGES; i++) {
        bool is_left = random_number(&seed, 2) == 0, removed = random_number(&seed, 3) == 0;
        int row = random_number(&seed, KEYS), number = removed ? 0 : i;
        char key[] = {(char)('0' + row), 0}, value[32], right[64];
        (void)snprintf(value, sizeof value, is_left ? "{\"n\":%d,\"to\":%d}" : "%d", number,
                       number % KEYS);
        *(is_left ? &tables->left[row] : &tables->right[row]) = number;
        send_at(driver, is_left ? "left" : "right", i, key, removed ? NULL : value);
        take_results(driver, tables);
        for (int k = 0; k < KEYS; k++) {
            join_anew(tables, type, foreign, k, right);
            cr_assert_str_eq(tables->result[k], right, "seed %" PRIu64 ", key %d", seed, k);
        }
        if (restarts) {
            cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
        }
    }
    expect_proved(driver, seed);
    leat_driver_destroy(driver);
}

Test(join_tables, equals_a_join_made_anew_after_each_change)
{
    for (uint64_t seed = 1; seed <= 50; seed++) {
        int type = (int)(seed % 3);
        run_changes(&(struct tables){0}, type, false, seed, seed % 10 == 0);
        if (type != 2) {
            run_changes(&(struct tables){0}, type, true, seed, seed % 10 == 0);
        }
    }
}

Test(join_tables, does_not_warn_of_a_left_table_that_is_loaded_first)
{
    for (int foreign = 0; foreign < 2; foreign++) {
        leat_driver *driver = open_driver(PARAMS("key", foreign ? "of.id" : ""));
        for (int i = 0; i < 1100; i++) {
            send_at(driver, "left", 1, "7", "{\"of\":{\"id\":7}}");
        }
        send_at(driver, "right", 2, "7", "1");
        expect_at(driver, 2, "7", "{\"left\":{\"of\":{\"id\":7}},\"right\":1}");
        leat_driver_end(driver);
        expect_warning(driver, "no_match", NULL);
        leat_driver_destroy(driver);
    }
}

Test(join_tables, does_not_warn_while_partners_with_keys_of_the_same_form_may_come)
{
    leat_driver *driver = open_driver(PARAMS("key", ""));
    send_at(driver, "right", 1, "8", "1");
    for (int i = 0; i < 1100; i++) {
        send_at(driver, "left", 2, "7", "{}");
    }
    expect_warning(driver, "no_match", NULL);
    leat_driver_end(driver);
    expect_warning(driver, "no_match", "a left key is '7', and a right key is '8'");
    leat_driver_destroy(driver);
}

Test(join_tables, warns_when_a_thousand_left_rows_have_no_partner)
{
    for (int foreign = 0; foreign < 2; foreign++) {
        leat_driver *driver = open_driver(PARAMS("key", foreign ? "id" : ""));
        send_at(driver, "right", 1, "{\"id\":7}", "1");
        for (int i = 0; i < 1000; i++) {
            expect_warning(driver, "no_match", NULL);
            send_at(driver, "left", 2, "7", i % 2 == 0 ? "{\"id\":7}" : "{\"id\":7,\"n\":1}");
        }
        expect_warning(driver, "no_match", "a left key is '7', and a right key is '{\"id\":7}'");
        leat_driver_destroy(driver);
    }
}

Test(join_tables, rows_with_an_empty_key_match_nothing)
{
    leat_driver *driver = open_driver(PARAMS("type", "outer"));
    send_at(driver, "right", 1, "", "2");
    expect_at(driver, 1, "", "{\"left\":null,\"right\":2}");
    cr_assert_eq(leat_driver_send_text(driver, "left", "", "1", 2), LEAT_ERR_RECORD);
    cr_assert_not_null(strstr(leat_driver_error(driver), "both tables have a row with an empty"));
    send_at(driver, "right", 3, "", NULL);
    expect_at(driver, 3, "", NULL);
    send_at(driver, "left", 4, "", "1");
    expect_at(driver, 4, "", "{\"left\":1,\"right\":null}");
    cr_assert_eq(leat_driver_send_text(driver, "right", "", "2", 5), LEAT_ERR_RECORD);
    expect_nothing(driver);
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("type", "left"));
    send_at(driver, "right", 1, "", "2");
    send_at(driver, "left", 2, "", "1");
    expect_at(driver, 2, "", "{\"left\":1,\"right\":null}");
    expect_nothing(driver);
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("key", "f"));
    send_at(driver, "right", 1, "", "2");
    send_at(driver, "right", 1, "a", "3");
    send_at(driver, "left", 2, "b", "{\"f\":\"\"}");
    send_at(driver, "left", 3, "", "{\"f\":\"a\"}");
    expect_at(driver, 3, "", "{\"left\":{\"f\":\"a\"},\"right\":3}");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}
