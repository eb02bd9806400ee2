/* SPDX-License-Identifier: Apache-2.0 */
#include "base/decimal.h"

#include <criterion/criterion.h>
#include <string.h>

#define NINES_29 "99999999999999999999999999999"
#define LARGEST NINES_29 ".999999999"

static decimal number_of(const char *text)
{
    decimal number = 0;
    cr_assert(leat_number_round((leat_bytes){text, strlen(text)}, 9, &number) == LEAT_NUMBER_EXACT,
              "\"%s\"", text);
    return number;
}

static void expect_text(decimal number, const char *wanted)
{
    char text[DECIMAL_SIZE];
    size_t size = decimal_write(number, 9, text);
    cr_assert(size == strlen(wanted) && memcmp(text, wanted, size) == 0,
              "expected \"%s\", found \"%.*s\"", wanted, (int)size, text);
}

Test(decimal, comes_back_without_needless_zeros)
{
    static const char *const same[] = {"0",      "7",           "-7",
                                       "10",     "0.000000001", "-0.5",
                                       "1250.5", "10000000000", "12345678901234567890.123456789",
                                       LARGEST,  "-" LARGEST};
    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        expect_text(number_of(same[i]), same[i]);
    }
    expect_text(number_of("1250.50"), "1250.5");
    expect_text(number_of("3.000000000"), "3");
    expect_text(number_of("-0"), "0");
    expect_text(number_of("007"), "7");
}

Test(decimal, refuses_what_is_none)
{
    static const char *const wrong[] = {
        "",      "-",   "+1",   " 1",  "1 ",   ".5",           "5.",   "1e",
        "1.5.2", "--1", "0x10", "1,5", "1.-5", ("1" NINES_29), "1e29", "NaN"};
    decimal number = 42;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        cr_assert_geq(leat_number_round((leat_bytes){wrong[i], strlen(wrong[i])}, 9, &number),
                      LEAT_NUMBER_TOO_LONG, "\"%s\"", wrong[i]);
    }
    cr_assert(number == 42);
}

Test(decimal, adds_up_to_its_limits_and_not_beyond)
{
    decimal sum = number_of("0.1");
    cr_assert(decimal_add(&sum, number_of("0.2")));
    expect_text(sum, "0.3");
    sum = number_of(NINES_29 ".999999998");
    cr_assert(decimal_add(&sum, number_of("0.000000001")));
    expect_text(sum, LARGEST);
    cr_assert_not(decimal_add(&sum, number_of("0.000000001")));
    cr_assert_not(decimal_add(&sum, number_of(LARGEST))); /* more than 128 bits hold */
    expect_text(sum, LARGEST);
    sum = -sum;
    cr_assert_not(decimal_add(&sum, number_of("-0.000000001")));
    expect_text(sum, "-" LARGEST);
}

Test(decimal, divides_half_to_even)
{
    static const struct {
        const char *number;
        uint64_t by;
        const char *wanted;
    } cases[] = {
        {"10", 4, "2.5"},
        {"1", 3, "0.333333333"},
        {"2", 3, "0.666666667"},
        {"-2", 3, "-0.666666667"},
        {"0.000000001", 2, "0"},
        {"0.000000003", 2, "0.000000002"},
        {"0.000000005", 2, "0.000000002"},
        {"-0.000000001", 2, "0"},
        {"-0.000000003", 2, "-0.000000002"},
        {"0", 5, "0"},
        {LARGEST, 1, LARGEST},
        {LARGEST, UINT64_MAX, "5421010862.42752217"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        expect_text(decimal_divide(number_of(cases[i].number), cases[i].by), cases[i].wanted);
    }
}
