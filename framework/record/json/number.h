/* SPDX-License-Identifier: Apache-2.0 */
/* Numbers as scaled integers of 128 bits. leat/json.h has the functions that fit standard C. */
#ifndef LEAT_RECORD_NUMBER_H
#define LEAT_RECORD_NUMBER_H

#include "leat/json.h"

enum { LEAT_NUMBER_DIGITS = 38, LEAT_POWER_LIMIT = 18 };

/** Returns 10^exponent, for an exponent from 0 to LEAT_POWER_LIMIT. */
static inline uint64_t leat_power_of_ten(int exponent)
{
    static const uint32_t powers[] = {1,      10,      100,      1000,      10000,
                                      100000, 1000000, 10000000, 100000000, 1000000000};
    return exponent <= 9 ? powers[exponent] : (uint64_t)powers[9] * powers[exponent - 9];
}

enum leat_number_result {
    LEAT_NUMBER_EXACT,
    LEAT_NUMBER_ROUNDED,  /* by at most a millionth of the number */
    LEAT_NUMBER_COARSE,   /* rounded by more than that */
    LEAT_NUMBER_TOO_LONG, /* The result has more than LEAT_NUMBER_DIGITS digits. */
    LEAT_NUMBER_MALFORMED
};

/** The number times 10^places, rounded half to even. The last two results set nothing. */
enum leat_number_result leat_number_round(leat_bytes text, int places, __int128 *scaled);

#endif
