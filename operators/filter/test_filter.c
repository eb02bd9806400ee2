/* SPDX-License-Identifier: Apache-2.0 */
#include "test_expect.h"

static void expect_pass(leat_driver *driver, const char *key, const char *value, bool passes)
{
    send_text(driver, key, value);
    if (passes) {
        expect_output(driver, key, value);
    }
    expect_nothing(driver);
}

Test(filter, passes_values_that_contain_the_pattern_by_default)
{
    leat_driver *driver = open_driver(PARAMS("pattern", "err"));
    expect_pass(driver, "k", "an error", true);
    expect_pass(driver, NULL, "err", true);
    expect_pass(driver, "err", "fine", false);
    expect_pass(driver, "k", "er", false);
    leat_driver_destroy(driver);
}

Test(filter, looks_at_the_key_when_told)
{
    leat_driver *driver = open_driver(PARAMS("on", "key", "match", "equals", "pattern", "a"));
    expect_pass(driver, "a", "x", true);
    expect_pass(driver, "ab", "a", false);
    expect_pass(driver, NULL, "a", false);
    leat_driver_destroy(driver);
}

Test(filter, compares_prefix_and_suffix)
{
    leat_driver *driver = open_driver(PARAMS("match", "prefix", "pattern", "ab"));
    expect_pass(driver, "k", "abc", true);
    expect_pass(driver, "k", "cab", false);
    expect_pass(driver, "k", "a", false);
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("match", "suffix", "pattern", "ab"));
    expect_pass(driver, "k", "cab", true);
    expect_pass(driver, "k", "abc", false);
    expect_pass(driver, "k", "b", false);
    leat_driver_destroy(driver);
}

Test(filter, inverts_and_then_passes_null)
{
    leat_driver *driver = open_driver(PARAMS("pattern", "a", "invert", "true"));
    expect_pass(driver, "k", "abc", false);
    expect_pass(driver, "k", "xyz", true);
    expect_pass(driver, "k", NULL, true);
    leat_driver_destroy(driver);
}

Test(filter, can_pass_all_but_null)
{
    leat_driver *driver = open_driver(PARAMS("match", "regex", "pattern", "^"));
    expect_pass(driver, "k", "", true);
    expect_pass(driver, "k", "a", true);
    expect_pass(driver, "k", NULL, false);
    leat_driver_destroy(driver);
}

Test(filter, matches_extended_regular_expressions)
{
    leat_driver *driver = open_driver(PARAMS("match", "regex", "pattern", "^(GET|PUT) /[a-z]+$"));
    expect_pass(driver, "k", "GET /index", true);
    expect_pass(driver, "k", "POST /index", false);
    expect_pass(driver, "k", "GET /index ", false);
    expect_pass(driver, "k", "", false);
    leat_driver_destroy(driver);
}

Test(filter, matches_a_regular_expression_across_nul_bytes_and_not_beyond_the_end)
{
    leat_driver *driver = open_driver(PARAMS("match", "regex", "pattern", "tail$"));
    leat_record record = {.value = {"a\0tail and more", 6}};
    leat_record out;
    cr_assert_eq(leat_driver_send(driver, NULL, &record), LEAT_OK);
    cr_assert(leat_driver_read(driver, NULL, &out));
    record.value.size = 8;
    cr_assert_eq(leat_driver_send(driver, NULL, &record), LEAT_OK);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(filter, compares_a_field_with_true_by_default)
{
    leat_driver *driver = open_driver(PARAMS("field", "paid"));
    expect_pass(driver, "k", "{\"customer\":\"ann\",\"paid\":true}", true);
    expect_pass(driver, "k", "{ \"paid\" : true, \"customer\": \"ann\" }", true);
    expect_pass(driver, "k", "{\"paid\":\"true\"}", true);
    expect_pass(driver, "k", "{\"paid\":false}", false);
    expect_pass(driver, "k", "{\"paid\":null}", false);
    expect_pass(driver, "k", "{\"paid\":1}", false);
    expect_pass(driver, "k", "{\"paid\":false,\"order\":{\"paid\":true}}", false);
    leat_driver_destroy(driver);
}

Test(filter, compares_the_whole_text_of_a_field)
{
    leat_driver *driver = open_driver(PARAMS("field", "status", "equals", "bezahlt \xe2\x82\xac"));
    expect_pass(driver, "k", "{\"status\":\"bezahlt \xe2\x82\xac\"}", true);
    expect_pass(driver, "k", "{\"status\":\"bezahlt\\u0020\\u20ac\"}", true);
    expect_pass(driver, "k", "{\"status\":\"unbezahlt \xe2\x82\xac\"}", false);
    expect_pass(driver, "k", "{\"status\":\"\"}", false);
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("field", "coupon", "equals", "", "invert", "true"));
    expect_pass(driver, "k", "{\"coupon\":\"\"}", false);
    expect_pass(driver, "k", "{\"coupon\":\"x\"}", true);
    leat_driver_destroy(driver);
}

