/* SPDX-License-Identifier: Apache-2.0 */
#include "test_select.h"

#define ORDER                                                                                      \
    "{\"id\":\"o1\",\"customer\":\"c1\",\"status\":\"paid\",\"amount\":1250.50,"                   \
    "\"items\":[{\"sku\":\"s1\",\"n\":1},{\"sku\":\"s2\",\"n\":20}]}"

enum { TIME = 1700000000 }; /* 2023-11-14 22:13:20 */

Test(sql, filters_and_gives_a_new_key)
{
    leat_driver *driver =
        open_select("SELECT value->>'customer' AS key FROM record WHERE value->>'status' = 'paid'");
    leat_record rest;
    send_text(driver, "o1", ORDER);
    expect_output(driver, "c1", ORDER);
    send_text(driver, "o2", "{\"status\":\"open\"}");
    expect_nothing(driver);
    cr_assert(leat_driver_read(driver, "rest", &rest));
    expect_bytes(rest.key, "o2");
    expect_bytes(rest.value, "{\"status\":\"open\"}");
    cr_assert_not(leat_driver_read(driver, "rest", &rest));
    leat_driver_destroy(driver);
}

Test(sql, explodes_a_list_in_order)
{
    leat_driver *driver = open_select(
        "SELECT i.value->>'sku' AS key, json_object('order', r.value->'id', 'n', i.value->'n') AS "
        "value\nFROM record r, json_each(r.value, '$.items') i");
    send_text(driver, "c1", ORDER);
    expect_output(driver, "s1", "{\"order\":\"o1\",\"n\":1}");
    expect_output(driver, "s2", "{\"order\":\"o1\",\"n\":20}");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(sql, keeps_numbers_and_untouched_fields_as_they_are)
{
    const char *numbers = "{\"a\":1250.50,\"b\":12345678901234567890,\"c\":0.1234567890123456789}";
    expect_row("SELECT json_object('x', value->'a', 'y', value->'b', 'z', value->'c') AS value "
               "FROM record",
               numbers, "k1",
               "{\"x\":1250.50,\"y\":12345678901234567890,\"z\":0.1234567890123456789}");
    expect_row("SELECT json_set(value, '$.n', 1) AS value FROM record",
               "{\"a\":1E5,\"b\":-0.0,\"c\":\"\\u00e9\",\"d\":1.10}", "k1",
               "{\"a\":1E5,\"b\":-0.0,\"c\":\"\\u00e9\",\"d\":1.10,\"n\":1}");
    expect_row("SELECT json_remove(value, '$.a') AS value FROM record", numbers, "k1",
               "{\"b\":12345678901234567890,\"c\":0.1234567890123456789}");
    expect_row("SELECT json_patch(value, '{\"a\":null}') AS value FROM record", numbers, "k1",
               "{\"b\":12345678901234567890,\"c\":0.1234567890123456789}");
    expect_row("SELECT value->>'a' AS key, value->'a' AS value FROM record", "{\"a\":1.50,\"a\":2}",
               "1.5", "1.50"); /* the first of two */
}

Test(sql, makes_bytes_of_every_type)
{
    expect_row("SELECT 7 AS key, 1.0 AS value", "", "7", "1.0");
    expect_row("SELECT NULL AS key, '' AS value", "", NULL, "");
    expect_row("SELECT x'' AS key, x'4142' AS value", "", "", "AB");
    expect_row("SELECT typeof(key) AS key, typeof(value) AS value FROM record", "\xc3\xa4", "text",
               "text");
    const char *const blobs[] = {"\xc3",         "\xc0\x80",         "\xed\xa0\x80",
                                 "12345678\xff", "\xf4\x90\x80\x80", "\xe4\xb8("};
    for (size_t i = 0; i < sizeof blobs / sizeof blobs[0]; i++) {
        expect_row("SELECT typeof(value) AS key FROM record", blobs[i], "blob", blobs[i]);
    }
    leat_driver *driver =
        open_select("SELECT typeof(key) AS key, typeof(value) AS value FROM record");
    leat_record record = {.value = {"12345678\0", 9}, .timestamp_ms = 1};
    cr_assert_eq(leat_driver_send(driver, NULL, &record), LEAT_OK);
    expect_output(driver, "null", "blob");
    leat_driver_destroy(driver);
}

static int64_t timestamp_of(const char *select, int64_t timestamp_ms)
{
    leat_driver *driver = open_select(select);
    leat_record record;
    cr_assert_eq(leat_driver_send_text(driver, NULL, "a", "{}", timestamp_ms), LEAT_OK);
    cr_assert(leat_driver_read(driver, NULL, &record));
    leat_driver_destroy(driver);
    return record.timestamp_ms;
}

Test(sql, sets_the_timestamp)
{
    cr_assert_eq(timestamp_of("SELECT key FROM record", 1000), 1000);
    cr_assert_eq(timestamp_of("SELECT * FROM record", 1000), 1000);
    cr_assert_eq(timestamp_of("SELECT 0 AS timestamp", 1000), 1000);
    cr_assert_eq(timestamp_of("SELECT timestamp + 5 AS timestamp FROM record", 1000), 1005);
    cr_assert_eq(timestamp_of("SELECT NULL AS timestamp", 1000), -1);
    cr_assert_eq(timestamp_of("SELECT coalesce(timestamp, 7) AS timestamp FROM record", -1), 7);
    const char *expected = "expected an INTEGER of ms since 1970, or NULL";
    expect_bad("SELECT -1 AS timestamp", "", expected);
    expect_bad("SELECT 1.0 AS timestamp", "", expected);
    expect_bad("SELECT '5' AS timestamp", "", "timestamp is \"5\"");
}

Test(sql, fails_a_timestamp_that_looks_like_seconds)
{
    expect_bad("SELECT 1700000000 AS timestamp", "", "multiply it by 1000");
    cr_assert_eq(timestamp_of("SELECT to_timestamp(1700000000 / 1000.0) AS timestamp", 1),
                 1700000000);
    cr_assert_eq(timestamp_of("SELECT timestamp + 5 AS timestamp FROM record", 1700000000),
                 1700000005);
}

Test(sql, fails_a_record_whose_headers_are_not_all_texts)
{
    leat_driver *driver = open_select("SELECT headers() AS value FROM record");
    const leat_header headers[] = {{"trace", {"\xff", 1}}};
    leat_record record = {.headers = headers, .header_count = 1, .timestamp_ms = 1};
    cr_assert_eq(leat_driver_send(driver, NULL, &record), LEAT_ERR_RECORD);
    cr_assert_not_null(strstr(leat_driver_error(driver), "\"trace\" is not text"));
    leat_driver_destroy(driver);
}

Test(sql, replaces_and_removes_headers)
{
    leat_driver *driver =
        open_select("SELECT header('a') AS key, header('none') AS value, 'new' AS \"header.a\", "
                    "NULL AS \"header.b\", 5 AS \"header.n\" FROM record");
    const leat_header headers[] = {
        {"a", {"1", 1}}, {"b", {"2", 1}}, {"c", {NULL, 0}}, {"a", {"4", 1}}};
    leat_record record = {.headers = headers, .header_count = 4, .timestamp_ms = 1};
    leat_record out;
    cr_assert_eq(leat_driver_send(driver, NULL, &record), LEAT_OK);
    cr_assert(leat_driver_read(driver, NULL, &out));
    expect_bytes(out.key, "4");
    expect_bytes(out.value, NULL);
    cr_assert_eq(out.header_count, 3);
    cr_assert_str_eq(out.headers[0].name, "c");
    expect_bytes(out.headers[0].value, NULL);
    cr_assert_str_eq(out.headers[1].name, "a");
    expect_bytes(out.headers[1].value, "new");
    cr_assert_str_eq(out.headers[2].name, "n");
    expect_bytes(out.headers[2].value, "5");
    leat_driver_destroy(driver);
}

Test(sql, hides_where_the_record_came_from)
{
    expect_row("SELECT topic || partition || offset AS key FROM record", "v", "in00", "v");
    expect_row("SELECT * FROM record", "v", "k1", "v");
}

Test(sql, has_the_functions_that_sqlite_lacks)
{
    /* As Kafka's Java client has them; test_hash.c tells where from. */
    expect_row("SELECT hash('21') AS key, hash('foobar') AS value", "", "1173551340", "1357151166");
    expect_row("SELECT hash('a-little-bit-long-string') AS key, hash(NULL) AS value", "",
               "1161502112", NULL);
    expect_row("SELECT key REGEXP '^k[0-9]+$' AS key, 'ab' REGEXP 'c|d' AS value FROM record", "",
               "1", "false");
    expect_row("SELECT regexp_extract(value, '([a-z]+)-([0-9]+)', 2) AS key, "
               "regexp_extract(value, '[0-9]', 0) AS value FROM record",
               "ab-12", "12", "1");
    expect_row(
        "SELECT regexp_extract('a', '(b)|a', 1) AS key, regexp_extract('a', 'b', 0) AS value", "",
        NULL, NULL);
    expect_row("SELECT split_part(value, '::', 2) AS key, split_part(value, '::', 3) AS value FROM "
               "record",
               "a::b::c", "b", "c");
    expect_row("SELECT split_part('a,b', ',', 3) AS key, split_part('a,b', ';', 1) AS value", "",
               "", "a,b");
    expect_wrong("SELECT split_part('a', ',', 0) AS key", "from 1 on");
    expect_wrong("SELECT regexp_extract('a', 'a', 1) AS key", "no group of that number");
    expect_wrong("SELECT 'a' REGEXP '[' AS key", "\"[\" is not a regular");
}

Test(sql, takes_patterns_from_the_record)
{
    leat_driver *driver = open_select("SELECT key REGEXP value AS value FROM record");
    char pattern[] = "^a$";
    for (int round = 0; round < 2; round++) { /* more than are kept compiled */
        for (int letter = 'a'; letter <= 'z'; letter++) {
            pattern[1] = (char)letter;
            send_text(driver, "m", pattern);
            expect_output(driver, "m", letter == 'm' ? "true" : "false");
        }
    }
    leat_driver_destroy(driver);
}

Test(sql, takes_the_present_time_from_the_record)
{
    leat_driver *driver = open_select("SELECT datetime('now') AS key, CURRENT_TIMESTAMP || "
                                      "unixepoch() || strftime('%s') AS value");
    cr_assert_eq(leat_driver_send_text(driver, NULL, NULL, NULL, TIME * INT64_C(1000)), LEAT_OK);
    expect_output(driver, "2023-11-14 22:13:20", "2023-11-14 22:13:2017000000001700000000");
    cr_assert_eq(leat_driver_send_text(driver, NULL, NULL, NULL, -1), LEAT_OK);
    expect_output(driver, "1970-01-01 00:00:00", "1970-01-01 00:00:0000");
    leat_driver_destroy(driver);
}

Test(sql, refuses_what_gives_another_result_next_time)
{
    const char *const calls[] = {"random()",
                                 "randomblob(4)",
                                 "changes()",
                                 "total_changes()",
                                 "last_insert_rowid()",
                                 "load_extension('x')",
                                 "fts3_tokenizer('simple')"};
    char select[100];
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        (void)snprintf(select, sizeof select, "SELECT %s AS key", calls[i]);
        expect_wrong(select, "no such function");
    }
    expect_wrong("SELECT datetime(1, 'localtime') AS key", "time zone");
    expect_wrong("SELECT datetime(1, 'UTC') AS key", "time zone");
}

