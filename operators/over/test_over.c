/* SPDX-License-Identifier: Apache-2.0 */
#include "test_expect.h"

#include <stdio.h>
#include <stdlib.h>

#define FRAME(from, to) " OVER (ROWS BETWEEN " from " PRECEDING AND " to ") AS "
#define CURRENT "CURRENT ROW"
#define BEFORE "1 PRECEDING"

static void send_at(leat_driver *driver, const char *key, const char *value, int64_t time_ms)
{
    cr_assert_eq(leat_driver_send_text(driver, NULL, key, value, time_ms), LEAT_OK, "%s",
                 leat_driver_error(driver));
}

/* `columns` is a JSON array. The parameters of open_driver would be cut at each comma. */
static leat_driver *load_driver(const char *columns, const char *ttl)
{
    char path[] = P_tmpdir "/leat-over.XXXXXX";
    FILE *file = fdopen(mkstemp(path), "w");
    cr_assert_not_null(file);
    (void)fprintf(file,
                  "{\"application\": \"t\", \"sources\": {\"in\": {\"topic\": \"in\"}},"
                  "\"operators\": {\"test\": {\"use\": \"over\", \"from\": \"in\", "
                  "\"order\": \"arrival\", \"params\": {\"columns\": %s, \"ttl\": \"%s\"}}},"
                  "\"sinks\": {\"out\": {\"topic\": \"out\", \"from\": \"test\"}}}",
                  columns, ttl);
    cr_assert_eq(fclose(file), 0);
    leat_driver *driver = leat_driver_load(path);
    cr_assert_eq(remove(path), 0);
    return driver;
}

/* Each step is the JSON of the field x, and that of the column y. */
static void expect_steps(const char *column, const char *const *steps)
{
    char columns[256], value[256], result[512];
    (void)snprintf(columns, sizeof columns, "[\"%s\"]", column);
    leat_driver *driver = load_driver(columns, "0ms");
    for (; *steps != NULL; steps += 2) {
        (void)snprintf(value, sizeof value, "{\"x\":%s}", steps[0]);
        (void)snprintf(result, sizeof result, "{\"x\":%s,\"y\":%s}", steps[0], steps[1]);
        send_text(driver, "k", value);
        expect_output(driver, "k", result);
    }
    leat_driver_destroy(driver);
}

Test(over, lag_keeps_kinds_and_digits)
{
    expect_steps("lag(x) AS y", PARAMS("1.10", "null", "\"7\"", "1.10", "true", "\"7\"", "[1,{}]",
                                       "true", "\"\"", "[1,{}]", "12345678901234567890123", "\"\"",
                                       "0", "12345678901234567890123"));
    expect_steps("LAG(coalesce(x, 'a,)'), 0) as y", PARAMS("1.10", "1.10", "null", "\"a,)\""));
}

Test(over, the_default_stands_for_a_missing_row_and_not_for_null)
{
    expect_steps("lag(x, 2, x * 10) AS y",
                 PARAMS("null", "null", "2", "20", "3", "null", "4", "2"));
}

Test(over, sums_are_exact)
{
    expect_steps("sum(x)" FRAME("1", CURRENT) "y",
                 PARAMS("0.1", "0.1", "0.2", "0.3", "-1e25", "-9999999999999999999999999.8",
                        "\"1\"", "-9999999999999999999999999", "null", "1", "null", "null"));
    expect_steps("avg(x)" FRAME("UNBOUNDED", CURRENT) "y",
                 PARAMS("1", "1", "0", "0.5", "1", "0.666666667"));
}

Test(over, extremes_take_numbers_times_and_texts)
{
    expect_steps("max(x)" FRAME("2", CURRENT) "y", PARAMS("9", "9", "1e1", "1e1", "9.50", "1e1"));
    expect_steps("min(x)" FRAME("2", CURRENT) "y",
                 PARAMS("\"7\"", "\"7\"", "\"10\"", "\"10\"", "\"\"", "\"\""));
    expect_steps("max(x)" FRAME("2", CURRENT) "y",
                 PARAMS("\"2024-05-01T09:00:00Z\"", "\"2024-05-01T09:00:00Z\"",
                        "\"2024-05-01T10:00:00+02:00\"", "\"2024-05-01T09:00:00Z\""));
}

Test(over, a_text_among_numbers_fails)
{
    leat_driver *driver = open_driver(PARAMS("columns", "max(x)" FRAME("1", CURRENT) "y"));
    send_text(driver, "k", "{\"x\":\"n/a\"}");
    expect_output(driver, "k", "{\"x\":\"n/a\",\"y\":\"n/a\"}");
    expect_bad_record(driver, "k", "{\"x\":1}", "both numbers and the value \"n/a\"");
    send_text(driver, "k", "{\"x\":null}");
    expect_output(driver, "k", "{\"x\":null,\"y\":\"n/a\"}");
    send_text(driver, "k", "{\"x\":1}");
    expect_output(driver, "k", "{\"x\":1,\"y\":1}");
    expect_bad_record(driver, "k", "{\"x\":\"7\"}", "TRY_CAST(x AS DOUBLE)");
    leat_driver_destroy(driver);
}

