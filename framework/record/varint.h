/* SPDX-License-Identifier: Apache-2.0 */
/* Varints: seven bits in each byte, the lowest first. All bytes but the last have the top bit. */
#ifndef LEAT_RECORD_VARINT_H
#define LEAT_RECORD_VARINT_H

#include <stdint.h>

/** Writes at most 10 bytes, and returns their end. */
static inline uint8_t *varint_put(uint8_t *at, uint64_t number)
{
    for (; number >= 0x80; number >>= 7) {
        *at++ = (uint8_t)(number | 0x80);
    }
    *at++ = (uint8_t)number;
    return at;
}

/** Maps 0, -1, 1, -2 to 0, 1, 2, 3, so that a small negative number has a short varint. */
static inline uint64_t to_zigzag(int64_t number)
{
    return (uint64_t)number << 1 ^ (number < 0 ? UINT64_MAX : 0);
}

static inline int64_t from_zigzag(uint64_t number)
{
    return (int64_t)(number >> 1) ^ -(int64_t)(number & 1);
}

#endif
