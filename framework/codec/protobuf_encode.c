/* SPDX-License-Identifier: Apache-2.0 */
/* JSON to Protobuf's wire format, with the bytes that Java writes. See walk.h. */
#include "codec/protobuf.h"

#include "record/utf8.h"

static bool encode_message(struct walk *walk, const struct type *message,
                           const leat_json_field *value);

static void put_tag(struct walk *walk, int32_t number, enum wire_type type)
{
    put_varint(walk, (uint64_t)number << 3 | type);
}

static size_t begin_counted(struct walk *walk)
{
    put_byte(walk, 0);
    return walk->out.size - 1;
}

static void end_counted(struct walk *walk, size_t start)
{
    patch_varint(walk, start, walk->out.size - start - 1);
}

/* An enum also takes a number, since that is how an unknown value is decoded. */
static bool parse_enum(struct walk *walk, const struct type *type, const leat_json_field *value,
                       int64_t *number)
{
    static const struct type int32 = {TYPE_INTEGER, .bits = 32};
    if (leat_json_is_number(value->text) || is_true_or_false(value)) {
        return parse_integer(walk, &int32, value, number);
    }
    int32_t symbol = 0;
    bool good = parse_symbol(walk, type, value, &symbol);
    *number = symbol;
    return good;
}

static bool parse_scalar(struct walk *walk, const struct type *type, const leat_json_field *value,
                         struct wire_value *parsed)
{
    bool good = false;
    bool truth = false;
    int64_t number = 0;
    switch (type->kind) {
    case TYPE_BOOLEAN:
        good = parse_boolean(walk, value, &truth);
        parsed->number = truth;
        return good;
    case TYPE_INTEGER:
    case TYPE_ENUM:
        good = (type->kind == TYPE_ENUM ? parse_enum : parse_integer)(walk, type, value, &number);
        parsed->number = type->encoding == ENCODING_ZIGZAG ? to_zigzag(number) : (uint64_t)number;
        return good;
    case TYPE_STRING:
    case TYPE_BYTES:
        good = (type->kind == TYPE_STRING ? parse_string_field
                                          : protobuf_parse_bytes)(walk, value, &parsed->bytes);
        parsed->number = parsed->bytes.size;
        return good;
    default:
        return parse_real(walk, type->kind, value, &parsed->number);
    }
}

static void put_value(struct walk *walk, enum wire_type type, struct wire_value value)
{
    if (type == WIRE_FIXED32 || type == WIRE_FIXED64) {
        put_fixed(walk, type == WIRE_FIXED32 ? 4 : 8, value.number);
    } else {
        put_varint(walk, value.number);
        put_bytes(walk, value.bytes.data, value.bytes.size);
    }
}

static void put_counted(struct walk *walk, int32_t number, leat_bytes bytes)
{
    put_tag(walk, number, WIRE_COUNTED);
    put_value(walk, WIRE_COUNTED, (struct wire_value){bytes.size, bytes});
}

static void put_unless_zero(struct walk *walk, int32_t number, int64_t value)
{
    if (value != 0) {
        put_tag(walk, number, WIRE_VARINT);
        put_varint(walk, (uint64_t)value);
    }
}

/* Writes one value with its tag. A scalar that is zero is written only if `always`. */
static bool encode_tagged(struct walk *walk, int32_t number, const struct type *type,
                          const leat_json_field *value, bool always)
{
    if (type->kind == TYPE_RECORD) {
        put_tag(walk, number, WIRE_COUNTED);
        size_t start = begin_counted(walk);
        if (!encode_message(walk, type, value)) {
            return false;
        }
        end_counted(walk, start);
        return true;
    }
    struct wire_value parsed = {0};
    if (!parse_scalar(walk, type, value, &parsed)) {
        return false;
    }
    if (always || parsed.number != 0) {
        put_tag(walk, number, wire_type_of(type));
        put_value(walk, wire_type_of(type), parsed);
    }
    return true;
}

static bool encode_entry(struct walk *walk, const struct type_field *field, leat_json_field name,
                         const leat_json_field *value)
{
    const struct type *entry = field->type->item;
    if (entry->by_number[0]->type->kind == TYPE_BOOLEAN) {
        name.kind = json_is(&name, "true")    ? LEAT_JSON_TRUE
                    : json_is(&name, "false") ? LEAT_JSON_FALSE
                                              : LEAT_JSON_STRING;
    }
    put_tag(walk, field->number, WIRE_COUNTED);
    size_t start = begin_counted(walk);
    if (!encode_tagged(walk, 1, entry->by_number[0]->type, &name, true) ||
        !encode_tagged(walk, 2, entry->by_number[1]->type, value, true)) {
        return false;
    }
    end_counted(walk, start);
    return true;
}

