/* SPDX-License-Identifier: Apache-2.0 */
/* Avro's binary encoding to JSON. See walk.h. */
#include "codec/wire.h"

#include <inttypes.h>

static bool decode(struct walk *walk, struct wire *wire, const struct type *type, bool named);

static bool read_bytes(struct walk *walk, struct wire *wire, leat_bytes *bytes)
{
    int64_t size = 0;
    return (wire_zigzag(wire, &size) && wire_bytes(wire, (uint64_t)size, bytes)) ||
           wire_ends_early(walk);
}

static const struct type_field *read_choice(struct walk *walk, struct wire *wire,
                                            const struct type *type)
{
    int64_t index = 0;
    if (!wire_zigzag(wire, &index)) {
        (void)wire_ends_early(walk);
        return NULL;
    }
    if ((uint64_t)index >= type->count) {
        (void)walk_fail(walk, "the %s has no %s %" PRId64,
                        type->kind == TYPE_ENUM ? "enum" : "union",
                        type->kind == TYPE_ENUM ? "symbol" : "branch", index);
        return NULL;
    }
    return &type->fields[index];
}

static bool decode_integer(struct walk *walk, struct wire *wire, const struct type *type)
{
    int64_t number = 0;
    if (!wire_zigzag(wire, &number)) {
        return wire_ends_early(walk);
    }
    if (type->bits == 32 && number != (int32_t)number) {
        return walk_fail(walk, "%" PRId64 " is out of the range of an int", number);
    }
    print_integer(walk, type, number);
    return true;
}

static bool decode_fixed_width(struct walk *walk, struct wire *wire, enum type_kind kind)
{
    uint64_t bits = 0;
    if (!wire_fixed(wire, kind == TYPE_BOOLEAN ? 1 : kind == TYPE_FLOAT ? 4 : 8, &bits)) {
        return wire_ends_early(walk);
    }
    if (kind != TYPE_BOOLEAN) {
        print_real(walk, kind, bits);
        return true;
    }
    put_text(walk, bits == 0 ? "false" : "true");
    return bits <= 1 || walk_fail(walk, "the byte %" PRIu64 " is not a boolean", bits);
}

static bool decode_variable_decimal(struct walk *walk, struct wire *wire)
{
    int64_t scale = 0;
    leat_bytes unscaled;
    if (!wire_zigzag(wire, &scale) || scale != (int32_t)scale) {
        return wire_ends_early(walk);
    }
    return read_bytes(walk, wire, &unscaled) && print_decimal(walk, unscaled, scale);
}

static bool decode_record(struct walk *walk, struct wire *wire, const struct type *type, bool named)
{
    if (!walk_enter(walk)) {
        return false;
    }
    bool first = put_record_start(walk, type, named);
    for (size_t i = 0; i < type->count; i++, first = false) {
        const struct type_field *field = &type->fields[i];
        put_label(walk, field, first);
        if (!decode(walk, wire, field->type, false) || !walk_fits(walk)) {
            return walk_in_field(walk, field->name);
        }
    }
    put_byte(walk, '}');
    walk->depth--;
    return true;
}

static bool decode_item(struct walk *walk, struct wire *wire, const struct type *type, size_t index)
{
    if (index > 0) {
        put_byte(walk, ',');
    }
    if (type->kind == TYPE_ARRAY) {
        return decode(walk, wire, type->item, false) || walk_in_item(walk, index);
    }
    leat_bytes key;
    size_t start = walk->out.size;
    if (!read_bytes(walk, wire, &key) || !print_string(walk, key)) {
        return false;
    }
    size_t key_end = walk->out.size;
    put_byte(walk, ':');
    if (!decode(walk, wire, type->item, false)) {
        return walk_in_field(walk, key);
    }
    walk_note_member(walk, start, key_end);
    return true;
}

static bool decode_blocks(struct walk *walk, struct wire *wire, const struct type *type)
{
    if (!walk_enter(walk)) {
        return false;
    }
    put_byte(walk, type->kind == TYPE_ARRAY ? '[' : '{');
    size_t frame = walk->stack.size;
    for (size_t index = 0;;) {
        int64_t count = 0;
        int64_t size = 0; /* It follows a negative count, for readers that skip the block. */
        if (!wire_zigzag(wire, &count) || (count < 0 && !wire_zigzag(wire, &size))) {
            return wire_ends_early(walk);
        }
        if (count == 0) {
            break;
        }
        if (count > VALUE_SIZE_LIMIT / 2 || count < -VALUE_SIZE_LIMIT / 2) {
            return walk_too_large(walk);
        }
        for (count = count < 0 ? -count : count; count > 0; count--) {
            if (!decode_item(walk, wire, type, index++) || !walk_fits(walk)) {
                return false;
            }
        }
    }
    if (!walk_end_members(walk, frame)) {
        return false;
    }
    put_byte(walk, type->kind == TYPE_ARRAY ? ']' : '}');
    walk->depth--;
    return true;
}

static bool decode(struct walk *walk, struct wire *wire, const struct type *type, bool named)
{
    leat_bytes bytes;
    const struct type_field *choice = NULL;
    switch (type->kind) {
    case TYPE_NULL:
        put_text(walk, "null");
        return true;
    case TYPE_INTEGER:
        return decode_integer(walk, wire, type);
    case TYPE_STRING:
        return read_bytes(walk, wire, &bytes) && print_string(walk, bytes);
    case TYPE_BYTES:
        return read_bytes(walk, wire, &bytes) && print_binary(walk, type, bytes);
    case TYPE_FIXED:
        return wire_bytes(wire, type->size, &bytes) ? print_binary(walk, type, bytes)
                                                    : wire_ends_early(walk);
    case TYPE_ENUM:
        choice = read_choice(walk, wire, type);
        if (choice != NULL) {
            put_symbol(walk, choice);
        }
        return choice != NULL;
    case TYPE_UNION:
        choice = read_choice(walk, wire, type);
        return choice != NULL && decode(walk, wire, choice->type, named || type->tagged);
    case TYPE_RECORD:
        return type->logical == LOGICAL_DECIMAL ? decode_variable_decimal(walk, wire)
                                                : decode_record(walk, wire, type, named);
    case TYPE_ARRAY:
    case TYPE_MAP:
        return decode_blocks(walk, wire, type);
    default:
        return decode_fixed_width(walk, wire, type->kind);
    }
}

bool avro_decode(struct walk *walk, const struct type *type, leat_bytes data, bool named)
{
    struct wire wire = wire_of(data);
    if (!decode(walk, &wire, type, named)) {
        return false;
    }
    size_t left = (size_t)(wire.end - wire.at);
    return left == 0 || walk_fail(walk, "%zu byte%s left over; was it written with another schema?",
                                  left, left == 1 ? " is" : "s are");
}