Test(sql, refuses_all_but_one_select)
{
    const char *const others[] = {"",
                                  " -- nothing",
                                  "ATTACH ':memory:' AS x",
                                  "PRAGMA user_version",
                                  "CREATE TABLE t(a)",

                                  "BEGIN",
                                  "VACUUM",
                                  "VACUUM INTO '/nowhere/x'",
                                  "EXPLAIN SELECT key FROM record",
                                  "EXPLAIN QUERY PLAN SELECT key FROM record",
                                  "SELECT 1 AS key; SELECT 2 AS key",
                                  "SELECT 1 AS key; nonsense"};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        expect_wrong(others[i], "expected one SELECT");
    }
    expect_wrong("DELETE FROM record", "may not be modified");
    expect_wrong("SELECT sql AS key FROM sqlite_stmt", "select: ");
    expect_wrong("SELECT user_version AS key FROM pragma_user_version", "select: ");
    expect_row("WITH two(n) AS (VALUES (1), (2)) SELECT count(*) AS key FROM two", "v", "2", "v");
    expect_wrong("SELECT ? AS key", "a parameter (\"?\") has no value here");
    expect_row("SELECT 1 AS key; ; -- the end", "v", "1", "v");
}

Test(sql, names_what_is_wrong_and_where)
{
    expect_wrong("SELECT *, 1 AS value FROM record", "two columns are called \"value\"");
    expect_wrong("SELECT 1 AS \"header.\"", "column \"header.\" names no header");
    expect_wrong(
        "SELECT key,\n  record.valu FROM record",
        "no such column: record.valu, at line 2, column 3; the most similar name is value");
    expect_wrong("SELECT \"kay\" AS key FROM record", ", at line 1, column 8");
    expect_wrong("SELECT record.state AS key FROM record", "no such column: record.state");
    expect_bad("SELECT value->>'a' AS key FROM record", "{\"a\":", "select: malformed JSON");
}