static bool encode_item(struct walk *walk, const struct type_field *field,
                        const leat_json_field *value)
{
    const struct type *item = field->type->item;
    if (!field->packed) {
        return encode_tagged(walk, field->number, item, value, true);
    }
    struct wire_value parsed = {0};
    if (!parse_scalar(walk, item, value, &parsed)) {
        return false;
    }
    put_value(walk, wire_type_of(item), parsed);
    return true;
}

static bool encode_repeated(struct walk *walk, const struct type_field *field,
                            const leat_json_field *value)
{
    bool map = field->type->kind == TYPE_MAP;
    if (!walk_enter_json(walk, value, map ? LEAT_JSON_OBJECT : LEAT_JSON_ARRAY)) {
        return false;
    }
    size_t start = 0;
    size_t count = 0;
    leat_json_field name;
    leat_json_field item;
    for (size_t at = 0; leat_json_next(value->text, &at, &name, &item); count++) {
        if (field->packed && count == 0) {
            put_tag(walk, field->number, WIRE_COUNTED);
            start = begin_counted(walk);
        }
        if (!(map ? encode_entry(walk, field, name, &item) : encode_item(walk, field, &item)) ||
            !walk_fits(walk)) {
            return map ? walk_in_field(walk, name.text) : walk_in_item(walk, count);
        }
    }
    if (field->packed && count > 0) {
        end_counted(walk, start);
    }
    walk->depth--;
    return true;
}

static bool encode_field(struct walk *walk, const struct type_field *field,
                         const leat_json_field *value)
{
    return field->repeated
               ? encode_repeated(walk, field, value)
               : encode_tagged(walk, field->number, field->type, value, field->presence);
}

static bool is_set(leat_json_field member)
{
    return member.kind != LEAT_JSON_ABSENT && member.kind != LEAT_JSON_NULL;
}

static bool check_oneofs(struct walk *walk, const struct type *message, size_t frame)
{
    size_t size = (message->oneof_count + 1) * sizeof(const struct type_field *);
    const struct type_field **chosen = memset(extend(&walk->stack, size), 0, size);
    for (size_t i = 0; i < message->count; i++) {
        const struct type_field *field = &message->fields[i];
        if (field->oneof == 0 || !is_set(walk_member(walk, frame, i))) {
            continue;
        }
        if (chosen[field->oneof] != NULL) {
            (void)walk_fail(walk, "%.100s is set too, but they are members of one oneof",
                            (const char *)chosen[field->oneof]->name.data);
            return walk_in_field(walk, field->name);
        }
        chosen[field->oneof] = field;
    }
    return true;
}

static bool encode_fields(struct walk *walk, const struct type *message,
                          const leat_json_field *value)
{
    size_t frame = 0;
    if (!walk_enter_record(walk, message, value, &frame) ||
        (message->oneof_count > 0 && !check_oneofs(walk, message, frame))) {
        return false;
    }
    for (size_t i = 0; i < message->count; i++) {
        const struct type_field *field = message->by_number[i];
        leat_json_field member = walk_member(walk, frame, (size_t)(field - message->fields));
        bool good =
            is_set(member)
                ? encode_field(walk, field, &member)
                : !field->required || walk_fail(walk, "it is missing, and the schema requires it");
        if (!good) {
            return walk_in_field(walk, field->name);
        }
    }
    walk_leave_record(walk, frame);
    return true;
}

static bool encode_timestamp(struct walk *walk, const struct type *message,
                             const leat_json_field *value)
{
    __int128 nanos = 0;
    if (!parse_time(walk, message, value, &nanos)) {
        return false;
    }
    __int128 seconds = nanos / 1000000000 - (nanos % 1000000000 < 0);
    if (seconds != (int64_t)seconds) {
        return walk_expected(walk, "a time in the range of its type", value);
    }
    put_unless_zero(walk, 1, (int64_t)seconds);
    put_unless_zero(walk, 2, (int64_t)(nanos - seconds * 1000000000));
    return true;
}

static bool encode_decimal(struct walk *walk, const struct type *message,
                           const leat_json_field *value)
{
    struct decimal decimal;
    if (!parse_decimal(walk, message, value, &decimal)) {
        return false;
    }
    put_counted(walk, 1, decimal.unscaled);
    put_unless_zero(walk, 2, decimal.precision);
    put_unless_zero(walk, 3, decimal.scale);
    return true;
}