Test(filter, compares_numbers_by_their_value)
{
    leat_driver *driver = open_driver(PARAMS("field", "n", "equals", "5.0"));
    expect_pass(driver, "k", "{\"n\":5}", true);
    expect_pass(driver, "k", "{\"n\":5.00}", true);
    expect_pass(driver, "k", "{\"n\":\"5.0\"}", true);
    expect_pass(driver, "k", "{\"n\":\"5\"}", false);
    expect_pass(driver, "k", "{\"n\":50}", false);
    expect_pass(driver, "k", "{\"n\":-5}", false);
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("field", "n", "equals", "9007199254740993"));
    expect_pass(driver, "k", "{\"n\":9007199254740993}", true);
    expect_pass(driver, "k", "{\"n\":9007199254740992}", false);
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("field", "n", "equals", "1.50e10"));
    expect_pass(driver, "k", "{\"n\":1.50e10}", true);
    expect_pass(driver, "k", "{\"n\":15000000000}", true);
    expect_pass(driver, "k", "{\"n\":0.15E+11}", true);
    expect_pass(driver, "k", "{\"n\":1.5e1}", false);
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("field", "n", "equals", "0"));
    expect_pass(driver, "k", "{\"n\":-0.0}", true);
    expect_pass(driver, "k", "{\"n\":0E-8}", true);
    expect_pass(driver, "k", "{\"n\":1e-400}", false);
    leat_driver_destroy(driver);
}

Test(filter, compares_null_and_lists_by_their_text)
{
    leat_driver *driver = open_driver(PARAMS("field", "f", "equals", "null"));
    expect_pass(driver, "k", "{\"f\":null}", true);
    expect_pass(driver, "k", "{\"f\":0}", false);
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("field", "f", "equals", "[]"));
    expect_pass(driver, "k", "{\"f\":[]}", true);
    expect_pass(driver, "k", "{\"f\":[1]}", false);
    leat_driver_destroy(driver);
}

Test(filter, refuses_a_record_without_the_field)
{
    leat_driver *driver = open_driver(PARAMS("field", "paid", "invert", "true"));
    expect_bad_record(driver, "k", "{\"payed\":true}", "has no field \"paid\"");
    expect_bad_record(driver, "k", "paid", "not a JSON object");
    expect_bad_record(driver, "k", NULL, "the value is null");
    leat_driver_destroy(driver);
}

Test(filter, refuses_a_bad_pattern_and_parameters_without_effect)
{
    expect_refused(PARAMS("match", "regex", "pattern", "a(b"), "pattern \"a(b\" is not a regular");
    const char *either = "expected either \"field\", perhaps with \"equals\", or \"pattern\"";
    expect_refused(NULL, either);
    expect_refused(PARAMS("pattern", "a", "equals", "b"), either);
    expect_refused(PARAMS("field", "a", "pattern", "b"), either);
    expect_refused(PARAMS("field", "a", "match", "regex"), either);
    expect_refused(PARAMS("field", "a", "on", "key"), either);
}

Test(filter, takes_a_path_and_prefers_the_member_of_that_name)
{
    leat_driver *driver = open_driver(PARAMS("field", "a.b", "equals", "ü"));
    expect_pass(driver, "k", "{\"a\":{\"b\":\"\\u00fc\"}}", true);
    expect_pass(driver, "k", "{\"a\":{\"b\":\"ü\"},\"a.b\":null}", false);
    expect_bad_record(driver, "k", "{\"a\":{\"B\":1}}",
                      "no field \"a.b\"; the most similar name is a.B");
    leat_driver_destroy(driver);
}

Test(filter, matches_all_but_null_with_an_empty_pattern)
{
    leat_driver *driver = open_driver(PARAMS("pattern", ""));
    expect_pass(driver, "k", "x", true);
    expect_pass(driver, "k", "", true);
    expect_pass(driver, "k", NULL, false);
    leat_driver_destroy(driver);
}

Test(filter, a_regular_expression_has_the_syntax_of_perl)
{
    static const char *const cases[][3] = {{"5\\d\\d", "503", "5dd"},
                                           {"(?i)^error", "Error", "no error"},
                                           {"^K.ln$", "Köln", "Koeln"},
                                           {"^K.ln$", "K\xf6ln", "K\xf6ln\n"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        leat_driver *driver = open_driver(PARAMS("match", "regex", "pattern", cases[i][0]));
        expect_pass(driver, "k", cases[i][1], true);
        expect_pass(driver, "k", cases[i][2], false);
        leat_driver_destroy(driver);
    }
}
