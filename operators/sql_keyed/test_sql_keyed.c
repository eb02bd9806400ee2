/* SPDX-License-Identifier: Apache-2.0 */
#include "test_expect.h"

#include <stdlib.h>

static void send_at(leat_driver *driver, int64_t timestamp_ms, const char *key, const char *value)
{
    cr_assert_eq(leat_driver_send_text(driver, NULL, key, value, timestamp_ms), LEAT_OK, "%s",
                 leat_driver_error(driver));
}

static void restart(leat_driver *driver)
{
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
}

static void expect_output_at(leat_driver *driver, const char *key, const char *value,
                             int64_t timestamp_ms)
{
    leat_record record;
    cr_assert(leat_driver_read(driver, NULL, &record));
    expect_bytes(record.key, key);
    expect_bytes(record.value, value);
    cr_assert_eq(record.timestamp_ms, timestamp_ms, "%lld", (long long)record.timestamp_ms);
}

/* ---- The recipes of README.md ---- */

Test(sql_keyed, tells_of_silence)
{
    leat_driver *driver =
        open_driver(PARAMS("state", "timestamp", "select", "", "until", "state + 300000", "end",
                           "SELECT state AS silent_since FROM record"));
    send_at(driver, 1000, "a", "beat");
    send_at(driver, 2000, "b", NULL);
    send_at(driver, 200000, "a", "beat");
    restart(driver);
    send_at(driver, 301999, "c", "beat");
    expect_nothing(driver);
    send_at(driver, 302000, "c", "beat");
    expect_output_at(driver, "b", "{\"silent_since\":2000}", 302000);
    expect_nothing(driver);
    expect_stored(driver, "state", "b", NULL);
    expect_stored(driver, "state", "a", "200000");
    send_at(driver, 900000, "d", "beat");
    expect_output_at(driver, "a", "{\"silent_since\":200000}", 500000);
    expect_output_at(driver, "c", "{\"silent_since\":302000}", 602000);
    expect_nothing(driver);
    cr_assert_eq(leat_driver_timer_count(driver), 1);
    leat_driver_destroy(driver);
}

Test(sql_keyed, passes_the_newest_version_only)
{
    leat_driver *driver =
        open_driver(PARAMS("state", "max(coalesce(state, -1), version)", "select",
                           "SELECT * FROM record WHERE before IS NULL OR version > before"));
    send_text(driver, "a", "{\"version\":2}");
    send_text(driver, "a", "{\"version\":10}");
    restart(driver);
    send_text(driver, "a", "{\"version\":9}");
    send_text(driver, "a", "{\"version\":10}");
    send_text(driver, "b", "{\"version\":1}");
    expect_output(driver, "a", "{\"version\":2}");
    expect_output(driver, "a", "{\"version\":10}");
    expect_output(driver, "b", "{\"version\":1}");
    expect_nothing(driver);
    expect_stored(driver, "state", "a", "10");
    leat_driver_destroy(driver);
}

Test(sql_keyed, numbers_the_records_of_each_key)
{
    leat_driver *driver =
        open_driver(PARAMS("state", "coalesce(state, 0) + 1", "select",
                           "SELECT json_set(value, '$.number', state) AS value FROM record"));
    send_text(driver, "a", "{\"x\":1.50}");
    send_text(driver, "b", "{}");
    restart(driver);
    send_text(driver, "a", "{}");
    expect_output(driver, "a", "{\"x\":1.50,\"number\":1}");
    expect_output(driver, "b", "{\"number\":1}");
    expect_output(driver, "a", "{\"number\":2}");
    leat_driver_destroy(driver);
}

Test(sql_keyed, passes_ten_a_minute)
{
    leat_driver *driver = open_driver(
        PARAMS("state",
               "json_object('minute', timestamp / 60000, 'n', CASE WHEN state.minute = timestamp / "
               "60000 THEN state.n + 1 ELSE 1 END)",
               "select", "SELECT * FROM record WHERE state.n <= 10"));
    for (int64_t minute = 0; minute < 2; minute++) {
        for (int64_t i = 0; i < 12; i++) {
            send_at(driver, minute * 60000 + i, "a", "x");
        }
        for (int64_t i = 0; i < 10; i++) {
            expect_output_at(driver, "a", "x", minute * 60000 + i);
        }
        expect_nothing(driver);
    }
    leat_driver_destroy(driver);
}

