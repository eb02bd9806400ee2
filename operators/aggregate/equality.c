/* SPDX-License-Identifier: Apache-2.0 */
#include "equality.h"

#include "leat/json.h"
#include "record/bytes.h"

#include <string.h>

/* An exponent has at most this many digits more after a shift, which a value's size bounds. */
enum { SHIFT_DIGITS = 18 };

/* Writes the exponent plus `shift`. JSON sets no limit on the digits of an exponent. */
static char *write_exponent(char *to, const char *at, const char *end, int64_t shift)
{
    bool negative = at < end && *at == '-';
    at += at < end && (*at == '-' || *at == '+');
    while (at < end && *at == '0') {
        at++;
    }
    int64_t carry = negative ? -shift : shift;
    if (end - at <= SHIFT_DIGITS) { /* The sum fits, and may change the sign. */
        int64_t size = 0;
        for (; at < end; at++) {
            size = size * 10 + (*at - '0');
        }
        carry += size;
        negative = carry != 0 && negative == (carry > 0);
        carry = carry < 0 ? -carry : carry;
    }
    if (negative) {
        *to++ = '-';
    }
    char *last = to + (end - at) + SHIFT_DIGITS + 1, *first = last;
    while (end > at || carry != 0) {
        carry += end > at ? *--end - '0' : 0;
        int64_t digit = (carry % 10 + 10) % 10;
        *--first = (char)('0' + digit);
        carry = (carry - digit) / 10;
    }
    while (first < last && *first == '0') {
        first++;
    }
    memmove(to, first, (size_t)(last - first));
    return to + (last - first);
}

static leat_bytes canonical_number(leat_context *ctx, leat_bytes json)
{
    const char *at = json.data, *end = at + json.size;
    char *made = leat_scratch(ctx, json.size + SHIFT_DIGITS + 4), *to = made;
    if (*at == '-') {
        *to++ = *at++;
    }
    const char *digits = to;
    int64_t shift = 0;
    for (bool fraction = false; at < end && *at != 'e' && *at != 'E'; at++) {
        shift -= fraction;
        fraction = fraction || *at == '.';
        if (*at != '.' && (*at != '0' || to > digits)) {
            *to++ = *at;
        }
    }
    if (to == digits) {
        return (leat_bytes){"0", 1};
    }
    for (; to[-1] == '0'; to--) {
        shift++;
    }
    *to++ = 'e';
    to = write_exponent(to, at + (at < end), end, shift);
    return (leat_bytes){made, (size_t)(to - made)};
}

leat_bytes equality_canonical(leat_context *ctx, leat_bytes json)
{
    char first = *(const char *)json.data;
    if (first == '-' || (first >= '0' && first <= '9')) {
        return canonical_number(ctx, json);
    }
    if (first != '"' || memchr(json.data, '\\', json.size) == NULL) {
        return json;
    }
    char *made = leat_scratch(ctx, json.size);
    return (leat_bytes){made, leat_json_unescape(json, made)};
}

int equality_compare_strings(leat_context *ctx, leat_bytes a, leat_bytes b)
{
    if (a.size == 0 || b.size == 0) {
        return 0;
    }
    a = equality_canonical(ctx, a);
    b = equality_canonical(ctx, b);
    /* The closing quotes are left out. */
    return leat_bytes_compare((leat_bytes){a.data, a.size - 1}, (leat_bytes){b.data, b.size - 1});
}
