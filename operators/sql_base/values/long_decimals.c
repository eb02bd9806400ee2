/* SPDX-License-Identifier: Apache-2.0 */
#include "long_decimals.h"

#include "convert.h"
#include "decimals.h"

#include <ctype.h>
#include <string.h>

enum { SCALE_LIMIT = LEAT_NUMBER_DIGITS - 1, SHORT_DIGITS = 15, SHORT_SCALE = 22 };

static bool has_at_most(decimal digits, int count)
{
    decimal limit = decimal_power(count);
    return digits < limit && digits > -limit;
}

static bool rescale(struct long_decimal *number, int scale)
{
    int more = scale - number->scale;
    if (more > LEAT_NUMBER_DIGITS || !has_at_most(number->digits, LEAT_NUMBER_DIGITS - more)) {
        return false;
    }
    *number = (struct long_decimal){number->digits * decimal_power(more), scale};
    return true;
}

static void trim(struct long_decimal *number)
{
    for (; number->scale > 0 && number->digits % 10 == 0; number->scale--) {
        number->digits /= 10;
    }
}

static int read_exponent(const char *at, const char *end)
{
    enum { EXPONENT_LIMIT = 100000000 };
    int exponent = 0, sign = 1;
    for (; at < end && exponent < EXPONENT_LIMIT; at++) {
        sign = *at == '-' ? -1 : sign;
        exponent = isdigit((unsigned char)*at) ? exponent * 10 + (*at - '0') : exponent;
    }
    return sign * exponent;
}

bool long_decimal_read(leat_bytes text, struct long_decimal *number)
{
    const char *at = text.data, *end = at + text.size;
    const decimal full = decimal_power(LEAT_NUMBER_DIGITS - 1);
    bool negative = false, in_fraction = false;
    *number = (struct long_decimal){0};
    for (; at < end && *at != 'e' && *at != 'E'; at++) {
        negative |= *at == '-';
        in_fraction |= *at == '.';
        if (isdigit((unsigned char)*at) && number->digits < full) {
            number->digits = number->digits * 10 + (*at - '0');
            number->scale += in_fraction;
        } else if (isdigit((unsigned char)*at)) {
            number->scale -= !in_fraction;
        }
    }
    number->digits = negative ? -number->digits : number->digits;
    number->scale = number->digits == 0 ? 0 : number->scale - read_exponent(at, end);
    for (; number->scale > SCALE_LIMIT; number->scale--) {
        number->digits /= 10;
        if (number->digits == 0) {
            return false;
        }
    }
    return number->scale >= 0 || rescale(number, 0);
}

bool long_decimal_of(const struct sql_value *value, struct long_decimal *number)
{
    if (sql_is_long_decimal(value)) {
        return long_decimal_read((leat_bytes){value->digits, strlen(value->digits)}, number);
    }
    struct sql_decimal usual = {0};
    if (value->kind == KIND_INTEGER) {
        usual.digits = value->integer;
    } else if (value->kind != KIND_REAL || !sql_decimal_of(value->real, &usual)) {
        return false;
    }
    *number = (struct long_decimal){usual.digits, usual.scale};
    return true;
}

static bool is_short(struct long_decimal number)
{
    return has_at_most(number.digits, SHORT_DIGITS) && number.scale <= SHORT_SCALE;
}

bool long_decimal_give(struct sql_context *context, struct long_decimal number,
                       struct sql_value *value)
{
    if (!is_short(number)) {
        trim(&number);
    }
    if (is_short(number)) {
        *value = sql_real((double)(int64_t)number.digits / (double)decimal_power(number.scale));
        return true;
    }
    char *text = sql_allocate(context, DECIMAL_SIZE + 1);
    if (text == NULL) {
        return false;
    }
    size_t size = decimal_write(number.digits, number.scale, text);
    text[size] = 0;
    *value = sql_text(text, size);
    (void)sql_parse_text(context, value, KINDS_NUMBER);
    value->digits = text;
    return true;
}

bool long_decimal_compute(int symbol, struct long_decimal *a, struct long_decimal b)
{
    if (symbol == '*') {
        a->scale += b.scale;
        return !__builtin_mul_overflow(a->digits, b.digits, &a->digits) &&
               has_at_most(a->digits, LEAT_NUMBER_DIGITS) && a->scale <= SCALE_LIMIT;
    }
    if (!(a->scale < b.scale ? rescale(a, b.scale) : rescale(&b, a->scale))) {
        return false;
    }
    if (symbol != '%') {
        return decimal_add(&a->digits, symbol == '-' ? -b.digits : b.digits);
    }
    a->digits = b.digits == 0 ? 0 : a->digits % b.digits;
    return b.digits != 0;
}

bool long_decimal_round(struct long_decimal *number, int64_t places, enum rounding rounding)
{
    if (places >= number->scale) {
        return true;
    }
    if (places < number->scale - LEAT_NUMBER_DIGITS) {
        *number = (struct long_decimal){0};
        return true;
    }
    decimal unit = decimal_power(number->scale - (int)places), rest = number->digits % unit;
    bool is_half = rounding == ROUND_HALF_AWAY;
    bool rises = is_half ? rest >= unit / 2 : rounding == ROUND_UP && rest > 0;
    bool falls = is_half ? rest <= -unit / 2 : rounding == ROUND_DOWN && rest < 0;
    *number = (struct long_decimal){number->digits / unit + rises - falls, (int)places};
    return places >= 0 || rescale(number, 0);
}

bool long_decimal_compare(const struct sql_value *a, const struct sql_value *b, int *order)
{
    struct long_decimal x, y;
    if (!(sql_is_long_decimal(a) || sql_is_long_decimal(b)) || !long_decimal_of(a, &x) ||
        !long_decimal_of(b, &y)) {
        return false;
    }
    /* A number that cannot take the other's scale is the larger one, so its sign decides. */
    if (x.scale < y.scale && !rescale(&x, y.scale)) {
        y.digits = 0;
    } else if (y.scale < x.scale && !rescale(&y, x.scale)) {
        x.digits = 0;
    }
    *order = (x.digits > y.digits) - (x.digits < y.digits);
    return true;
}

bool long_decimal_fits(struct long_decimal number, int whole_digits)
{
    int64_t count = (int64_t)whole_digits + number.scale;
    return count >= LEAT_NUMBER_DIGITS || has_at_most(number.digits, count < 0 ? 0 : (int)count);
}