Test(sql_keyed, keeps_the_top_three)
{
    leat_driver *driver = open_driver(PARAMS(
        "state",
        "(SELECT json_group_array(p) FROM (SELECT p FROM (SELECT value AS p FROM "
        "json_each(coalesce(record.state, '[]')) UNION ALL SELECT record.value->>'price') ORDER BY "
        "p DESC LIMIT 3))",
        "select", "SELECT key, state AS value FROM record"));
    const char *const prices[] = {"{\"price\":5}", "{\"price\":7.5}", "{\"price\":6}",
                                  "{\"price\":1}", "{\"price\":100}"};
    const char *const tops[] = {"[5]", "[7.5,5]", "[7.5,6,5]", "[7.5,6,5]", "[100,7.5,6]"};
    for (size_t i = 0; i < sizeof tops / sizeof tops[0]; i++) {
        send_text(driver, "a", prices[i]);
        expect_output(driver, "a", tops[i]);
        restart(driver);
    }
    leat_driver_destroy(driver);
}

Test(sql_keyed, passes_the_newest_value_every_ten_seconds)
{
    leat_driver *driver = open_driver(PARAMS(
        "state", "json_object('first', coalesce(state.first, timestamp), 'value', json(value))",
        "select", "", "until", "state.first + 10000", "end",
        "SELECT key, state->'value' AS value FROM record"));
    send_at(driver, 1000, "a", "{\"x\":1.10}");
    send_at(driver, 10999, "a", "{\"x\":2.20}");
    expect_nothing(driver);
    send_at(driver, 11000, "a", "{\"x\":3.30}");
    expect_output_at(driver, "a", "{\"x\":2.20}", 11000);
    restart(driver);
    send_at(driver, 50000, "b", "{}");
    expect_output_at(driver, "a", "{\"x\":3.30}", 21000);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(sql_keyed, gives_the_old_and_the_new_row_of_a_table)
{
    leat_driver *driver = open_driver(
        PARAMS("state", "value", "select",
               "SELECT before->>'region' AS key, '{\"n\":-1}' AS value FROM record WHERE before IS "
               "NOT NULL UNION ALL SELECT value->>'region', '{\"n\":1}' FROM record WHERE value IS "
               "NOT NULL"));
    send_text(driver, "shop", "{\"region\":\"north\"}");
    expect_output(driver, "north", "{\"n\":1}");
    restart(driver);
    send_text(driver, "shop", "{\"region\":\"south\"}");
    expect_output(driver, "north", "{\"n\":-1}");
    expect_output(driver, "south", "{\"n\":1}");
    send_text(driver, "shop", NULL);
    expect_output(driver, "south", "{\"n\":-1}");
    expect_nothing(driver);
    expect_stored(driver, "state", "shop", NULL);
    send_text(driver, "shop", NULL);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(sql_keyed, counts_the_rows_of_a_table_per_region)
{
    leat_driver *driver = open_driver(
        PARAMS("state", "value->>'region'", "select",
               "SELECT before AS key, -1 AS value FROM record WHERE before IS NOT NULL AND before "
               "IS NOT state UNION ALL SELECT state, 1 FROM record WHERE state IS NOT NULL AND "
               "before IS NOT state"));
    send_text(driver, "shop", "{\"region\":\"north\"}");
    expect_output(driver, "north", "1");
    send_text(driver, "shop", "{\"region\":\"north\",\"open\":true}");
    expect_nothing(driver);
    send_text(driver, "shop", NULL);
    expect_output(driver, "north", "-1");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

/* ---- States ---- */

Test(sql_keyed, keeps_a_state_with_its_type)
{
    static const struct {
        const char *state, *text, *type;
    } cases[] = {
        {"7", "7", "integer"},
        {"-9223372036854775808", "-9223372036854775808", "integer"},
        {"1.0", "1.0", "real"},
        {"0.1", "0.10000000000000001", "real"},
        {"-1e22", "-1e+22", "real"},
        {"'12'", "\377t12", "text"},
        {"'[1]'", "\377t[1]", "text"},
        {"'{\"a\":1.50}'->'a'", "\377s1.50", "real"},
        {"'[true]'->0", "\377strue", "integer"},
        {"'[\"a\"]'->0", "\377j\"a\"", "text"},
        {"2 > 1", "\377strue", "integer"},
        {"123456789012345678901234567890", "\377s123456789012345678901234567890", "real"},
        {"'007'", "007", "text"},
        {"'1 '", "1 ", "text"},
        {"'-'", "-", "text"},
        {"''", "", "text"},
        {"json_array(1, 2)", "[1,2]", "text"},
        {"NULL", NULL, "null"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        leat_driver *driver =
            open_driver(PARAMS("state", cases[i].state, "select",
                               "SELECT typeof(state) AS key, typeof(before) AS value FROM record"));
        send_text(driver, "k", "v");
        expect_output(driver, cases[i].type, "null");
        expect_stored(driver, "state", "k", cases[i].text);
        restart(driver);
        send_text(driver, "k", "v");
        expect_output(driver, cases[i].type, cases[i].type);
        leat_driver_destroy(driver);
    }
}

Test(sql_keyed, computes_on_with_all_digits)
{
    leat_driver *driver =
        open_driver(PARAMS("state", "coalesce(state, 0.1) * 3", "select",
                           "SELECT state = 0.1 * 3 * 3 * 3 AS value FROM record"));
    send_text(driver, "k", NULL);
    restart(driver);
    send_text(driver, "k", NULL);
    restart(driver);
    send_text(driver, "k", NULL);
    expect_output(driver, "k", "false");
    expect_output(driver, "k", "false");
    expect_output(driver, "k", "true");
    leat_driver_destroy(driver);
}

Test(sql_keyed, passes_all_without_a_select)
{
    leat_driver *driver = open_driver(PARAMS("state", "state"));
    send_text(driver, "k", NULL);
    expect_output(driver, "k", NULL);
    cr_assert_eq(leat_driver_count(driver, "state"), 0);
    leat_driver_destroy(driver);
}

Test(sql_keyed, names_a_bad_record)
{
    leat_driver *driver = open_driver(PARAMS("state", "coalesce(state, 0) + value->>'n'"));
    expect_bad_record(driver, NULL, "{}", "the key is null");
    expect_bad_record(driver, "k", "{", "state: malformed JSON");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("state", "x'00'"));
    expect_bad_record(driver, "k", "", "state is a BLOB");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("state", "9e999"));
    expect_bad_record(driver, "k", "", "state is infinite");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("state", "value", "until", "state"));
    expect_bad_record(driver, "k", "soon", "until is \"soon\"; expected an INTEGER of ms");
    cr_assert_eq(leat_driver_count(driver, "state"), 0);
    cr_assert_eq(leat_driver_send_text(driver, NULL, "k", "5", -1), LEAT_ERR_RECORD);
    cr_assert_not_null(strstr(leat_driver_error(driver), "the record has no timestamp"));
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("state", "1", "until", "unixepoch() + 5"));
    expect_bad_record(driver, "k", "", "until asks for the present time");
    leat_driver_destroy(driver);
}

