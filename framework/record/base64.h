/* SPDX-License-Identifier: Apache-2.0 */
/* Base64 and hexadecimal digits by RFC 4648. */
#ifndef LEAT_RECORD_BASE64_H
#define LEAT_RECORD_BASE64_H

#include "leat/operator.h"

enum leat_base64_form {
    LEAT_BASE64_PADDED, /* Padding is required, because ordinary words would else pass for bytes. */
    LEAT_BASE64_EXACT,  /* Also, the spare bits are 0, so one value has one text. */
    LEAT_BASE64_URL     /* It has the digits - and _, and no padding (section 5). */
};

static inline size_t leat_base64_size(size_t bytes)
{
    return (bytes + 2) / 3 * 4;
}

/** Writes leat_base64_size(data.size) characters. */
void leat_base64_encode(leat_bytes data, char *to);
/** Writes at most text.size bytes to `to`, and returns them. Null if the text lacks that form. */
leat_bytes leat_base64_decode(leat_bytes text, enum leat_base64_form form, uint8_t *to);

/** The value of a hexadecimal digit in either case, or -1. */
static inline int leat_hex_digit(char digit)
{
    if (digit >= '0' && digit <= '9') {
        return digit - '0';
    }
    int lower = digit | 0x20;
    return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

#endif
