/* SPDX-License-Identifier: Apache-2.0 */
#include "base/status.h"
#include "base/text.h"
#include "cli/json_text.h"

#include <criterion/criterion.h>

static bool same(const char *a, const char *b)
{
    bool found = json_text_same(bytes_of(a), bytes_of(b));
    cr_expect_eq(json_text_same(bytes_of(b), bytes_of(a)), found, "%s %s", a, b);
    return found;
}

Test(json_text, compares_by_value)
{
    static const char *const equal[][2] = {
        {"{\"a\":1,\"b\":[2,{}]}", " { \"b\" : [ 2 , { } ] ,\t\"a\":1}\r\n"},
        {"12.5", "12.50"},
        {"12.5", "125e-1"},
        {"1200", "1.2E+3"},
        {"0.0012", "12e-4"},
        {"0", "-0.00e7"},
        {"[-1.0]", "[-1]"},
        {"\"\\u0061\\/\"", "\"a/\""},
        {"[true, null]", "[true,null]"},
        {"12345678901234567890123456789.123456789", "12345678901234567890123456789.1234567890"},
    };
    static const char *const other[][2] = {
        {"12345678901234567890123456789.123456789", "12345678901234567890123456789.123456788"},
        {"1", "-1"},
        {"1", "10"},
        {"10", "0.1"},
        {"1", "\"1\""},
        {"\"a b\"", "\"ab\""},
        {"[1,2]", "[2,1]"},
        {"{\"a\":1}", "{\"a\":1,\"b\":null}"},
        {"{\"a\":1,\"a\":1}", "{\"a\":1}"},
        {"{\"a\":1,\"a\":1}", "{\"a\":1,\"b\":1}"},
        {"[{\"a\":1,\"\\u0061\":1}]", "[{\"a\":1,\"a\":1}]"},
        {"[1]", "[1,1]"},
        {"[]", "{}"},
        {"true", "false"},
        {"1", "\"\\u00001e0\""},
        {"01", "1"},
        {"", ""},
        {"a", "a"},
    };
    for (size_t i = 0; i < sizeof equal / sizeof *equal; i++) {
        cr_expect(same(equal[i][0], equal[i][1]), "%s", equal[i][0]);
    }
    for (size_t i = 0; i < sizeof other / sizeof *other; i++) {
        cr_expect(!same(other[i][0], other[i][1]), "%s", other[i][0]);
    }
    cr_expect(!json_text_same((struct bytes){0}, bytes_of("null")));
}

Test(json_text, leaves_out_blanks_between_parts_only)
{
    struct buffer text = {0};
    text_compact_json(&text, bytes_of("{ \"a \\\" b\" :\n[ 12.50 , \"\\\\\" ] }"));
    cr_assert_str_eq(buffer_text(&text), "{\"a \\\" b\":[12.50,\"\\\\\"]}");
    buffer_finish(&text);
}

Test(json_text, knows_objects_and_arrays)
{
    cr_assert(json_text_nested(bytes_of(" {\"a\":{}}")) && json_text_nested(bytes_of("[]")));
    cr_assert(!json_text_nested(bytes_of("1")) && !json_text_nested(bytes_of("{\"a\":1,\"a\":1}")));
    cr_assert(!json_text_nested(bytes_of("{")) && !json_text_nested((struct bytes){0}));
}