Test(sql, ends_what_takes_too_long_or_grows_too_large)
{
    /* A join takes its steps without the allocations of a recursion, which are slow under ASan. */
    expect_bad("WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c), "
               "d(n) AS MATERIALIZED (SELECT 1 UNION ALL SELECT n + 1 FROM d WHERE n < 1000) "
               "SELECT max(c.n + d.n) AS key FROM c CROSS JOIN d",
               "", "ended after 100 million steps");
    expect_bad("SELECT zeroblob(32 * 1024 * 1024 + 1) AS key", "", "string or blob too big");
}

Test(sql, counts_the_steps_of_each_record_apart)
{
    leat_driver *driver =
        open_select("WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM "
                    "c WHERE n < 3400) SELECT max(a.n + b.n) AS key FROM c a, c b");
    for (int i = 0; i < 2; i++) { /* each takes about 70 million */
        send_text(driver, "a", "b");
        expect_output(driver, "6800", "b");
    }
    leat_driver_destroy(driver);
}

#define ESCAPED "{\"gr\\u00f6\\u00dfe\" :7,\"a\":{\"km\\/h\":[{\"\\u006e\":3}],\"\\u00e4\":1}}"

Test(sql, compares_names_after_unescaping_and_keeps_the_bytes_of_the_value)
{
    expect_row("SELECT value->>'größe' AS key, value FROM record", ESCAPED, "7", ESCAPED);
    expect_row("SELECT length(value) AS value FROM record WHERE(value)->>'größe' = 7",
               "{\"gr\\u00f6\\u00dfe\":7}", "k1", "21");
    expect_row("SELECT json_extract(r.value, '$.größe') AS key, i.value->>'n' AS value "
               "FROM record r, json_each(r.value /* ) */, '$.a.\"km/h\"') i",
               ESCAPED, "7", "3");
    expect_row("SELECT json_remove(value->'a', '$.\"km/h\"') AS value FROM record", ESCAPED, "k1",
               "{\"\\u00e4\":1}");
    expect_row("SELECT CAST(value AS TEXT)->>key AS value FROM record", "{\"k\\u0031\":5}", "k1",
               "5");
}