Test(sql_keyed, refuses_what_cannot_work)
{
    expect_refused(PARAMS("state", "timestamp", "until", "timestamp + 5"),
                   "until: access to record.timestamp is prohibited");
    expect_refused(PARAMS("state", "timestamp", "until", "header('x')"), "function: header");
    expect_refused(PARAMS("state", "timestamp", "until", "before"), "record.before is prohibited");
    expect_refused(PARAMS("state", "1", "end", "SELECT key FROM record"), "no effect without");
    expect_refused(PARAMS("state", "1,\n 2"), "state: ");
    expect_refused(PARAMS("state", "1 +\n \"valu\""),
                   "state: no such column: \"valu\", at line 2, column 2");
    expect_refused(PARAMS("state", "1", "until", "state + ttl"),
                   "until: ttl is not a field of key or state, at line 1, column 9");
    expect_refused(PARAMS("state", ""), "state: ");
}

/* ---- Ends ---- */

Test(sql_keyed, an_end_sees_the_state_and_nothing_of_a_record)
{
    leat_driver *driver = open_driver(
        PARAMS("state", "timestamp", "until", "state + 10", "select", "", "end",
               "SELECT json_array(key, value, timestamp, topic, partition, offset, state, before, "
               "header('h'), unixepoch()) AS value FROM record"));
    const leat_header header = {"h", {"x", 1}};
    leat_record record = {.key = {"k", 1},
                          .value = {"v", 1},
                          .headers = &header,
                          .header_count = 1,
                          .timestamp_ms = 5000};
    cr_assert_eq(leat_driver_send(driver, NULL, &record), LEAT_OK);
    send_at(driver, 6000, "other", "v");
    cr_assert(leat_driver_read(driver, NULL, &record));
    expect_bytes(record.key, "k");
    expect_bytes(record.value, "[\"k\",null,5010,null,null,null,5000,null,null,5]");
    cr_assert_eq(record.header_count, 0);
    cr_assert_eq(record.timestamp_ms, 5010);
    leat_driver_destroy(driver);
}

