/* SPDX-License-Identifier: Apache-2.0 */
/* JSON to Avro's binary encoding, with the bytes that Java writes. See walk.h. */
#include "codec/wire.h"

#include "record/utf8.h"

/* A schema writes its defaults by other rules than records follow: logical types do not count, and
   each character of a string stands for one byte. */
enum notation { AS_RECORD, AS_DEFAULT };

static bool encode(struct walk *walk, const struct type *type, const leat_json_field *value,
                   enum notation notation);

static void put_counted(struct walk *walk, leat_bytes bytes)
{
    put_varint(walk, to_zigzag((int64_t)bytes.size));
    put_bytes(walk, bytes.data, bytes.size);
}

static bool parse_latin1(struct walk *walk, const struct type *type, const leat_json_field *value,
                         leat_bytes *data)
{
    leat_bytes text;
    if (!parse_string(walk, value, &text)) {
        return false;
    }
    walk->binary.size = 0;
    uint8_t *to = extend(&walk->binary, text.size + 1);
    size_t size = 0;
    for (size_t at = 0; at < text.size;) {
        uint32_t point = 0;
        at += leat_utf8_decode((const char *)text.data + at, text.size - at, &point);
        if (point > 0xff) {
            return walk_expected(walk, "characters up to \\u00ff", value);
        }
        to[size++] = (uint8_t)point;
    }
    *data = (leat_bytes){to, size};
    return type->kind == TYPE_BYTES || size == type->size ||
           walk_fail(walk, "expected %zu bytes, found %zu", type->size, size);
}

static bool encode_binary(struct walk *walk, const struct type *type, const leat_json_field *value,
                          enum notation notation)
{
    leat_bytes bytes = {0};
    if (!(notation == AS_DEFAULT ? parse_latin1 : parse_binary)(walk, type, value, &bytes)) {
        return false;
    }
    if (type->kind == TYPE_BYTES) {
        put_varint(walk, to_zigzag((int64_t)bytes.size));
    }
    put_bytes(walk, bytes.data, bytes.size);
    return true;
}

static bool encode_integer(struct walk *walk, const struct type *type, const leat_json_field *value,
                           enum notation notation)
{
    static const struct type plain[] = {{TYPE_INTEGER, .bits = 32}, {TYPE_INTEGER, .bits = 64}};
    int64_t number = 0;
    if (!parse_integer(walk, notation == AS_DEFAULT ? &plain[type->bits == 64] : type, value,
                       &number)) {
        return false;
    }
    put_varint(walk, to_zigzag(number));
    return true;
}

static bool encode_missing(struct walk *walk, const struct type_field *field)
{
    static const leat_json_field null = {.kind = LEAT_JSON_NULL, .text = {"null", 4}};
    if (walk->strict) {
        return false;
    }
    bool has_default = field->fallback.kind != LEAT_JSON_ABSENT;
    size_t dropped = walk->dropped.size;
    const bool kept_kinds = walk->keeps_kinds;
    walk->muted++;
    walk->keeps_kinds = true;
    bool good = encode(walk, field->type, has_default ? &field->fallback : &null, AS_DEFAULT);
    walk->keeps_kinds = kept_kinds;
    walk->muted--;
    walk->dropped.size = dropped;
    if (good || walk->exceeded) {
        return good;
    }
    return walk_fail(walk, "it is missing, and %s",
                     has_default ? "its default in the schema does not fit its type"
                                 : "the schema requires it");
}

static bool encode_record(struct walk *walk, const struct type *type, const leat_json_field *value,
                          enum notation notation)
{
    if (type->logical == LOGICAL_DECIMAL && notation == AS_RECORD) {
        struct decimal decimal;
        if (!parse_decimal(walk, type, value, &decimal)) {
            return false;
        }
        put_varint(walk, to_zigzag(decimal.scale));
        put_counted(walk, decimal.unscaled);
        return true;
    }
    size_t frame = 0;
    if (!walk_enter_record(walk, type, value, &frame)) {
        return false;
    }
    for (size_t i = 0; i < type->count; i++) {
        const struct type_field *field = &type->fields[i];
        leat_json_field member = walk_member(walk, frame, i);
        bool good = member.kind == LEAT_JSON_ABSENT ? encode_missing(walk, field)
                                                    : encode(walk, field->type, &member, notation);
        if (!good || !walk_fits(walk)) {
            return walk_in_field(walk, field->name);
        }
    }
    walk_leave_record(walk, frame);
    return true;
}

static bool encode_block(struct walk *walk, const struct type *type, const leat_json_field *value,
                         enum notation notation)
{
    bool map = type->kind == TYPE_MAP;
    if (!walk_enter_json(walk, value, map ? LEAT_JSON_OBJECT : LEAT_JSON_ARRAY)) {
        return false;
    }
    size_t start = walk->out.size;
    put_byte(walk, 0);
    size_t count = 0;
    leat_json_field name;
    leat_json_field item;
    for (size_t at = 0; leat_json_next(value->text, &at, &name, &item); count++) {
        leat_bytes key;
        if (map && parse_string(walk, &name, &key)) {
            put_counted(walk, key);
        }
        if (!encode(walk, type->item, &item, notation) || !walk_fits(walk)) {
            return map ? walk_in_field(walk, name.text) : walk_in_item(walk, count);
        }
    }
    if (count > 0) {
        patch_varint(walk, start, to_zigzag((int64_t)count));
        put_byte(walk, 0);
    }
    walk->depth--;
    return true;
}

