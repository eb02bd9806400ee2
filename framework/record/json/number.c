/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Numbers are read from their decimal digits and never pass through a double, so every count of
 * digits and every exponent is exact.
 */
#include "record/json/number.h"

#include "record/ascii.h"

/* The value is 0.DIGITS times 10^(point + exponent), with the sign. */
struct number {
    bool negative;
    const char *digits, *end; /* No zero is at either end, and a "." may be between. */
    int64_t point;
    bool exponent_negative;
    const char *exponent, *exponent_end;
};

/* No text in memory has so many digits that `point` could make up for an exponent beyond this. */
static const int64_t exponent_limit = INT64_C(100000000000000000);

static bool parse_exponent(const char *at, const char *end, struct number *number)
{
    number->exponent = number->exponent_end = end;
    if (at == end) {
        return true;
    }
    if (*at != 'e' && *at != 'E') {
        return false;
    }
    at++;
    number->exponent_negative = at < end && *at == '-';
    number->exponent = at + (at < end && (*at == '-' || *at == '+'));
    return number->exponent < end && ascii_skip_digits(number->exponent, end) == end;
}

/* Reads a JSON number, or one with zeros in front, as a string may hold it. */
static bool parse(leat_bytes text, struct number *number)
{
    if (text.size == 0) {
        return false;
    }
    const char *first = text.data, *end = first + text.size;
    *number = (struct number){.negative = *first == '-'};
    first += number->negative;
    const char *point = ascii_skip_digits(first, end);
    const char *last = point < end && *point == '.' ? ascii_skip_digits(point + 1, end) : point;
    if (point == first || last == point + 1 || !parse_exponent(last, end, number)) {
        return false;
    }
    while (first < last && (*first == '0' || *first == '.')) {
        first++;
    }
    while (last > first && (last[-1] == '0' || last[-1] == '.')) {
        last--;
    }
    number->digits = first;
    number->end = last;
    number->point = point - first + (first > point);
    return true;
}

static int sign_of(const struct number *number)
{
    return number->digits == number->end ? 0 : number->negative ? -1 : 1;
}

/* Takes the first digit off. Behind the last one there are zeros. */
static int take_digit(struct number *number)
{
    if (number->digits == number->end) {
        return 0;
    }
    number->digits += *number->digits == '.';
    return *number->digits++ - '0';
}

/* The digit of the exponent that has `behind` digits behind it, with the exponent's sign. */
static int exponent_digit(const struct number *number, ptrdiff_t behind)
{
    if (behind >= number->exponent_end - number->exponent) {
        return 0;
    }
    int digit = number->exponent_end[-1 - behind] - '0';
    return number->exponent_negative ? -digit : digit;
}

/* The exponent of `a` minus that of `b`. A difference beyond the limit only grows with more digits,
 * so the rest of them is not read. */
static int64_t exponent_difference(const struct number *a, const struct number *b)
{
    ptrdiff_t a_size = a->exponent_end - a->exponent, b_size = b->exponent_end - b->exponent;
    ptrdiff_t behind = a_size > b_size ? a_size : b_size;
    int64_t difference = 0;
    while (behind-- > 0 && difference < exponent_limit && difference > -exponent_limit) {
        difference = difference * 10 + exponent_digit(a, behind) - exponent_digit(b, behind);
    }
    return difference;
}

static int compare_magnitudes(struct number *a, struct number *b)
{
    int64_t order = exponent_difference(a, b) + a->point - b->point;
    while (order == 0 && (a->digits < a->end || b->digits < b->end)) {
        order = take_digit(a) - take_digit(b);
    }
    return (order > 0) - (order < 0);
}

/* Takes the whole part of the number times 10^places off, and leaves the fraction as 0.DIGITS times
 * 10^point. False if the whole part has too many digits. */
static bool take_whole(struct number *number, int places, __int128 *whole)
{
    struct number no_exponent = {.exponent = number->end, .exponent_end = number->end};
    *whole = 0;
    if (sign_of(number) == 0) {
        return true;
    }
    number->point += exponent_difference(number, &no_exponent) + places;
    if (number->point > LEAT_NUMBER_DIGITS) {
        return false;
    }
    for (; number->point > 0; number->point--) {
        *whole = *whole * 10 + take_digit(number);
    }
    return true;
}