/* A timer may come later than the record: the record ends the state itself then. */
Test(sql_keyed, a_record_ends_what_is_due)
{
    leat_driver *driver =
        open_driver(PARAMS("state", "coalesce(state, timestamp)", "until", "state + 10", "end",
                           "SELECT 'ended ' || state AS value FROM record"));
    leat_driver_put(driver, "state", (leat_bytes){"k", 1}, (leat_bytes){"100", 3});
    send_at(driver, 110, "k", "new");
    expect_output_at(driver, "k", "ended 100", 110);
    expect_output_at(driver, "k", "new", 110);
    expect_stored(driver, "state", "k", "110");
    cr_assert_eq(leat_driver_timer_count(driver), 1);
    leat_driver_destroy(driver);
}

enum { KEYS = 4, STEPS = 3000, NEVER = 1000000000 };

struct model {
    int count, end; /* count 0: no state */
};

/* All that have ended by `now`, in order of time, then of key. */
static void expect_ends(leat_driver *driver, struct model *models, int now)
{
    for (;;) {
        int first = 0;
        for (int i = 1; i < KEYS; i++) {
            bool earlier = models[first].count == 0 || models[i].end < models[first].end;
            first = models[i].count > 0 && earlier ? i : first;
        }
        if (models[first].count == 0 || models[first].end > now) {
            return;
        }
        char key[2] = {(char)('a' + first), 0};
        char value[16];
        (void)snprintf(value, sizeof value, "%d", models[first].count);
        expect_output_at(driver, key, value, models[first].end);
        models[first].count = 0;
    }
}

/* Ends move to earlier and to later, into the past and to never. */
Test(sql_keyed, ends_states_as_a_plain_model_does)
{
    leat_driver *driver = open_driver(PARAMS(
        "state", "json_object('n', coalesce(state->>'n', 0) + 1, 'end', value->>'end')", "select",
        "", "until", "state->>'end'", "end", "SELECT state->>'n' AS value FROM record"));
    struct model models[KEYS] = {0};
    int now = 1;
    srand(1);
    for (int step = 0; step < STEPS; step++) {
        int timestamp = now + rand() % 60 - 30;
        timestamp = timestamp < 1 ? 1 : timestamp;
        now = timestamp > now ? timestamp : now;
        int at = rand() % KEYS;
        int end = rand() % 8 == 0 ? NEVER : timestamp + 1 + rand() % 200;
        char key[2] = {(char)('a' + at), 0};
        char value[40];
        (void)snprintf(value, sizeof value, end == NEVER ? "{\"end\":null}" : "{\"end\":%d}", end);
        send_at(driver, timestamp, key, value);
        expect_ends(driver, models, now);
        models[at] = (struct model){models[at].count + 1, end};
        expect_ends(driver, models, now);
        expect_nothing(driver);
        if (rand() % 50 == 0) {
            restart(driver);
        }
    }
    expect_proved(driver, 1);
    leat_driver_destroy(driver);
}

