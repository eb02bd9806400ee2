/* SPDX-License-Identifier: Apache-2.0 */
#include "decimal.h"

#include <string.h>

enum { HALF_DIGITS = 19 };

static const uint64_t half_limit = UINT64_C(10000000000000000000); /* 10^19 */

size_t decimal_write(decimal number, int places, char text[DECIMAL_SIZE])
{
    char digits[2 * HALF_DIGITS];
    decimal positive = number < 0 ? -number : number;
    uint64_t high = (uint64_t)(positive / half_limit), low = (uint64_t)(positive % half_limit);
    for (int i = HALF_DIGITS - 1; i >= 0; i--, high /= 10, low /= 10) {
        digits[i] = (char)('0' + high % 10);
        digits[HALF_DIGITS + i] = (char)('0' + low % 10);
    }
    size_t whole = sizeof digits - (size_t)places;
    size_t from = 0, to = sizeof digits, size = 0;
    while (from < whole - 1 && digits[from] == '0') {
        from++;
    }
    while (to > whole && digits[to - 1] == '0') {
        to--;
    }
    if (number < 0) {
        text[size++] = '-';
    }
    memcpy(text + size, digits + from, whole - from);
    size += whole - from;
    if (to > whole) {
        text[size++] = '.';
        memcpy(text + size, digits + whole, to - whole);
        size += to - whole;
    }
    return size;
}

bool decimal_add(decimal *sum, decimal more)
{
    const decimal limit = (decimal)half_limit * half_limit;
    decimal result = 0;
    if (__builtin_add_overflow(*sum, more, &result) || result >= limit || result <= -limit) {
        return false;
    }
    *sum = result;
    return true;
}

decimal decimal_divide(decimal number, uint64_t by)
{
    decimal quotient = number / by, rest = number % by;
    decimal twice = rest < 0 ? -2 * rest : 2 * rest;
    if (twice > by || (twice == by && quotient % 2 != 0)) {
        quotient += number < 0 ? -1 : 1;
    }
    return quotient;
}