/* ---- Unions ---- */

static bool encode_branch(struct walk *walk, const struct type_field *branch,
                          const leat_json_field *value, enum notation notation)
{
    put_varint(walk, to_zigzag(branch->number));
    return encode(walk, branch->type, value, notation);
}

/* Returns the branch if there is no choice, so that its own complaint can be shown. */
static const struct type_field *only_branch(const struct type *type, const leat_json_field *value)
{
    const struct type_field *only = NULL;
    size_t count = 0;
    for (size_t i = 0; i < type->count; i++) {
        if ((type->fields[i].type->kind == TYPE_NULL) == (value->kind == LEAT_JSON_NULL)) {
            only = &type->fields[i];
            count++;
        }
    }
    if (count == 1) {
        return only;
    }
    leat_json_field name = {.name = "@type"};
    json_members(value, &name, 1);
    for (size_t i = 0; name.kind == LEAT_JSON_STRING && i < type->count; i++) {
        const struct type *branch = type->fields[i].type;
        if (branch->kind == TYPE_RECORD && json_is(&name, branch->name)) {
            return &type->fields[i];
        }
    }
    return NULL;
}

static bool try_branches(struct walk *walk, const struct type *type, const leat_json_field *value,
                         enum notation notation, bool strict)
{
    const size_t out = walk->out.size;
    const size_t stack = walk->stack.size;
    const size_t dropped = walk->dropped.size;
    const int depth = walk->depth;
    const bool was_strict = walk->strict;
    walk->strict = strict;
    walk->muted++;
    bool taken = false;
    for (size_t i = 0; i < type->count && !taken && walk_spend(walk, 8); i++) {
        walk->out.size = out;
        walk->stack.size = stack;
        walk->dropped.size = dropped;
        walk->depth = depth;
        taken = encode_branch(walk, &type->fields[i], value, notation);
    }
    walk->muted--;
    walk->strict = was_strict;
    if (!taken) {
        walk->out.size = out;
        walk->dropped.size = dropped;
    }
    walk->stack.size = stack;
    walk->depth = depth;
    return taken;
}

static bool encode_union(struct walk *walk, const struct type *type, const leat_json_field *value,
                         enum notation notation)
{
    const struct type_field *only = only_branch(type, value);
    if (only != NULL) {
        return encode_branch(walk, only, value, notation);
    }
    /* A cell or a kind is converted only if no branch takes it as it is. */
    const bool kept_kinds = walk->keeps_kinds;
    walk->keeps_kinds = true;
    const enum cells cells = walk->cells;
    walk->cells = CELLS_NONE;
    bool taken = (notation == AS_RECORD && try_branches(walk, type, value, notation, true)) ||
                 (!walk->strict && try_branches(walk, type, value, notation, false));
    walk->cells = cells;
    taken = taken || (cells != CELLS_NONE && try_branches(walk, type, value, notation, false));
    walk->keeps_kinds = kept_kinds;
    /* For a whole value `true`, encode_by_type tries the text instead. */
    bool may_convert = !kept_kinds && (walk->depth > 0 || is_object_or_list(value));
    if (taken || (may_convert && try_branches(walk, type, value, notation, false))) {
        return true;
    }
    return !walk->exceeded && walk_expected(walk, "a value that fits a branch of the union", value);
}

static bool encode(struct walk *walk, const struct type *type, const leat_json_field *value,
                   enum notation notation)
{
    leat_bytes text;
    uint64_t bits = 0;
    int32_t symbol = 0;
    bool good = false;
    switch (type->kind) {
    case TYPE_NULL:
        return value->kind == LEAT_JSON_NULL || walk_expected(walk, "null", value);
    case TYPE_BOOLEAN: {
        bool truth = false;
        good = parse_boolean(walk, value, &truth);
        put_byte(walk, truth);
        return good;
    }
    case TYPE_INTEGER:
        return encode_integer(walk, type, value, notation);
    case TYPE_FLOAT:
    case TYPE_DOUBLE:
        good = parse_real(walk, type->kind, value, &bits);
        put_fixed(walk, type->kind == TYPE_FLOAT ? 4 : 8, bits);
        return good;
    case TYPE_STRING:
        good = parse_string_field(walk, value, &text);
        put_counted(walk, good ? text : text_of(""));
        return good;
    case TYPE_ENUM:
        good = parse_symbol(walk, type, value, &symbol);
        put_varint(walk, to_zigzag(symbol));
        return good;
    case TYPE_BYTES:
    case TYPE_FIXED:
        return encode_binary(walk, type, value, notation);
    case TYPE_RECORD:
        return encode_record(walk, type, value, notation);
    case TYPE_UNION:
        return encode_union(walk, type, value, notation);
    default:
        return encode_block(walk, type, value, notation);
    }
}

bool avro_encode(struct walk *walk, const struct type *type, const leat_json_field *value)
{
    return encode(walk, type, value, AS_RECORD);
}
