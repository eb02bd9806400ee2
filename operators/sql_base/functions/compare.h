/* SPDX-License-Identifier: Apache-2.0 */
/* The comparison of two values, for all operators and functions that compare. */
#ifndef LEAT_SQL_COMPARE_H
#define LEAT_SQL_COMPARE_H

#include "call.h"

enum compare_option {
    COMPARE_ORDER = 1,   /* The order counts, and not only whether the two are equal. */
    COMPARE_AS_TEXT = 2, /* An operand is cast to a text, so it is no time and no number. */
    /* That operand is a constant. A test for a constant text such as 'NA' is no mismatch. */
    COMPARE_FIRST_CONSTANT = 4,
    COMPARE_SECOND_CONSTANT = 8,
    COMPARE_AS_NUMBER = 16, /* An operand may be a state, so two numeric texts convert too. */
    COMPARE_AS_CLOCK = 32,  /* An operand is cast to TIME. */
    COMPARE_ANY_TEXTS = 64  /* A time may meet any other text, as among items or computed texts. */
};

/** Sets `*order` below, at or above 0. Neither value is NULL. Returns false after a mismatch. */
bool sql_compare(struct sql_call *call, const struct sql_value *a, const struct sql_value *b,
                 unsigned options, int *order);

#endif
