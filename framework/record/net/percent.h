/* SPDX-License-Identifier: Apache-2.0 */
/* Percent-encoding by RFC 3986, with digits in upper case. */
#ifndef LEAT_RECORD_PERCENT_H
#define LEAT_RECORD_PERCENT_H

#include "leat/operator.h"

#include <string.h>

/** Writes the three characters that stand for `byte`, and returns their end. */
static inline char *leat_percent_encode_byte(char *to, uint8_t byte)
{
    static const char digits[] = "0123456789ABCDEF";
    to[0] = '%';
    to[1] = digits[byte >> 4];
    to[2] = digits[byte & 15];
    return to + 3;
}

/** Encodes all bytes but ASCII letters, digits and the characters of `kept`. `to` needs space for
 *  three times the size of `text`. Returns the end, and writes no NUL. */
static inline char *leat_percent_encode(char *to, leat_bytes text, const char *kept)
{
    const uint8_t *bytes = text.data;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = bytes[i];
        bool is_letter = (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
        if (is_letter || (byte >= '0' && byte <= '9') ||
            (byte != 0 && strchr(kept, byte) != NULL)) {
            *to++ = (char)byte;
        } else {
            to = leat_percent_encode_byte(to, byte);
        }
    }
    return to;
}

#endif
