/* SPDX-License-Identifier: Apache-2.0 */
/* Varints and little-endian numbers, as Avro and Protobuf write them. Private to codec/. */
#ifndef LEAT_CODEC_WIRE_H
#define LEAT_CODEC_WIRE_H

#include "codec/walk.h"
#include "record/varint.h"

#include <endian.h>

/** A cursor. A function that returns false has met the end, or a malformed number. */
struct wire {
    const uint8_t *at, *end;
};

static inline struct wire wire_of(leat_bytes data)
{
    const uint8_t *at = data.size == 0 ? (const uint8_t *)"" : data.data;
    return (struct wire){at, at + data.size};
}

__attribute__((always_inline)) static inline bool wire_varint(struct wire *wire, uint64_t *number)
{
    if (wire->at < wire->end && *wire->at < 0x80) {
        *number = *wire->at++;
        return true;
    }
    uint64_t sum = 0;
    for (int shift = 0; shift < 64 && wire->at < wire->end; shift += 7) {
        uint8_t byte = *wire->at++;
        sum |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            *number = sum;
            return shift < 63 || byte <= 1;
        }
    }
    return false;
}

static inline bool wire_zigzag(struct wire *wire, int64_t *number)
{
    uint64_t raw = 0;
    bool good = wire_varint(wire, &raw);
    *number = from_zigzag(raw);
    return good;
}

static inline bool wire_bytes(struct wire *wire, uint64_t size, leat_bytes *bytes)
{
    if (size > (uint64_t)(wire->end - wire->at)) {
        return false;
    }
    *bytes = (leat_bytes){wire->at, size};
    wire->at += size;
    return true;
}

static inline bool wire_fixed(struct wire *wire, size_t size, uint64_t *number)
{
    leat_bytes bytes;
    if (!wire_bytes(wire, size, &bytes)) {
        return false;
    }
    uint64_t little = 0;
    if (size == 8) { /* A constant size makes this one load. */
        memcpy(&little, bytes.data, 8);
    } else {
        memcpy(&little, bytes.data, size);
    }
    *number = le64toh(little);
    return true;
}

static inline size_t write_varint(uint8_t *to, uint64_t number)
{
    return (size_t)(varint_put(to, number) - to);
}

static inline void put_varint(struct walk *walk, uint64_t number)
{
    size_t size = write_varint(extend(&walk->out, 10), number);
    walk->out.size -= 10 - size;
}

static inline void put_fixed(struct walk *walk, size_t size, uint64_t number)
{
    uint8_t *to = extend(&walk->out, size);
    for (size_t i = 0; i < size; i++) {
        to[i] = (uint8_t)(number >> 8 * i);
    }
}

/** Writes a count or length that was not known before its data. One byte at `at` was kept for it,
 *  and the data moves if it needs more. */
static inline void patch_varint(struct walk *walk, size_t at, uint64_t number)
{
    uint8_t bytes[10];
    size_t size = write_varint(bytes, number);
    if (size > 1) {
        size_t behind = walk->out.size - at - 1;
        (void)extend(&walk->out, size - 1);
        memmove(walk->out.data + at + size, walk->out.data + at + 1, behind);
    }
    memcpy(walk->out.data + at, bytes, size);
}

static inline bool wire_ends_early(struct walk *walk)
{
    (void)walk_fail(walk, "the data ends early, or has a malformed number");
    return false;
}

#endif
