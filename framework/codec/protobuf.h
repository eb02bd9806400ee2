/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the Protobuf files of codec/ share. protobuf_text.c and protobuf_descriptor.c declare the
 * types of one file each, and protobuf_schema.c links them.
 */
#ifndef LEAT_CODEC_PROTOBUF_H
#define LEAT_CODEC_PROTOBUF_H

#include "codec/wire.h"

/* ---- The wire format ---- */

enum wire_type {
    WIRE_VARINT = 0,
    WIRE_FIXED64 = 1,
    WIRE_COUNTED = 2,
    WIRE_GROUP = 3,
    WIRE_GROUP_END = 4,
    WIRE_FIXED32 = 5
};

enum { PROTOBUF_NUMBER_LIMIT = (1 << 29) - 1, PROTOBUF_SHORT_TAGS = 128 };

struct wire_value {
    uint64_t number;
    leat_bytes bytes; /* of WIRE_COUNTED */
};

static inline bool wire_tag(struct wire *wire, int32_t *number, enum wire_type *type)
{
    uint64_t tag = 0;
    bool good = wire_varint(wire, &tag) && tag >= 8 && tag <= UINT32_MAX;
    *number = (int32_t)(tag >> 3);
    *type = (enum wire_type)(tag & 7);
    return good;
}

/** Refuses a group. */
__attribute__((always_inline)) static inline bool wire_value(struct wire *wire, enum wire_type type,
                                                             struct wire_value *value)
{
    *value = (struct wire_value){0, {"", 0}};
    if (type == WIRE_VARINT || type == WIRE_COUNTED) {
        return wire_varint(wire, &value->number) &&
               (type == WIRE_VARINT || wire_bytes(wire, value->number, &value->bytes));
    }
    return (type == WIRE_FIXED64 || type == WIRE_FIXED32) &&
           wire_fixed(wire, type == WIRE_FIXED64 ? 8 : 4, &value->number);
}

static inline enum wire_type wire_type_of(const struct type *type)
{
    switch (type->kind) {
    case TYPE_INTEGER:
        if (type->encoding != ENCODING_FIXED) {
            return WIRE_VARINT;
        }
        return type->bits == 32 ? WIRE_FIXED32 : WIRE_FIXED64;
    case TYPE_BOOLEAN:
    case TYPE_ENUM:
        return WIRE_VARINT;
    case TYPE_FLOAT:
        return WIRE_FIXED32;
    case TYPE_DOUBLE:
        return WIRE_FIXED64;
    default:
        return WIRE_COUNTED;
    }
}

/** With another wire type a field counts as unknown, as in Google's libraries. */
static inline bool wire_type_fits(const struct type_field *field, enum wire_type type)
{
    return field->repeated ? type == WIRE_COUNTED || type == wire_type_of(field->type->item)
                           : type == wire_type_of(field->type);
}

/* ---- Schemas ---- */

enum { PROTOBUF_NESTING_LIMIT = 100 };

struct protobuf_compiler {
    struct schema *schema;
    struct error *error;
    struct buffer imports; /* Each name is there once, as a const char *. */
    bool built_in;         /* A type that the user's files define is not replaced. */
    /* These describe the file that was read last. */
    size_t public_count;
    const char *public_import;
};

/** Both fill `file`, whose name is the package and whose children are the messages. */
enum status protobuf_read_text(struct protobuf_compiler *compiler, leat_bytes text,
                               struct type *file);
enum status protobuf_read_descriptor(struct protobuf_compiler *compiler, leat_bytes data,
                                     struct type *file);

enum status protobuf_import(struct protobuf_compiler *compiler, leat_bytes name, bool is_public);
/** Declares a message or an enum. Returns NULL when it has set the error. */
struct type *protobuf_declare(struct protobuf_compiler *compiler, struct type *parent,
                              enum type_kind kind, leat_bytes name);
/** Both return NULL if it is no scalar. `code` is the type of a FieldDescriptorProto. */
const struct type *protobuf_scalar_named(leat_bytes name);
const struct type *protobuf_scalar(uint64_t code);

/* ---- The forms of Protobuf's own JSON that decoding does not give (protobuf_json.c) ---- */

/** Takes base64 with the digits for URLs too, and without padding. */
bool protobuf_parse_bytes(struct walk *walk, const leat_json_field *value, leat_bytes *data);
/** Both parts have the sign of the whole. */
bool protobuf_parse_duration(struct walk *walk, const leat_json_field *value, int64_t *seconds,
                             int64_t *nanos);
/** Gives the paths of a FieldMask with the names of the .proto file, and commas between them. */
bool protobuf_parse_paths(struct walk *walk, const leat_json_field *value, leat_bytes *paths);

/** The types that need no file, by the folder that they are imported from. It ends with NULL. */
extern const struct protobuf_package {
    const char *folder, *text;
} protobuf_packages[];

#endif
