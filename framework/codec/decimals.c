/* SPDX-License-Identifier: Apache-2.0 */
/* Decimals of up to 1,000 digits, between two's complement and JSON. See walk.h. */
#include "codec/walk.h"

#include <stdio.h>

enum { DECIMAL_BYTES = 420 }; /* 1,000 digits need 416 bytes. */

static bool too_long(struct walk *walk)
{
    return walk_exceed(walk, "the decimal is longer than the limit of 1,000 digits");
}

static void negate(uint8_t *bytes, size_t size)
{
    unsigned carry = 1;
    for (size_t i = size; i-- > 0;) {
        carry += (uint8_t)~bytes[i];
        bytes[i] = (uint8_t)carry;
        carry >>= 8;
    }
}

/* Drops the leading bytes that only repeat the sign. */
static leat_bytes shortest(leat_bytes number)
{
    const uint8_t *at = number.data;
    while (number.size > 1 && at[0] == (at[1] >= 0x80 ? 0xff : 0)) {
        at++;
        number.size--;
    }
    return (leat_bytes){at, number.size};
}

/* Divides in place, and returns the remainder. */
static uint32_t divide(uint8_t *bytes, size_t size, uint32_t by)
{
    uint64_t rest = 0;
    for (size_t i = 0; i < size; i++) {
        rest = rest << 8 | bytes[i];
        bytes[i] = (uint8_t)(rest / by);
        rest %= by;
    }
    return (uint32_t)rest;
}

static int64_t written_digits(const struct digits *digits)
{
    int64_t count = (int64_t)digits->count;
    if (digits->exponent >= 0) {
        return count + digits->exponent;
    }
    return count > -digits->exponent ? count : -digits->exponent;
}

bool print_decimal(struct walk *walk, leat_bytes unscaled, int64_t scale)
{
    unscaled = unscaled.size == 0 ? (leat_bytes){"", 1} : shortest(unscaled);
    if (unscaled.size > DECIMAL_BYTES) {
        return too_long(walk);
    }
    uint8_t bytes[DECIMAL_BYTES];
    memcpy(bytes, unscaled.data, unscaled.size);
    struct digits digits;
    digits.negative = bytes[0] >= 0x80;
    if (digits.negative) {
        negate(bytes, unscaled.size);
    }
    char *end = digits.text + sizeof digits.text;
    char *at = end;
    for (size_t first = 0; first < unscaled.size;) {
        uint32_t rest = divide(bytes + first, unscaled.size - first, 1000000000);
        while (first < unscaled.size && bytes[first] == 0) {
            first++;
        }
        for (int i = 0; i < 9 && (rest > 0 || first < unscaled.size); i++, rest /= 10) {
            *--at = (char)('0' + rest % 10);
        }
    }
    for (digits.exponent = at == end ? 0 : -scale; at < end && end[-1] == '0'; end--) {
        digits.exponent++;
    }
    digits.count = (size_t)(end - at);
    memmove(digits.text, at, digits.count);
    if (written_digits(&digits) > DECIMAL_DIGIT_LIMIT) {
        return too_long(walk);
    }
    print_digits(walk, &digits);
    return true;
}

/* The digits, with zeros behind them up to `length`, as two's complement. */
static leat_bytes make_unscaled(struct walk *walk, const struct digits *digits, size_t length)
{
    size_t size = length / 2 + 2;
    walk->binary.size = 0;
    uint8_t *bytes = memset(extend(&walk->binary, size), 0, size);
    for (size_t i = 0; i < length;) {
        uint64_t carry = 0;
        uint64_t factor = 1;
        for (; i < length && factor < 1000000000; i++, factor *= 10) {
            carry = carry * 10 + (i < digits->count ? (uint64_t)(digits->text[i] - '0') : 0);
        }
        for (size_t k = size; k-- > 0; carry >>= 8) {
            carry += bytes[k] * factor;
            bytes[k] = (uint8_t)carry;
        }
    }
    if (digits->negative) {
        negate(bytes, size);
    }
    return shortest((leat_bytes){bytes, size});
}

static bool does_not_fit(struct walk *walk, int most, const char *what,
                         const leat_json_field *value)
{
    char expected[64];
    (void)snprintf(expected, sizeof expected, "a decimal with at most %d %s", most, what);
    return walk_expected(walk, expected, value);
}

bool parse_decimal(struct walk *walk, const struct type *type, const leat_json_field *value,
                   struct decimal *decimal)
{
    struct digits digits;
    if (!parse_digits(walk, value, &digits)) {
        return false;
    }
    if (digits.cut || written_digits(&digits) > DECIMAL_DIGIT_LIMIT) {
        return too_long(walk);
    }
    int64_t places = digits.exponent < 0 ? -digits.exponent : 0;
    int64_t scale = type->kind == TYPE_RECORD ? places : type->scale;
    if (digits.count > 0 && digits.exponent + scale < 0) {
        return does_not_fit(walk, type->scale, "places", value);
    }
    int64_t length = digits.count == 0 ? 0 : (int64_t)digits.count + digits.exponent + scale;
    if (type->precision > 0 && length > type->precision) {
        return does_not_fit(walk, type->precision - type->scale, "digits before the point", value);
    }
    if (length > DECIMAL_DIGIT_LIMIT) {
        return too_long(walk);
    }
    *decimal = (struct decimal){make_unscaled(walk, &digits, (size_t)length), (int32_t)scale,
                                length == 0 ? 1 : (int32_t)length};
    return true;
}
