/* SPDX-License-Identifier: Apache-2.0 */
/* The format avro. After a frame, Confluent's serializers write bytes without their length. */
#include "codec/codec.h"

static bool decode(struct codec *codec, const struct format *format, const struct type *type,
                   leat_bytes data)
{
    return type->kind == TYPE_BYTES && !format->options.bare
               ? print_binary(&codec->walk, type, data)
               : avro_decode(&codec->walk, type, data, format->options.named);
}

static bool encode_value(struct walk *walk, const struct format *format,
                         const leat_json_field *value)
{
    if (format->type->kind != TYPE_BYTES || format->options.bare) {
        return avro_encode(walk, format->type, value);
    }
    leat_bytes bytes = {0};
    bool good = parse_binary(walk, format->type, value, &bytes);
    put_bytes(walk, bytes.data, bytes.size);
    return good;
}

const struct format_kind format_avro = {"Avro",
                                        FORMAT_FRAMED | TAKES_FRAMING | TAKES_SCHEMA | TAKES_NAMED |
                                            TAKES_UNWRAP,
                                        SCHEMA_AVRO,
                                        .decode = decode,
                                        .encode = encode_by_type,
                                        .encode_value = encode_value};
