/* SPDX-License-Identifier: Apache-2.0 */
#include "decimal.h"

#include <string.h>

enum { HALF_DIGITS = 19 };

static const uint64_t half_limit = UINT64_C(10000000000000000000); /* 10^19 */

/* Writes the digits in front of `end`, and returns where they begin. */
static size_t write_digits(char *digits, size_t end, uint64_t number)
{
    static const char pairs[] = "00010203040506070809101112131415161718192021222324"
                                "25262728293031323334353637383940414243444546474849"
                                "50515253545556575859606162636465666768697071727374"
                                "75767778798081828384858687888990919293949596979899";
    for (; number >= 10; number /= 100) {
        end -= 2;
        memcpy(digits + end, pairs + 2 * (number % 100), 2);
    }
    if (number > 0) {
        digits[--end] = (char)('0' + number);
    }
    return end;
}

/* Most numbers are whole, and then their places need be neither written nor trimmed. */
static bool is_small_whole(decimal number, int places, uint64_t *whole)
{
    if (number <= 0 || number >= half_limit || places > LEAT_POWER_LIMIT) {
        return false;
    }
    uint64_t one = leat_power_of_ten(places);
    *whole = places == 0 ? (uint64_t)number : (uint64_t)number / one;
    return *whole * one == (uint64_t)number;
}

size_t decimal_write(decimal number, int places, char text[DECIMAL_SIZE])
{
    char digits[2 * HALF_DIGITS];
    uint64_t integer = 0;
    if (is_small_whole(number, places, &integer)) {
        size_t size = sizeof digits - write_digits(digits, sizeof digits, integer);
        memcpy(text, digits + sizeof digits - size, size);
        return size;
    }
    decimal positive = number < 0 ? -number : number;
    memset(digits, '0', sizeof digits);
    bool small = positive < half_limit; /* A division of 128 bits is slow. */
    size_t from =
        write_digits(digits, sizeof digits, (uint64_t)(small ? positive : positive % half_limit));
    if (!small) {
        from = write_digits(digits, HALF_DIGITS, (uint64_t)(positive / half_limit));
    }
    size_t whole = sizeof digits - (size_t)places;
    size_t to = sizeof digits, size = 0;
    if (from >= whole) {
        from = whole - 1;
    }
    while (to >= whole + 8 && memcmp(digits + to - 8, "00000000", 8) == 0) {
        to -= 8;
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