static bool encode_duration(struct walk *walk, const leat_json_field *value)
{
    int64_t seconds = 0;
    int64_t nanos = 0;
    if (!protobuf_parse_duration(walk, value, &seconds, &nanos)) {
        return false;
    }
    put_unless_zero(walk, 1, seconds);
    put_unless_zero(walk, 2, nanos);
    return true;
}

static bool encode_field_mask(struct walk *walk, const leat_json_field *value)
{
    leat_bytes paths;
    if (!protobuf_parse_paths(walk, value, &paths)) {
        return false;
    }
    const char *text = paths.data;
    for (size_t start = 0, at = 0; at <= paths.size; at++) {
        if (at < paths.size && text[at] != ',') {
            continue;
        }
        if (at > start) {
            put_counted(walk, 1, (leat_bytes){text + start, at - start});
        }
        start = at + 1;
    }
    return true;
}

/* The URL in "@type" names the message whose fields stand beside it. A message with a JSON form of
   its own stands in "value". Without a URL the object has the fields of Any itself. */
static bool encode_any(struct walk *walk, const struct type *any, const leat_json_field *value)
{
    leat_json_field members[] = {{"@type"}, {"value"}};
    json_members(value, members, 2);
    leat_bytes url = text_of("");
    if (members[0].kind == LEAT_JSON_STRING) {
        (void)parse_string(walk, &members[0], &url);
    }
    const char *slash = memrchr(url.data, '/', url.size);
    if (slash == NULL) {
        return encode_fields(walk, any, value);
    }
    leat_bytes name = {slash + 1, url.size - (size_t)(slash + 1 - (const char *)url.data)};
    const struct type *held = schema_find(any->schema, name);
    if (held == NULL || held->schema == NULL) {
        return walk_fail(walk,
                         "\"@type\" names %s, which the schema lacks; import its file and all that "
                         "it needs, or give \"type_url\" and \"value\"",
                         leat_utf8_excerpt(name.data, name.size).text);
    }
    bool in_value = held->logical != LOGICAL_NONE || held->input != INPUT_NONE;
    if (in_value && members[1].kind == LEAT_JSON_ABSENT) {
        return walk_expected(walk, "\"value\" beside \"@type\"", value);
    }
    put_counted(walk, 1, url);
    size_t start = walk->out.size;
    if (!walk_enter_json(walk, value, LEAT_JSON_OBJECT) ||
        !encode_tagged(walk, 2, held, in_value ? &members[1] : value, true)) {
        return false;
    }
    walk->depth--;
    if (walk->out.size == start + 2) { /* Empty bytes are not written. */
        walk->out.size = start;
    }
    return true;
}

static bool encode_other_form(struct walk *walk, const struct type *message,
                              const leat_json_field *value)
{
    if (message->input == INPUT_ANY) {
        return encode_any(walk, message, value);
    }
    if (value->kind == LEAT_JSON_OBJECT) {
        return encode_fields(walk, message, value);
    }
    return (message->input == INPUT_DURATION ? encode_duration : encode_field_mask)(walk, value);
}

static bool encode_message(struct walk *walk, const struct type *message,
                           const leat_json_field *value)
{
    /* These are the indexes of the fields of google.protobuf.Value. */
    static const size_t members[] = {
        [LEAT_JSON_NUMBER] = 1, [LEAT_JSON_STRING] = 2, [LEAT_JSON_TRUE] = 3,
        [LEAT_JSON_FALSE] = 3,  [LEAT_JSON_OBJECT] = 4, [LEAT_JSON_ARRAY] = 5};
    switch (message->logical) {
    case LOGICAL_TIMESTAMP:
        return encode_timestamp(walk, message, value);
    case LOGICAL_DECIMAL:
        return encode_decimal(walk, message, value);
    case LOGICAL_WRAPPER:
        return encode_field(walk, &message->fields[0], value);
    case LOGICAL_VALUE:
        if (value->kind == LEAT_JSON_NULL) {
            put_tag(walk, 1, WIRE_VARINT);
            put_varint(walk, 0);
            return true;
        }
        return encode_field(walk, &message->fields[members[value->kind]], value);
    default:
        return (message->input == INPUT_NONE ? encode_fields : encode_other_form)(walk, message,
                                                                                  value);
    }
}

bool protobuf_encode(struct walk *walk, const struct type *type, const leat_json_field *value)
{
    return encode_message(walk, type, value);
}
