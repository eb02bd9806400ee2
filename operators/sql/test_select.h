/* SPDX-License-Identifier: Apache-2.0 */
/* What the tests of sql share. */
#ifndef LEAT_OPERATORS_TEST_SELECT_H
#define LEAT_OPERATORS_TEST_SELECT_H

#include "test_expect.h"

static inline leat_driver *open_select(const char *select)
{
    return open_driver(PARAMS("select", select));
}

/* The statement makes one row of the record k1, `value`. */
static inline void expect_row(const char *select, const char *value, const char *new_key,
                              const char *new_value)
{
    leat_driver *driver = open_select(select);
    send_text(driver, "k1", value);
    expect_output(driver, new_key, new_value);
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

static inline void expect_bad(const char *select, const char *value, const char *part)
{
    leat_driver *driver = open_select(select);
    expect_bad_record(driver, "k1", value, part);
    leat_driver_destroy(driver);
}

static inline void expect_wrong(const char *select, const char *part)
{
    expect_refused(PARAMS("select", select), part);
}

#endif
