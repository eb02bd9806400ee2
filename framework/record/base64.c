/* SPDX-License-Identifier: Apache-2.0 */
#include "record/base64.h"

void leat_base64_encode(leat_bytes data, char *to)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const uint8_t *bytes = data.data;
    size_t left = data.size;
    for (; left >= 3; left -= 3, bytes += 3, to += 4) {
        uint32_t group = (uint32_t)bytes[0] << 16 | (uint32_t)bytes[1] << 8 | bytes[2];
        to[0] = digits[group >> 18];
        to[1] = digits[group >> 12 & 63];
        to[2] = digits[group >> 6 & 63];
        to[3] = digits[group & 63];
    }
    if (left > 0) {
        uint32_t group = (uint32_t)bytes[0] << 16 | (left > 1 ? (uint32_t)bytes[1] << 8 : 0);
        to[0] = digits[group >> 18];
        to[1] = digits[group >> 12 & 63];
        to[2] = left > 1 ? digits[group >> 6 & 63] : '=';
        to[3] = '=';
    }
}

static int digit_value(char c, bool url)
{
    if (c >= 'A' && c <= 'Z') {
        return c - 'A';
    }
    if (c >= 'a' && c <= 'z') {
        return c - 'a' + 26;
    }
    if (c >= '0' && c <= '9') {
        return c - '0' + 52;
    }
    return c == (url ? '-' : '+') ? 62 : c == (url ? '_' : '/') ? 63 : -1;
}

leat_bytes leat_base64_decode(leat_bytes text, enum leat_base64_form form, uint8_t *to)
{
    const char *digits = text.data;
    if (form != LEAT_BASE64_URL && text.size % 4 != 0) {
        return (leat_bytes){0};
    }
    for (int i = 0; i < 2 && text.size > 0 && digits[text.size - 1] == '='; i++) {
        text.size--;
    }
    size_t size = 0;
    uint32_t group = 0;
    int bits = 0;
    for (size_t i = 0; i < text.size; i++) {
        int digit = digit_value(digits[i], form == LEAT_BASE64_URL);
        if (digit < 0) {
            return (leat_bytes){0};
        }
        group = (group & 0xff) << 6 | (uint32_t)digit;
        bits += 6;
        if (bits >= 8) {
            bits -= 8;
            to[size++] = (uint8_t)(group >> bits);
        }
    }
    bool spare = form == LEAT_BASE64_EXACT && (group & ((1U << bits) - 1)) != 0;
    return (leat_bytes){spare ? NULL : to, size};
}
