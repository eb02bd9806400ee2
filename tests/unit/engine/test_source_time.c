/* SPDX-License-Identifier: Apache-2.0 */
/* What a source takes for the time of a record, and what it refuses. */
#include "leat/json.h"
#include "topology/source_time.h"

#include <criterion/criterion.h>
#include <inttypes.h>
#include <string.h>

enum { OWN_MS = 5 };
static const int64_t now_ms = INT64_C(1714564800000); /* 2024-05-01T12:00:00Z */

static leat_record record;
static struct error error;
static bool has_time;
static struct warnings *warnings;

static enum status date(const struct config_source *source, const char *value)
{
    record =
        (leat_record){.value = {value, value == NULL ? 0 : strlen(value)}, .timestamp_ms = OWN_MS};
    error.text[0] = 0;
    return source_time(source, (struct source_reading){now_ms, has_time, warnings}, &record,
                       &error);
}

static void take(const char *value, int64_t ms)
{
    const struct config_source source = {.timestamp = "at"};
    cr_expect_eq(date(&source, value), STATUS_OK, "%s: %s", value, error.text);
    cr_expect_eq(record.timestamp_ms, ms, "%s: %" PRId64, value, record.timestamp_ms);
}

static void refuse(const char *value, const char *text)
{
    const struct config_source source = {.timestamp = "at"};
    cr_expect_eq(date(&source, value), STATUS_BAD_RECORD, "%s", value);
    cr_expect_eq(record.timestamp_ms, OWN_MS, "%s", value);
    cr_expect_not_null(strstr(error.text, text), "%s: %s", value, error.text);
}

Test(source_time, is_a_number_of_ms)
{
    take("{\"at\":0}", 0);
    take("{\"x\":1,\"at\":1714564800000,\"at\":7}", now_ms);
    take("{\"at\":\"1714564800000\"}", now_ms);
    take("{\"at\":1714564800000.75}", now_ms);
    take("{\"at\":1.7145648E12}", now_ms);
    take("{\"at\":\"01714564800000.\"}", now_ms);
}

Test(source_time, is_a_date_with_its_offset)
{
    take("{\"at\":\"2024-05-01T12:00:00Z\"}", now_ms);
    take("{\"at\":\"2024-05-01t14:00:00.2509+02:00\"}", now_ms + 250);
    take("{\"at\":\"2024-05-01 04:30:00-07:30\"}", now_ms);
    take("{\"at\":\"1970-01-01T00:00:00Z\"}", 0);
    take("{\"at\":\"2000-02-29T00:00:00Z\"}", INT64_C(951782400000));
    take("{\"at\":\"2016-12-31T23:59:60Z\"}", INT64_C(1483228800000));
    take("{\"at\":\"9999-12-31T23:59:59.999Z\"}", INT64_C(253402300799999));
    take("{\"at\":\"2024-05-01T12:00:00\\u005a\"}", now_ms);
}

Test(source_time, stays_with_a_null_value)
{
    take(NULL, OWN_MS);
}

Test(source_time, may_lie_in_a_deeper_field)
{
    const struct config_source source = {.timestamp = "meta.at"};
    cr_expect_eq(date(&source, "{\"at\":1,\"meta\":{\"at\":2}}"), STATUS_OK);
    cr_expect_eq(record.timestamp_ms, 2);
}

