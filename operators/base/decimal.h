/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decimal: an exact number of at most 38 digits, of which `places` are behind the point. It is kept
 * as a whole number of its last place, so sums do not depend on the order of what is added.
 */
#ifndef LEAT_OPERATORS_DECIMAL_H
#define LEAT_OPERATORS_DECIMAL_H

#include "record/json/number.h"

/** The number times 10^places, less than 10^38 either way. Compare them with < and ==. */
typedef __int128 decimal;

enum { DECIMAL_SIZE = LEAT_NUMBER_DIGITS + 2 /* with sign and point */ };

/** Returns 10^exponent, for an exponent from 0 to 38. */
static inline decimal decimal_power(int exponent)
{
    decimal power = 1;
    for (; exponent > LEAT_POWER_LIMIT; exponent -= LEAT_POWER_LIMIT) {
        power *= leat_power_of_ten(LEAT_POWER_LIMIT);
    }
    return power * leat_power_of_ten(exponent);
}

/** Writes it without needless zeros and returns the size. leat_number_round reads it. */
size_t decimal_write(decimal number, int places, char text[DECIMAL_SIZE]);

/** False: the sum has more than 38 digits; then `*sum` stays as it was. */
bool decimal_add(decimal *sum, decimal more);
/** The nearest number, half to even. `by` is not 0. */
decimal decimal_divide(decimal number, uint64_t by);

#endif
