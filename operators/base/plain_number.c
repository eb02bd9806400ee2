/* SPDX-License-Identifier: Apache-2.0 */
#include "plain_number.h"

#include <stdio.h>
#include <string.h>

/* A number is written without an exponent if that takes at most so many zeros. */
enum { ZERO_LIMIT = PLAIN_NUMBER_GROWTH - sizeof "0.", EXPONENT_DIGITS = 9 };

/* The number is 0.DIGITS times ten to the power of `point`. Returns its end. */
static char *place_point(char *digits, size_t count, long point)
{
    if (point - (long)count > ZERO_LIMIT || point < -ZERO_LIMIT) {
        char *end = place_point(digits, count, 1);
        return end + snprintf(end, ZERO_LIMIT, "e%+ld", point - 1);
    }
    if (point >= (long)count) {
        memset(digits + count, '0', (size_t)point - count);
        return digits + point;
    }
    size_t before = point > 0 ? (size_t)point : 0, added = point > 0 ? 1 : 2 + (size_t)-point;
    memmove(digits + before + added, digits + before, count - before);
    memset(digits + before, '0', added);
    digits[point > 0 ? before : 1] = '.';
    return digits + count + added;
}

size_t plain_number_write(leat_bytes number, char *begin)
{
    const char *at = number.data, *end = at + number.size;
    char *digits = begin + (*at == '-'), *to = digits;
    long point = 0, exponent = 0;
    bool in_fraction = false;
    *begin = '-';
    for (at += *at == '-'; at < end && *at != 'e' && *at != 'E'; at++) {
        in_fraction |= *at == '.';
        if (*at != '.' && (*at != '0' || to > digits)) {
            *to++ = *at;
            point += !in_fraction;
        } else if (*at == '0') {
            point -= in_fraction;
        }
    }
    if (to == digits || end - at > EXPONENT_DIGITS) {
        number = to == digits ? (leat_bytes){"0", 1} : number;
        memcpy(begin, number.data, number.size);
        return number.size;
    }
    bool is_negative = at < end && at[1] == '-';
    for (; at < end; at++) {
        exponent = *at >= '0' && *at <= '9' ? 10 * exponent + (*at - '0') : 0;
    }
    while (to[-1] == '0') {
        to--;
    }
    point += is_negative ? -exponent : exponent;
    return (size_t)(place_point(digits, (size_t)(to - digits), point) - begin);
}
