/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Long decimals. A double tells apart only decimals of up to 15 digits (decimals.h). A cast to
 * DECIMAL keeps up to 38: its result is the nearest REAL, with the exact text in `digits`.
 * Arithmetic, rounding, comparisons and writers use that text, and other functions use the REAL.
 */
#ifndef LEAT_SQL_LONG_DECIMALS_H
#define LEAT_SQL_LONG_DECIMALS_H

#include "base/decimal.h"
#include "context.h"

/** The number is digits / 10^scale. */
struct long_decimal {
    decimal digits;
    int scale;
};

enum rounding { ROUND_HALF_AWAY, ROUND_TO_ZERO, ROUND_DOWN, ROUND_UP };

/** Reads a valid number, and cuts off the places that do not fit. Returns false if it has more than
 *  38 digits before the point, or if all its digits lie beyond the last place. */
bool long_decimal_read(leat_bytes text, struct long_decimal *number);
/** Returns false unless the value is an INTEGER, or a REAL that stands for a decimal. */
bool long_decimal_of(const struct sql_value *value, struct long_decimal *number);
/** Makes a REAL of the number, or an INTEGER of a long whole one that fits 64 bits. Returns false
 *  if memory is short. */
bool long_decimal_give(struct sql_context *context, struct long_decimal number,
                       struct sql_value *value);

/** Replaces `a` by the result of + - * or %. Returns false if that needs more than 38 digits. */
bool long_decimal_compute(int symbol, struct long_decimal *a, struct long_decimal b);
/** Negative places round to tens, hundreds and so on. Returns false as the last one does. */
bool long_decimal_round(struct long_decimal *number, int64_t places, enum rounding rounding);
/** Compares two values as memcmp does. Returns false unless one is long and both are exact. */
bool long_decimal_compare(const struct sql_value *a, const struct sql_value *b, int *order);
/** Returns whether the number has at most so many digits before the point. */
bool long_decimal_fits(struct long_decimal number, int whole_digits);

#endif