Test(sql_keyed, reads_fields_of_the_value_and_of_both_states)
{
    leat_driver *driver = open_driver(
        PARAMS("state", "json_object('sum', coalesce(state.sum, 0) + amount, 'end', timestamp + 5)",
               "select", "SELECT key.id, amount, before.sum AS was, state.sum FROM record", "until",
               "state.end", "end", "SELECT state.sum, amount FROM record"));
    send_text(driver, "{\"id\":7}", "{\"amount\":2}");
    expect_output(driver, "{\"id\":7}", "{\"id\":7,\"amount\":2,\"was\":null,\"sum\":2}");
    send_text(driver, "{\"id\":7}", "{\"amount\":3}");
    expect_output(driver, "{\"id\":7}", "{\"id\":7,\"amount\":3,\"was\":2,\"sum\":5}");
    cr_assert_eq(leat_driver_send_text(driver, NULL, "{\"id\":7}", "{\"amount\":1}", 2000),
                 LEAT_OK);
    expect_output(driver, "{\"id\":7}", "{\"sum\":5,\"amount\":null}");
    expect_output(driver, "{\"id\":7}", "{\"id\":7,\"amount\":1,\"was\":null,\"sum\":1}");
    expect_proved(driver, 1);
    leat_driver_destroy(driver);
}

Test(sql_keyed, keeps_its_first_statement_when_a_later_one_names_many_fields)
{
    leat_driver *driver = open_driver(PARAMS(
        "state", "coalesce(state, 0) + a", "select",
        "SELECT state + coalesce(b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, "
        "x, y, z) AS sum FROM record"));
    send_text(driver, "k", "{\"a\":1,\"z\":10}");
    send_text(driver, "k", "{\"a\":2,\"j\":20}");
    expect_output(driver, "k", "{\"sum\":11}");
    expect_output(driver, "k", "{\"sum\":23}");
    leat_driver_destroy(driver);
}

/* Within coalesce(), SQLite computes what is otherwise computed without it. */
Test(sql_keyed, keeps_the_same_states_with_and_without_a_shortcut)
{
    static const char *const states[] = {
        "CASE WHEN state IS NULL OR n > state.n THEN value ELSE state END",
        "CASE WHEN state IS NULL THEN n WHEN n > state THEN n ELSE state END",
        "CASE WHEN n = 3 THEN NULL WHEN state IS NULL THEN 0 ELSE state + n END"};
    static const char *const numbers[] = {"2",     "1", "2.50", "1", "3",
                                          "\"5\"", "7", "null", "9", "4"};
    for (size_t i = 0; i < sizeof states / sizeof *states; i++) {
        char text[128];
        (void)snprintf(text, sizeof text, "CASE WHEN json_valid(1) THEN %s ELSE 0 END", states[i]);
        const char *select = "SELECT quote(state) AS value FROM record";
        leat_driver *plain = open_driver(PARAMS("state", states[i], "select", select));
        leat_driver *wrapped = open_driver(PARAMS("state", text, "select", select));
        for (size_t j = 0; j < sizeof numbers / sizeof *numbers; j++) {
            leat_record expected;
            (void)snprintf(text, sizeof text, "{\"n\":%s}", numbers[j]);
            send_text(plain, "k", text);
            send_text(wrapped, "k", text);
            cr_assert(leat_driver_read(wrapped, NULL, &expected));
            (void)snprintf(text, sizeof text, "%.*s", (int)expected.value.size,
                           (const char *)expected.value.data);
            expect_output(plain, "k", text);
        }
        leat_driver_destroy(plain);
        leat_driver_destroy(wrapped);
    }
}