Test(over, a_text_fails_if_it_would_be_among_numbers_in_the_next_frame)
{
    leat_driver *driver = open_driver(PARAMS("columns", "min(x)" FRAME("2", BEFORE) "y"));
    send_text(driver, "k", "{\"x\":1}");
    expect_output(driver, "k", "{\"x\":1,\"y\":null}");
    expect_bad_record(driver, "k", "{\"x\":\"a\"}", "both numbers and the value \"a\"");
    send_text(driver, "k", "{\"x\":null}");
    expect_output(driver, "k", "{\"x\":null,\"y\":1}");
    send_text(driver, "k", "{\"x\":\"a\"}");
    expect_output(driver, "k", "{\"x\":\"a\",\"y\":1}");
    leat_driver_destroy(driver);
}

Test(over, passes_any_object_and_tombstones)
{
    leat_driver *driver = open_driver(PARAMS("columns", "count(*)" FRAME("5", BEFORE) "`a \"b`"));
    send_text(driver, "", " { \n} ");
    expect_output(driver, "", " {\"a \\\"b\":0}");
    send_text(driver, "", NULL);
    expect_output(driver, "", NULL);
    send_text(driver, "", "{\"z\": {} }\n");
    expect_output(driver, "", "{\"z\": {},\"a \\\"b\":1}");
    leat_driver_destroy(driver);
}

Test(over, a_failed_record_is_not_a_row)
{
    leat_driver *driver = open_driver(PARAMS(
        "columns", "lag(x) AS y,sum(x)" FRAME("1", CURRENT) "s,min(z)" FRAME("1", CURRENT) "m"));
    send_text(driver, "k", "{\"x\":9e28}");
    expect_output(driver, "k",
                  "{\"x\":9e28,\"y\":null,\"s\":90000000000000000000000000000,\"m\":null}");
    expect_bad_record(driver, "k", "{\"x\":9e28}", "would have more than 29 digits");
    expect_bad_record(driver, "k", "{\"x\":\"a\"}", "sum needs a number");
    expect_bad_record(driver, "k", "{\"z\":[1]}", "min needs a number, a time or a text");
    expect_bad_record(driver, "k", "{\"s\":null}", "has a field of this name already");
    expect_bad_record(driver, "k", "[1]", "not a JSON object");
    expect_bad_record(driver, "k", "{\"x\":1", "JSON");
    expect_bad_record(driver, NULL, "{}", "the key is null");
    send_text(driver, "k", "{\"x\":-9e28}");
    expect_output(driver, "k", "{\"x\":-9e28,\"y\":9e28,\"s\":0,\"m\":null}");
    expect_proved(driver, 1);
    leat_driver_destroy(driver);
}