Test(source_time, is_named_by_a_path_or_else_by_the_exact_name)
{
    static const struct {
        const char *name, *value;
    } cases[] = {{"$.events[1].\"seen at\"", "{\"events\":[{\"seen at\":1},{\"seen at\":2}]}"},
                 {"a.b", "{\"a.b\":2}"},
                 {"a.b", "{\"a.b\":1,\"a\":{\"b\":2}}"},
                 {"@timestamp", "{\"\\u0040timestamp\":2}"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct config_source source = {.timestamp = cases[i].name};
        cr_expect_eq(date(&source, cases[i].value), STATUS_OK, "%s", error.text);
        cr_expect_eq(record.timestamp_ms, 2, "%s", cases[i].value);
    }
}

Test(source_time, refuses_what_looks_like_seconds_until_the_partition_has_a_time)
{
    const char *cure = "looks like seconds: set \"timestamp_unit\"";
    refuse("{\"at\":1000000000}", cure);
    refuse("{\"at\":\"1714564800\"}", cure);
    refuse("{\"at\":1.7145648E9}", cure);
    refuse("{\"at\":9999999999.5}", cure);
    take("{\"at\":999999999}", 999999999);
    take("{\"at\":10000000000}", INT64_C(10000000000));
    take("{\"at\":\"1970-01-21T00:00:00Z\"}", 1728000000);
    const struct config_source source = {.timestamp = "at", .timestamp_unit = LEAT_TIME_MS};
    cr_expect_eq(date(&source, "{\"at\":1714564800}"), STATUS_OK);
    has_time = true;
    take("{\"at\":1714564800}", 1714564800);
}

Test(source_time, warns_of_a_small_number_without_a_unit)
{
    struct config_source source = {.name = "in", .timestamp = "at"};
    warnings = warnings_create();
    cr_expect_eq(date(&source, "{\"at\":10000000000}"), STATUS_OK);
    cr_expect_eq(date(&source, "{\"at\":\"1970-01-01T00:00:01Z\"}"), STATUS_OK);
    cr_expect_eq(date(&source, "{\"at\":1714564800}"), STATUS_BAD_RECORD);
    source.timestamp_unit = LEAT_TIME_MS;
    cr_expect_eq(date(&source, "{\"at\":5}"), STATUS_OK);
    cr_expect_null(warnings_find(warnings, "in", "timestamp_unit"));
    source.timestamp_unit = LEAT_TIME_NO_UNIT;
    cr_expect_eq(date(&source, "{\"at\":20240501}"), STATUS_OK);
    const char *text = warnings_find(warnings, "in", "timestamp_unit");
    cr_assert_not_null(text);
    cr_expect_not_null(strstr(text, "20240501, which as milliseconds is a time in 1970"));
    warnings_destroy(warnings);
}

Test(source_time, names_the_key_that_would_read_it)
{
    refuse("{\"at\":\"2019-03-23 20:21:09\"}", "set \"timestamp_zone\"");
    refuse("{\"at\":\"2019-03-23\"}", "set \"timestamp_zone\"");
    refuse("{\"at\":\"03/23/2019 08:21 PM\"}", "need \"timestamp_format\"");
    refuse("{\"at\":\"1969-12-31T23:59:59Z\"}", "before 1970");
    refuse("time,place", "it begins with \"time,place\"");
    const struct config_source source = {.timestamp = "at", .timestamp_format = "%Y%m%d"};
    cr_expect_eq(date(&source, "{\"at\":20241301}"), STATUS_BAD_RECORD);
    cr_expect_str_eq(
        error.text,
        "timestamp \"at\": expected a date of timestamp_format \"%Y%m%d\", found 20241301");
}

Test(source_time, refuses_what_is_no_time)
{
    static const char *const dates[] = {"yesterday",
                                        "2024-05-01T12:00:00",
                                        "2024-05-01",
                                        "2024-13-01T12:00:00Z",
                                        "",
                                        "2023-02-29T12:00:00Z",
                                        "2024-04-31T12:00:00Z",
                                        "2024-05-00T12:00:00Z",
                                        "-1",
                                        "2024-05-01T24:00:00Z",
                                        "2024-05-01T12:60:00Z",
                                        "2024-05-01T12:00:61Z",
                                        "2024-5-1T12:0:0Z",
                                        "2024-05-01T12:00:00.Z",
                                        "2024-05-01T12:00:00+2",
                                        "1969-12-31T23:59:59Z",
                                        "1714564800000 ",
                                        "2024-05-01T12:00:00Zx",
                                        "99999999999999999999"};
    for (size_t i = 0; i < sizeof dates / sizeof *dates; i++) {
        char value[100];
        char found[100];
        (void)snprintf(value, sizeof value, "{\"at\":\"%s\"}", dates[i]);
        (void)snprintf(found, sizeof found, "found \"%s\"", dates[i]);
        refuse(value, found);
    }
    refuse("{\"at\":-5}", "timestamp \"at\": expected ms since 1970 or a date like "
                          "\"2024-05-01T12:00:00Z\", found -5");
    refuse("{\"at\":1e19}", "found 1e19; the number is too large");
    refuse("{\"at\":null}", "found null");
    refuse("{\"at\":{}}", "found {}");
    refuse("{\"on\":1}", "found nothing");
    refuse("[1]", "found nothing");
    refuse("", "the value is not JSON at byte 0");
    refuse("at 5", "the value is not JSON at byte 0");
}

Test(source_time, may_not_be_too_far_ahead)
{
    struct config_source source = {.name = "in", .timestamp = "at", .max_ahead_ms = 1000};
    cr_expect(source_time_used(&source));
    cr_expect_eq(date(&source, "{\"at\":1714564801000}"), STATUS_OK);
    cr_expect_eq(date(&source, "{\"at\":1714564801001}"), STATUS_BAD_RECORD);
    cr_expect_str_eq(error.text,
                     "timestamp 1714564801001 ms is 1001 ms ahead of the clock, which is more than "
                     "max_ahead; if such times are meant, write \"max_ahead\": \"0ms\" on \"in\"");
    cr_expect_eq(date(&source, "{\"at\":1714564801001000}"), STATUS_BAD_RECORD);
    cr_expect_not_null(strstr(error.text, "max_ahead; if the number counts a finer unit, set "
                                          "\"timestamp_unit\" of the source"));
    cr_expect_eq(record.timestamp_ms, OWN_MS);
    source.timestamp = NULL;
    cr_expect_eq(date(&source, "no JSON"), STATUS_OK, "its own time is good");
    source.max_ahead_ms = 0;
    cr_expect_not(source_time_used(&source));
}