Test(sql_keyed, a_missing_value_removes_no_state_in_silence)
{
    static const struct {
        const char *state, *record, *stored, *failure;
    } cases[] = {
        {"coalesce(state, 0) + n", "{}", "5", NULL},
        {"coalesce(state, 0) + n", "{\"n\":null}", "5", NULL},
        {"coalesce(state, 0) + (value->>'n')", "{}", "5", NULL},
        {"coalesce(state, 0) + n", NULL, NULL, NULL},
        {"CASE WHEN gone THEN NULL ELSE coalesce(state, 0) + n END", "{}", "5", NULL},
        {"CASE WHEN gone THEN NULL ELSE coalesce(state, 0) + n END", "{\"gone\":1}", NULL, NULL},
        {"CASE WHEN n > 0 THEN n END", "{\"n\":0}", NULL, NULL},
        {"CASE WHEN n > 0 THEN n END", "{}", "5", "would remove"},
        {"nullif(coalesce(state, 0) + coalesce(m, n), 0)", "{\"n\":-5}", NULL, NULL},
        {"max(coalesce(state, -1), n)", "{\"n\":null}", "5", NULL},
        {"coalesce(state + n, n)", "{}", "5", NULL},
        {"CASE WHEN state IS NULL THEN n ELSE state + n END", "{}", "5", NULL},
        {"json_object('sum', coalesce(state.sum + n, state.sum, n))", "{}", "{\"sum\":5}", NULL},
        {"json_object('step', n - state.last)", "{\"n\":6}", "{\"step\":null}", NULL},
        {"n", "{\"n\":null}", NULL, NULL},
        {"n", "{}", "5", "field n is absent"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        leat_driver *driver = open_driver(PARAMS("state", cases[i].state, "select", ""));
        send_text(driver, "k", "{\"n\":5}");
        if (cases[i].failure == NULL) {
            send_text(driver, "k", cases[i].record);
        } else {
            expect_bad_record(driver, "k", cases[i].record, cases[i].failure);
        }
        expect_stored(driver, "state", "k", cases[i].stored);
        leat_driver_destroy(driver);
    }
}

Test(sql_keyed, a_missing_field_that_would_wipe_a_part_of_the_state_fails)
{
    static const char *const states[] = {"json_object('sum', round(coalesce(state.sum, 0) + n))",
                                         "json_array(coalesce(state->>0, 0) + (value->>'n'))"};
    for (size_t i = 0; i < sizeof states / sizeof *states; i++) {
        leat_driver *driver = open_driver(PARAMS("state", states[i], "select", ""));
        send_text(driver, "k", "{\"n\":5}");
        expect_bad_record(driver, "k", "{}", "that part of the state would be lost");
        leat_driver_destroy(driver);
    }
}

Test(sql_keyed, the_end_warns_of_a_field_that_holds_the_value)
{
    leat_driver *driver = open_driver(PARAMS("state", "timestamp", "until", "state + 1", "end",
                                             "SELECT value AS last FROM record"));
    expect_warning(driver, "no_record:value", "always NULL");
    leat_driver_destroy(driver);
}

Test(sql_keyed, a_text_state_equals_as_a_text_and_orders_as_a_number)
{
    leat_driver *driver =
        open_driver(PARAMS("state", "max(coalesce(state, -1), v)", "select",
                           "SELECT ARRAY[state, v > before, v = before] AS value FROM record"));
    static const char *const steps[][2] = {{"{\"v\":\"9.0\"}", "[\"9.0\",null,null]"},
                                           {"{\"v\":\"9.00\"}", "[\"9.0\",false,false]"},
                                           {"{\"v\":\"10\"}", "[\"10\",true,false]"}};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        send_text(driver, "", steps[i][0]);
        expect_output(driver, "", steps[i][1]);
    }
    leat_driver_destroy(driver);
}

Test(sql_keyed, reads_the_states_that_have_no_mark)
{
    static const char *const cases[][2] = {
        {"12", "12"},         {"0.10000000000000001", "0.1"}, {"1.10", "1.1"},
        {"true", "\"true\""}, {"[draft]", "\"[draft]\""},     {"{\"a\": 1.10}", "{\"a\":1.10}"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        leat_driver *driver = open_driver(
            PARAMS("state", "state", "select", "SELECT to_json(before) AS value FROM record"));
        leat_driver_put(driver, "state", (leat_bytes){"k", 1},
                        (leat_bytes){cases[i][0], strlen(cases[i][0])});
        send_text(driver, "k", "v");
        expect_output(driver, "k", cases[i][1]);
        leat_driver_destroy(driver);
    }
}