Test(over, refuses_other_columns)
{
    static const char *const cases[][2] = {
        {"[\"lead(x) AS y\"]", "expected lag, count, sum, avg, stddev, min or max at \"lead"},
        {"[\"lag(x)\"]", "expected AS and a name at its end"},
        {"[\"lag() AS y\"]", "expected an expression"},
        {"[\"lag(x, 100001) AS y\"]", "a number of rows from 0 to 100000"},
        {"[\"lag(x, -1) AS y\"]", "a number of rows from 0 to 100000"},
        {"[\"lag(x) AS y z\"]", "the end of the column"},
        {"[\"lag(nosuch(x)) AS y\"]", "nosuch"},
        {"[\"sum(x) AS y\"]", "expected OVER (ROWS BETWEEN"},
        {"[\"sum(x)" FRAME("0", BEFORE) "y\"]", "a number of rows from 1 to"},
        {"[\"sum(x)" FRAME("3", "1 FOLLOWING") "y\"]", "CURRENT ROW or 1 PRECEDING"},
        {"[\"lag(x) AS y\", \"lag(z) AS y\"]", "two columns have the name \"y\""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        leat_driver *driver = load_driver(cases[i][0], "0ms");
        const char *error = leat_driver_error(driver);
        cr_assert_not_null(strstr(error, cases[i][1]), "\"%s\" lacks \"%s\"", error, cases[i][1]);
        leat_driver_destroy(driver);
    }
}

Test(over, forgets_a_key_ttl_after_its_newest_row)
{
    leat_driver *driver = open_driver(PARAMS("columns", "lag(x) AS y", "ttl", "10ms"));
    send_at(driver, "k", "{\"x\":1}", 100);
    send_at(driver, "k", "{\"x\":2}", 109);
    send_at(driver, "k", "{\"x\":3}", 118);
    send_at(driver, "k", "{\"x\":4}", 128);
    expect_output(driver, "k", "{\"x\":1,\"y\":null}");
    expect_output(driver, "k", "{\"x\":2,\"y\":1}");
    expect_output(driver, "k", "{\"x\":3,\"y\":2}");
    expect_output(driver, "k", "{\"x\":4,\"y\":null}");
    cr_assert_eq(leat_driver_watermark(driver, 200), LEAT_OK);
    cr_assert_eq(leat_driver_count(driver, "keyed_state"), 0);
    cr_assert_eq(leat_driver_count(driver, "keyed_items"), 0);
    cr_assert_eq(leat_driver_timer_count(driver), 0);
    expect_proved(driver, 2);
    leat_driver_destroy(driver);
}

/* ---- Against a model that computes each frame anew ---- */

enum { KEYS = 3, STEPS = 150, NONE = -100, TTL_MS = 12 };

struct model {
    int values[STEPS], count; /* NONE stands for NULL. */
    int64_t newest_ms;
};

static unsigned draw(unsigned *seed, unsigned below)
{
    *seed = *seed * 1103515245U + 12345U;
    return (*seed >> 16) % below;
}

static const char *json_of(int value, char text[16])
{
    (void)snprintf(text, 16, "%d", value);
    return value == NONE ? "null" : text;
}

static void model_result(const struct model *model, int rows, bool has_current, char result[256])
{
    int row = model->count - 1, all = 0, count = 0, sum = 0, min = NONE, max = NONE;
    for (int i = rows < 0 || rows > row ? 0 : row - rows; i < row + has_current; i++, all++) {
        int value = model->values[i];
        if (value != NONE) {
            min = count == 0 || value < min ? value : min;
            max = count == 0 || value > max ? value : max;
            sum += value;
            count++;
        }
    }
    int back = rows < 0 ? 1 : rows;
    char texts[5][16];
    (void)snprintf(texts[0], sizeof texts[0], "%d", sum);
    (void)snprintf(result, 256, "{\"x\":%s,\"l\":%s,\"n\":%d,\"c\":%d,\"s\":%s,\"a\":%s,\"z\":%s}",
                   json_of(model->values[row], texts[1]),
                   json_of(row < back ? 77 : model->values[row - back], texts[2]), all, count,
                   count == 0 ? "null" : texts[0], json_of(min, texts[3]), json_of(max, texts[4]));
}

static leat_driver *open_frames(int rows, bool has_current, bool expires)
{
    char from[16], frame[80], columns[1024];
    (void)snprintf(frame, sizeof frame, "OVER (ROWS BETWEEN %s PRECEDING AND %s)",
                   rows < 0 ? "UNBOUNDED" : json_of(rows, from), has_current ? CURRENT : BEFORE);
    (void)snprintf(columns, sizeof columns,
                   "[\"lag(x, %d, 77) AS l\", \"count(*) %s AS n\", \"count(x) %s AS c\", "
                   "\"sum(x) %s AS s\", \"min(x) %s AS a\", \"max(x + 0) %s AS z\"]",
                   rows < 0 ? 1 : rows, frame, frame, frame, frame, frame);
    return load_driver(columns, expires ? "12ms" : "0ms");
}

static void compare_with_model(unsigned seed, int rows, bool has_current, bool expires)
{
    leat_driver *driver = open_frames(rows, has_current, expires);
    struct model models[KEYS] = {0};
    int64_t now_ms = 1000;
    for (int step = 0; step < STEPS; step++) {
        char key[] = {(char)('a' + draw(&seed, KEYS)), 0}, text[16], value[32], result[256];
        struct model *model = &models[key[0] - 'a'];
        now_ms += draw(&seed, 4);
        model->count = expires && now_ms - model->newest_ms >= TTL_MS ? 0 : model->count;
        model->newest_ms = now_ms;
        int x = draw(&seed, 4) == 0 ? NONE : (int)draw(&seed, 21) - 10;
        model->values[model->count++] = x;
        (void)snprintf(value, sizeof value, "{\"x\":%s}", json_of(x, text));
        send_at(driver, key, value, now_ms);
        model_result(model, rows, has_current, result);
        expect_output(driver, key, result);
        if (draw(&seed, 40) == 0) {
            cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
        }
    }
    expect_nothing(driver);
    expect_proved(driver, seed);
    leat_driver_destroy(driver);
}

Test(over, equals_the_model_through_restarts)
{
    static const int rows[] = {-1, 1, 2, 7};
    for (unsigned i = 0; i < 2 * sizeof rows / sizeof *rows; i++) {
        compare_with_model(i + 1, rows[i / 2], i % 2 == 0, i % 3 == 0);
    }
    compare_with_model(99, 0, true, false);
}