Test(sql, warns_of_a_field_of_the_record_that_none_has)
{
    leat_driver *driver = open_select(
        "SELECT r.value->>'custmer' AS key, json_extract(r.value, '$.Amount') AS value, "
        "(SELECT sum(value->>'n') FROM json_each(r.value, '$.items')) AS \"header.n\" FROM record "
        "r "
        "WHERE r.value->'items'->'[0]'->>'sku' = 's1' AND r.value->>'$.items[#-1].n' > 0");
    send_text(driver, "k1", ORDER);
    leat_driver_end(driver);
    expect_warning(driver, "field:custmer", "the most similar name is customer");
    expect_warning(driver, "field:Amount", "the most similar name is amount");
    expect_warning(driver, "field:n", NULL);
    expect_warning(driver, "field:items[0].sku", NULL);
    expect_warning(driver, "field:items[#-1].n", NULL);
    leat_driver_destroy(driver);
}

Test(sql, refuses_a_key_that_has_lost_digits_and_writes_reals_with_15)
{
    const char *select = "SELECT value->>'id' AS key, 0.1 + 0.2 AS value FROM record";
    expect_bad(select, "{\"id\":9223372036854775808}", "write x::text to keep all");
    expect_bad(select, "{\"id\":-89445001021983048200}", "would keep only 15 digits");
    expect_row(select, "{\"id\":9223372036854775807}", "9223372036854775807", "0.3");
    expect_bad(select, "{\"id\":0.33333333333333331}", "would keep only 15 digits");
    expect_row("SELECT 1 / 3.0 AS key", "", "0.333333333333333", "");
}

Test(sql, keeps_a_table_a_table)
{
    const char *const selects[] = {"SELECT n FROM record WHERE n > 1",
                                   "SELECT * FROM record WHERE n > 1"};
    for (size_t i = 0; i < 2; i++) {
        leat_driver *driver = open_driver(PARAMS("select", selects[i], "table", "true"));
        send_text(driver, "k", "{\"n\":2}");
        expect_output(driver, "k", "{\"n\":2}");
        send_text(driver, "k", "{\"n\":1}");
        expect_output(driver, "k", NULL);
        send_text(driver, "k", NULL);
        expect_output(driver, "k", NULL);
        expect_bad_record(driver, NULL, "{\"n\":2}", "a row of a table needs one");
        leat_driver_destroy(driver);
    }
    leat_driver *driver = open_driver(
        PARAMS("select", "SELECT i.value AS n FROM record, json_each(ns) i", "table", "true"));
    send_text(driver, "k", "{\"ns\":[1]}");
    expect_output(driver, "k", "{\"n\":1}");
    expect_bad_record(driver, "k", "{\"ns\":[1,2]}", "a second row");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("select", "SELECT key, id FROM record", "table", "true"));
    send_text(driver, "k", "{\"id\":1}");
    expect_output(driver, "k", "{\"id\":1}");
    leat_driver_destroy(driver);
    const char *const keys[] = {"SELECT id AS key FROM record",
                                "SELECT * FROM (SELECT id AS key FROM record)"};
    for (size_t i = 0; i < 2; i++) {
        expect_refused(PARAMS("select", keys[i], "table", "true"), "leave out the column key");
    }
}
