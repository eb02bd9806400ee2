/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The payload of Kafka Connect's JSON, in both directions. Both sides are JSON, and differ only in
 * logical types and maps, so one walk does both. See walk.h.
 */
#include "codec/walk.h"
#include "record/json/json.h"

enum direction { DECODE, ENCODE };

static bool convert(struct walk *walk, const struct type *type, const leat_json_field *value,
                    enum direction direction);

static bool convert_integer(struct walk *walk, const struct type *type,
                            const leat_json_field *value, enum direction direction)
{
    const struct type stored = {TYPE_INTEGER, .bits = type->bits};
    int64_t number = 0;
    if (!parse_integer(walk, direction == DECODE ? &stored : type, value, &number)) {
        return false;
    }
    print_integer(walk, direction == DECODE ? type : &stored, number);
    return true;
}

static bool decode_decimal(struct walk *walk, const struct type *type, const leat_json_field *value)
{
    static const struct type any_scale = {TYPE_RECORD};
    static const struct type int32 = {TYPE_INTEGER, .bits = 32};
    struct decimal decimal;
    if (value->kind == LEAT_JSON_NUMBER) { /* The converter had decimal.format=NUMERIC. */
        return parse_decimal(walk, &any_scale, value, &decimal) &&
               print_decimal(walk, decimal.unscaled, decimal.scale);
    }
    if (type->kind == TYPE_BYTES) {
        return parse_base64(walk, value, &decimal.unscaled) &&
               print_decimal(walk, decimal.unscaled, type->scale);
    }
    leat_json_field members[] = {{"scale"}, {"value"}};
    json_members(value, members, 2);
    if (members[0].kind == LEAT_JSON_ABSENT || members[1].kind == LEAT_JSON_ABSENT) {
        return walk_expected(walk, "an object with \"scale\" and \"value\"", value);
    }
    int64_t scale = 0;
    return parse_integer(walk, &int32, &members[0], &scale) &&
           parse_base64(walk, &members[1], &decimal.unscaled) &&
           print_decimal(walk, decimal.unscaled, scale);
}

static bool encode_decimal(struct walk *walk, const struct type *type, const leat_json_field *value)
{
    struct decimal decimal;
    if (!parse_decimal(walk, type, value, &decimal)) {
        return false;
    }
    if (type->kind == TYPE_RECORD) {
        buffer_format(&walk->out, "{\"scale\":%d,\"value\":", (int)decimal.scale);
    }
    bool good = print_base64(walk, decimal.unscaled);
    put_text(walk, type->kind == TYPE_RECORD ? "}" : "");
    return good;
}

static bool convert_missing(struct walk *walk, const struct type_field *field,
                            enum direction direction)
{
    if (field->fallback.kind != LEAT_JSON_ABSENT && direction == DECODE) {
        return convert(walk, field->type, &field->fallback, DECODE);
    }
    if (field->fallback.kind != LEAT_JSON_ABSENT) {
        json_compact(&walk->out, &field->fallback);
        return true;
    }
    put_text(walk, "null");
    return field->type->optional || walk_fail(walk, "it is missing, and the schema requires it");
}

static bool convert_struct(struct walk *walk, const struct type *type, const leat_json_field *value,
                           enum direction direction, bool named)
{
    size_t frame = 0;
    if (!walk_enter_record(walk, type, value, &frame)) {
        return false;
    }
    bool first = put_record_start(walk, type, named);
    for (size_t i = 0; i < type->count; i++, first = false) {
        const struct type_field *field = &type->fields[i];
        leat_json_field member = walk_member(walk, frame, i);
        put_label(walk, field, first);
        bool good = member.kind == LEAT_JSON_ABSENT
                        ? convert_missing(walk, field, direction)
                        : convert(walk, field->type, &member, direction);
        if (!good || !walk_fits(walk)) {
            return walk_in_field(walk, field->name);
        }
    }
    put_byte(walk, '}');
    walk_leave_record(walk, frame);
    return true;
}

/* The member's key stands in the output from `start` on. */
static bool convert_member(struct walk *walk, const struct type *map, size_t start,
                           const leat_json_field *value, enum direction direction)
{
    size_t key_end = walk->out.size;
    put_byte(walk, ':');
    if (!convert(walk, map->item, value, direction)) {
        return false;
    }
    if (direction == DECODE) {
        walk_note_member(walk, start, key_end);
    }
    return true;
}

/* Connect writes a map whose keys are no strings as a list of pairs. Decoded, such a key is a name
   that holds the key's JSON text. */
static bool decode_pair(struct walk *walk, const struct type *map, const leat_json_field *pair)
{
    size_t at = 0;
    leat_json_field none;
    leat_json_field key;
    leat_json_field value;
    if (pair->kind != LEAT_JSON_ARRAY || !leat_json_next(pair->text, &at, &none, &key) ||
        !leat_json_next(pair->text, &at, &none, &value)) {
        return walk_expected(walk, "a list of a key and a value", pair);
    }
    size_t start = walk->out.size;
    if (!convert(walk, map->key, &key, DECODE)) {
        return false;
    }
    if (walk->out.data[start] != '"') {
        walk->text.size = 0;
        buffer_append(&walk->text, walk->out.data + start, walk->out.size - start);
        walk->out.size = start;
        if (!print_string(walk, (leat_bytes){walk->text.data, walk->text.size})) {
            return false;
        }
    }
    return convert_member(walk, map, start, &value, DECODE);
}