/* Whether rounding whole + fraction moves it by more than a millionth. Twelve digits of the
 * fraction and the knowledge of further ones decide that but for a margin of 10^-12. */
static bool is_coarse(__int128 whole, struct number fraction, bool up)
{
    const int64_t million = 1000000, one = million * million;
    if (whole >= million) {
        return false;
    }
    int64_t part = 0;
    for (int place = 0; place < 12; place++) {
        part = part * 10 + (place < -fraction.point ? 0 : take_digit(&fraction));
    }
    int64_t change = up ? one - part : part;
    return whole + up == 0 || change * million > (int64_t)whole * one + part;
}

static bool rounds_up(__int128 whole, struct number fraction)
{
    int first = fraction.point < 0 ? 0 : take_digit(&fraction);
    bool more = fraction.digits < fraction.end;
    return first > 5 || (first == 5 && (more || whole % 2 != 0));
}

/* Most numbers are a few digits, of which at most `places` follow a point. Then both factors fit 64
   bits. */
static bool scale_digits(leat_bytes text, int places, __int128 *scaled)
{
    const unsigned char *digits = text.data;
    uint64_t value = 0;
    size_t point = 0;
    if (text.size == 0 || text.size > 18 || places < 0 || places > LEAT_POWER_LIMIT) {
        return false;
    }
    for (size_t i = 0; i < text.size; i++) {
        if (digits[i] >= '0' && digits[i] <= '9') {
            value = value * 10 + (uint64_t)(digits[i] - '0');
        } else if (digits[i] == '.' && point == 0 && i > 0 && i + 1 < text.size) {
            point = i;
            places -= (int)(text.size - 1 - point);
        } else {
            return false;
        }
    }
    if (places >= 0) {
        *scaled = (__int128)value * leat_power_of_ten(places);
    }
    return places >= 0;
}

enum leat_number_result leat_number_round(leat_bytes text, int places, __int128 *scaled)
{
    const uint64_t half = UINT64_C(10000000000000000000); /* 10^19 */
    struct number number;
    __int128 whole = 0;
    if (scale_digits(text, places, scaled)) {
        return LEAT_NUMBER_EXACT;
    }
    if (!parse(text, &number)) {
        return LEAT_NUMBER_MALFORMED;
    }
    if (!take_whole(&number, places, &whole)) {
        return LEAT_NUMBER_TOO_LONG;
    }
    if (number.digits == number.end) {
        *scaled = number.negative ? -whole : whole;
        return LEAT_NUMBER_EXACT;
    }
    bool up = rounds_up(whole, number);
    if (whole + up == (__int128)half * half) {
        return LEAT_NUMBER_TOO_LONG;
    }
    *scaled = number.negative ? -(whole + up) : whole + up;
    return is_coarse(whole, number, up) ? LEAT_NUMBER_COARSE : LEAT_NUMBER_ROUNDED;
}

bool leat_json_is_number(leat_bytes text)
{
    struct number number;
    if (!parse(text, &number)) {
        return false;
    }
    const char *first = (const char *)text.data + number.negative;
    return *first != '0' ||
           ascii_skip_digits(first, (const char *)text.data + text.size) == first + 1;
}

bool leat_json_compare(leat_bytes a, leat_bytes b, int *order)
{
    struct number left, right;
    if (!parse(a, &left) || !parse(b, &right)) {
        return false;
    }
    int sign = sign_of(&left), other = sign_of(&right);
    *order = sign == other ? sign * compare_magnitudes(&left, &right) : sign < other ? -1 : 1;
    return true;
}

bool leat_json_integer(leat_bytes text, int places, int64_t *integer, bool *exact)
{
    __int128 value = 0;
    bool fraction = false;
    if (!scale_digits(text, places, &value)) {
        struct number number;
        if (!parse(text, &number) || !take_whole(&number, places, &value)) {
            return false;
        }
        fraction = number.digits < number.end;
        value = number.negative ? -value - fraction : value;
    }
    if (value < INT64_MIN || value > INT64_MAX) {
        return false;
    }
    *integer = (int64_t)value;
    if (exact != NULL) {
        *exact = !fraction;
    }
    return true;
}
