/* SPDX-License-Identifier: Apache-2.0 */
/* Loopback hosts, base64, percent-encoding, the escapes of JSON strings and the edit distance. */
#include "record/base64.h"
#include "record/json/json_escape.h"
#include "record/json/similar.h"
#include "record/net/loopback.h"
#include "record/net/percent.h"

#include <criterion/criterion.h>
#include <string.h>

#define COUNT(list) (sizeof(list) / sizeof *(list))

static leat_bytes text_of(const char *text)
{
    return (leat_bytes){text, strlen(text)};
}

Test(loopback, is_what_no_resolver_can_send_elsewhere)
{
    static const char *const local[] = {"localhost",  "LOCALHOST",   "127.0.0.1",
                                        "127.1",      "127.255.3.9", "127.000.0.01",
                                        "0177.0.0.1", "2130706433",  "::1"};
    static const char *const other[] = {
        "",
        "localhost.",
        "localhost.example",
        "a.localhost",
        "localhos",
        "localhost ",
        "127",
        "127.",
        "127.0.0.1.",
        "127.0.0.256",
        "127.0.0.08",
        "127.0.0.1.1",
        "127..1",
        "127.example",
        "127.0.0.1.example",
        "127.0.0.1 example",
        "127.0.0.1@example",
        " 127.0.0.1",
        "0127.0.0.1",
        "128.0.0.1",
        "0.0.0.0",
        "0x7f.1",
        "6425673729",
        "::",
        "::11",
        "::1%eth0",
        "::ffff:127.0.0.1",
        "[::1]example",
        "[127.0.0.1]",
        "[localhost]",
        "/tmp",
        "127.0.0.00000000000000000000000000000000000000000000000000000000001.example"};
    for (size_t i = 0; i < COUNT(local); i++) {
        cr_expect(leat_is_loopback(local[i], strlen(local[i])), "%s", local[i]);
        cr_expect(leat_is_loopback_server(local[i], strlen(local[i])), "%s", local[i]);
    }
    for (size_t i = 0; i < COUNT(other); i++) {
        cr_expect_not(leat_is_loopback(other[i], strlen(other[i])), "%s", other[i]);
        cr_expect_not(leat_is_loopback_server(other[i], strlen(other[i])), "%s", other[i]);
    }
    cr_expect_not(leat_is_loopback("localhost\0.example", sizeof "localhost\0.example" - 1));
}

Test(loopback, a_server_may_have_a_port)
{
    static const char *const local[] = {"localhost:9092", "LocalHost:", "127.1:1", "[::1]",
                                        "[::1]:9092"};
    static const char *const other[] = {
        "::1:9092",       ":9092",   "localhost:1:2",        "example:127.0.0.1",
        "[::1]example:1", "[::2]:1", "localhost:1 example:1"};
    for (size_t i = 0; i < COUNT(local); i++) {
        cr_expect(leat_is_loopback_server(local[i], strlen(local[i])), "%s", local[i]);
        cr_expect_not(leat_is_loopback(local[i], strlen(local[i])), "%s", local[i]);
    }
    for (size_t i = 0; i < COUNT(other); i++) {
        cr_expect_not(leat_is_loopback_server(other[i], strlen(other[i])), "%s", other[i]);
    }
}

Test(base64, has_three_forms)
{
    /* The text, and its bytes when it is padded, exact, and of a URL. */
    static const char *const cases[][4] = {
        {"", "", "", ""},
        {"Zg==", "f", "f", "f"},
        {"Zm8=", "fo", "fo", "fo"},
        {"Zm9vYmFy", "foobar", "foobar", "foobar"},
        {"Zh==", "f", NULL, "f"},
        {"Zg", NULL, NULL, "f"},
        {"+/8=", "\xfb\xff", "\xfb\xff", NULL},
        {"-_8=", NULL, NULL, "\xfb\xff"},
        {"Z===", NULL, NULL, NULL},
        {"Z=g=", NULL, NULL, NULL},
    };
    static const enum leat_base64_form forms[] = {LEAT_BASE64_PADDED, LEAT_BASE64_EXACT,
                                                  LEAT_BASE64_URL};
    for (size_t i = 0; i < COUNT(cases); i++) {
        for (size_t form = 0; form < COUNT(forms); form++) {
            uint8_t room[16] = {0};
            const char *expected = cases[i][1 + form];
            leat_bytes bytes = leat_base64_decode(text_of(cases[i][0]), forms[form], room);
            cr_assert_eq(bytes.data == NULL, expected == NULL, "%s %zu", cases[i][0], form);
            cr_expect(expected == NULL ||
                      (bytes.size == strlen(expected) && strcmp(bytes.data, expected) == 0));
        }
        if (cases[i][2] != NULL) {
            char text[16] = "";
            leat_base64_encode(text_of(cases[i][2]), text);
            cr_expect_str_eq(text, cases[i][0]);
            cr_expect_eq(leat_base64_size(strlen(cases[i][2])), strlen(text));
        }
    }
}

/* Keys that `by` has made of several expressions are stored with these bytes. */
Test(json_escape, writes_what_releases_stored)
{
    static const char text[] =
        "a plain run of more than 16 bytes\0\x01\b\t\n\v\f\r\x1f\"\\/\x7f\xc3\xa4.";
    static const char expected[] =
        "a plain run of more than 16 bytes"
        "\\u0000\\u0001\\b\\t\\n\\u000b\\f\\r\\u001f\\\"\\\\/\x7f\xc3\xa4.";
    char escaped[sizeof expected] = "";
    const leat_bytes bytes = {text, sizeof text - 1};
    cr_assert_eq(leat_json_escaped_size(bytes), strlen(expected));
    cr_expect_eq(leat_json_escape(bytes, escaped), strlen(expected));
    cr_expect_str_eq(escaped, expected);
}

Test(percent, encodes_all_but_letters_digits_and_the_kept_characters)
{
    static const char text[] = "azAZ09@[`{/:-. %\0\xc3\xa4";
    char encoded[3 * sizeof text];
    *leat_percent_encode(encoded, (leat_bytes){text, sizeof text - 1}, "-/") = 0;
    cr_expect_str_eq(encoded, "azAZ09%40%5B%60%7B/%3A-%2E%20%25%00%C3%A4");
}

Test(similar, counts_edits_swaps_and_case)
{
    cr_expect_eq(leat_similar_distance("kitten", "sitting"), 3 * LEAT_SIMILAR_EDIT);
    cr_expect_eq(leat_similar_distance("kye", "key"), LEAT_SIMILAR_EDIT);
    cr_expect_eq(leat_similar_distance("", "key"), 3 * LEAT_SIMILAR_EDIT);
    cr_expect_eq(leat_similar_distance("KEy", "key"), 2);
}
