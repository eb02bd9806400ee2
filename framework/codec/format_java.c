/* SPDX-License-Identifier: Apache-2.0 */
/* The formats of Java's numbers, as Kafka's serializers write them: big-endian, of a fixed size. */
#include "codec/codec.h"

static bool decode(struct codec *codec, const struct format *format, const struct type *type,
                   leat_bytes data)
{
    struct walk *walk = &codec->walk;
    (void)format;
    size_t size = (size_t)type->bits / 8;
    if (data.size != size) {
        return walk_fail(walk, "expected %zu bytes, found %zu", size, data.size);
    }
    const uint8_t *bytes = data.data;
    uint64_t bits = type->kind == TYPE_INTEGER && bytes[0] >= 0x80 ? UINT64_MAX : 0;
    for (size_t i = 0; i < size; i++) {
        bits = bits << 8 | bytes[i];
    }
    if (type->kind == TYPE_INTEGER) {
        print_whole(walk, (int64_t)bits);
    } else {
        print_real(walk, type->kind, bits);
    }
    return true;
}

static bool encode_value(struct walk *walk, const struct format *format,
                         const leat_json_field *value)
{
    const struct type *type = format->type;
    int64_t number = 0;
    uint64_t bits = 0;
    if (!(type->kind == TYPE_INTEGER ? parse_integer(walk, type, value, &number)
                                     : parse_real(walk, type->kind, value, &bits))) {
        return false;
    }
    bits |= (uint64_t)number;
    for (int shift = type->bits - 8; shift >= 0; shift -= 8) {
        put_byte(walk, (uint8_t)(bits >> shift));
    }
    return true;
}

#define JAVA_NUMBER(title, kind, size)                                                             \
    {                                                                                              \
        title, FORMAT_CANONICAL, .type = &(const struct type){kind, .bits = (size)},               \
                                 .decode = decode, .encode = encode_by_type,                       \
                                 .encode_value = encode_value                                      \
    }

const struct format_kind format_short = JAVA_NUMBER("a short", TYPE_INTEGER, 16);
const struct format_kind format_int = JAVA_NUMBER("an int", TYPE_INTEGER, 32);
const struct format_kind format_long = JAVA_NUMBER("a long", TYPE_INTEGER, 64);
const struct format_kind format_float = JAVA_NUMBER("a float", TYPE_FLOAT, 32);
const struct format_kind format_double = JAVA_NUMBER("a double", TYPE_DOUBLE, 64);