static bool encode_pair(struct walk *walk, const struct type *map, const leat_json_field *name,
                        const leat_json_field *value)
{
    struct buffer copy = {0}; /* Converting the key reuses the buffer that it is unescaped in. */
    leat_json_field key = *name;
    leat_bytes text;
    size_t at = 0;
    if (!type_reads_as_string(map->key) && parse_string(walk, name, &text)) {
        if (name->escaped) {
            buffer_append(&copy, text.data, text.size);
            text.data = copy.data;
        }
        (void)leat_json_check(text, &key, &at);
    }
    size_t dropped = walk->dropped.size;
    put_byte(walk, '[');
    bool good = convert(walk, map->key, &key, ENCODE);
    walk->dropped.size = dropped;
    buffer_finish(&copy);
    put_byte(walk, ',');
    good = good && convert(walk, map->item, value, ENCODE);
    put_byte(walk, ']');
    return good;
}

static bool convert_item(struct walk *walk, const struct type *type, const leat_json_field *name,
                         const leat_json_field *item, enum direction direction)
{
    if (type->kind == TYPE_ARRAY) {
        return convert(walk, type->item, item, direction);
    }
    if (type->key->kind != TYPE_STRING) {
        return direction == DECODE ? decode_pair(walk, type, item)
                                   : encode_pair(walk, type, name, item);
    }
    size_t start = walk->out.size;
    return convert(walk, type->key, name, direction) &&
           convert_member(walk, type, start, item, direction);
}

static bool convert_items(struct walk *walk, const struct type *type, const leat_json_field *value,
                          enum direction direction)
{
    bool map = type->kind == TYPE_MAP;
    bool pairs = map && type->key->kind != TYPE_STRING;
    bool from_object = map && !(pairs && direction == DECODE);
    bool to_object = map && !(pairs && direction == ENCODE);
    if (!walk_enter_json(walk, value, from_object ? LEAT_JSON_OBJECT : LEAT_JSON_ARRAY)) {
        return false;
    }
    put_byte(walk, to_object ? '{' : '[');
    leat_json_field name;
    leat_json_field item;
    size_t frame = walk->stack.size;
    for (size_t at = 0, index = 0; leat_json_next(value->text, &at, &name, &item); index++) {
        put_text(walk, index == 0 ? "" : ",");
        if (!convert_item(walk, type, &name, &item, direction) || !walk_fits(walk)) {
            return from_object ? walk_in_field(walk, name.text) : walk_in_item(walk, index);
        }
    }
    if (!walk_end_members(walk, frame)) {
        return false;
    }
    put_byte(walk, to_object ? '}' : ']');
    walk->depth--;
    return true;
}

static bool convert(struct walk *walk, const struct type *type, const leat_json_field *value,
                    enum direction direction)
{
    if (value->kind == LEAT_JSON_NULL && (type->optional || direction == DECODE)) {
        put_text(walk, "null");
        return true;
    }
    if (type->logical == LOGICAL_DECIMAL) {
        return (direction == DECODE ? decode_decimal : encode_decimal)(walk, type, value);
    }
    leat_bytes bytes;
    uint64_t bits = 0;
    bool truth = false;
    bool good = false;
    switch (type->kind) {
    case TYPE_BOOLEAN:
        good = parse_boolean(walk, value, &truth);
        put_text(walk, truth ? "true" : "false");
        return good;
    case TYPE_INTEGER:
        return convert_integer(walk, type, value, direction);
    case TYPE_FLOAT:
    case TYPE_DOUBLE:
        good = parse_real(walk, type->kind, value, &bits);
        print_real(walk, type->kind, bits);
        return good;
    case TYPE_STRING:
        return parse_string_field(walk, value, &bytes) && print_string(walk, bytes);
    case TYPE_BYTES:
        return direction == DECODE
                   ? parse_base64(walk, value, &bytes) && print_binary(walk, type, bytes)
                   : parse_binary(walk, type, value, &bytes) && print_base64(walk, bytes);
    case TYPE_RECORD:
        return convert_struct(walk, type, value, direction, false);
    default:
        return convert_items(walk, type, value, direction);
    }
}

bool connect_decode(struct walk *walk, const struct type *type, const leat_json_field *payload,
                    bool named)
{
    walk->keeps_kinds = true;
    if (type->kind == TYPE_RECORD && type->logical == LOGICAL_NONE &&
        payload->kind == LEAT_JSON_OBJECT) {
        return convert_struct(walk, type, payload, DECODE, named);
    }
    return convert(walk, type, payload, DECODE);
}

bool connect_encode(struct walk *walk, const struct type *type, const leat_json_field *value)
{
    return convert(walk, type, value, ENCODE);
}
