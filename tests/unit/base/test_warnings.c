/* SPDX-License-Identifier: Apache-2.0 */
#include "base/warnings.h"

#include <criterion/criterion.h>

static struct warnings *warnings;

static void set_up(void)
{
    warnings = warnings_create();
}
static void clean_up(void)
{
    warnings_destroy(warnings);
}
TestSuite(warnings, .init = set_up, .fini = clean_up);

Test(warnings, are_raised_once_per_node_and_id)
{
    warnings_once(warnings, "a", "cut", "first %d", 1);
    warnings_once(warnings, "a", "cut", "second");
    warnings_once(warnings, "b", "cut", "other");
    cr_expect_str_eq(warnings_find(warnings, "a", "cut"), "first 1");
    cr_expect_str_eq(warnings_find(warnings, "b", "cut"), "other");
    cr_expect_null(warnings_find(warnings, "a", "rounded"));
}

Test(warnings, an_expectation_warns_at_its_thousandth_miss_with_the_last_text)
{
    warnings_expect_text(warnings, "a", "field", "early");
    for (int i = 0; i < 999; i++) {
        cr_assert(warnings_expect(warnings, "a", "field", false));
    }
    cr_expect_null(warnings_find(warnings, "a", "field"));
    warnings_expect_text(warnings, "a", "field", "late");
    cr_expect_not(warnings_expect(warnings, "a", "field", false));
    cr_expect_str_eq(warnings_find(warnings, "a", "field"), "late");
}

Test(warnings, the_end_raises_what_was_observed_and_never_met)
{
    cr_expect(warnings_expect(warnings, "a", "missed", false));
    cr_expect(warnings_expect(warnings, "a", "met", false));
    cr_expect_not(warnings_expect(warnings, "a", "met", true));
    warnings_expect_text(warnings, "a", "unobserved", "text");
    warnings_end(warnings, true);
    cr_expect_not_null(warnings_find(warnings, "a", "missed"));
    cr_expect_null(warnings_find(warnings, "a", "met"));
    cr_expect_null(warnings_find(warnings, "a", "unobserved"));
}
