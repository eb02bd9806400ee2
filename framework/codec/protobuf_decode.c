/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Protobuf's wire format to JSON. See walk.h.
 *
 * Fields may come in any order and several times, while the JSON follows the schema. So a message
 * is first scanned into one list of occurrences for each field, and then written. The list of a
 * message field is scanned as one message, which merges its occurrences.
 *
 * Nearly all writers put each message once and the items of a list together. For such a record one
 * value for each field will do, at half the cost. If that attempt meets anything else, it starts
 * again with the lists.
 */
#include "codec/protobuf.h"

/* The stack holds these two, which have one size. Index 0 ends a list. */
struct occurrence {
    uint32_t at : 29; /* The offset of the value in the data. */
    uint32_t type : 3;
    uint32_t next;
};

/* A frame has a slot for each field. Behind them, each oneof has its current member in `first`. */
struct slot {
    uint32_t first, last;
};

enum { WIRE_WHOLE = 7 }; /* The outermost message, which has no length. */

struct decoder {
    struct walk *walk;
    struct wire data;
};

static struct occurrence *occurrence_at(const struct decoder *decoder, uint32_t index)
{
    return (struct occurrence *)(void *)decoder->walk->stack.data + index;
}

static struct slot *slot_at(const struct decoder *decoder, size_t index)
{
    return (struct slot *)(void *)decoder->walk->stack.data + index;
}

static uint32_t push(const struct decoder *decoder, size_t count)
{
    struct buffer *stack = &decoder->walk->stack;
    uint32_t index = (uint32_t)(stack->size / sizeof(struct slot));
    memset(extend(stack, count * sizeof(struct slot)), 0, count * sizeof(struct slot));
    return index;
}

static void pop(const struct decoder *decoder, uint32_t index)
{
    decoder->walk->stack.size = index * sizeof(struct slot);
}

/* The scan has checked the value. Index 0 gives the zero value. */
static struct wire_value value_at(const struct decoder *decoder, uint32_t index)
{
    struct wire_value value = {0, {"", 0}};
    if (index == 0) {
        return value;
    }
    const struct occurrence *occurrence = occurrence_at(decoder, index);
    struct wire wire = {decoder->data.at + occurrence->at, decoder->data.end};
    if (occurrence->type == WIRE_WHOLE) {
        value.bytes = (leat_bytes){wire.at, (size_t)(wire.end - wire.at)};
    } else {
        (void)wire_value(&wire, occurrence->type, &value);
    }
    return value;
}

/* ---- Scanning ---- */

static bool skip_group(struct wire *wire, int32_t group, int depth)
{
    int32_t number = 0;
    enum wire_type type = WIRE_VARINT;
    struct wire_value value;
    while (depth < VALUE_DEPTH_LIMIT && wire_tag(wire, &number, &type)) {
        if (type == WIRE_GROUP_END) {
            return number == group;
        }
        if (!(type == WIRE_GROUP ? skip_group(wire, number, depth + 1)
                                 : wire_value(wire, type, &value))) {
            return false;
        }
    }
    return false;
}

static const struct type_field *find_field(const struct type *message, int32_t number,
                                           enum wire_type type)
{
    size_t usual = (size_t)number - 1;
    const struct type_field *field =
        usual < message->count && message->fields[usual].number == number
            ? &message->fields[usual]
            : type_find_number(message, number);
    return field != NULL && wire_type_fits(field, type) ? field : NULL;
}

static void note(const struct decoder *decoder, const struct type *message, uint32_t frame,
                 const struct type_field *field, struct occurrence occurrence)
{
    uint32_t own = frame + (uint32_t)(field - message->fields);
    if (field->oneof != 0) {
        struct slot *current = slot_at(decoder, frame + message->count + field->oneof);
        if (current->first != 0 && current->first != own) {
            *slot_at(decoder, current->first) = (struct slot){0};
        }
        current->first = own;
    }
    uint32_t last = slot_at(decoder, own)->last;
    if (last != 0 && field->type->kind < TYPE_RECORD) {
        *occurrence_at(decoder, last) = occurrence;
        return;
    }
    uint32_t added = push(decoder, 1);
    *occurrence_at(decoder, added) = occurrence;
    *(last == 0 ? &slot_at(decoder, own)->first : &occurrence_at(decoder, last)->next) = added;
    slot_at(decoder, own)->last = added;
}

static bool scan_bytes(const struct decoder *decoder, const struct type *message, uint32_t frame,
                       leat_bytes bytes)
{
    for (struct wire wire = wire_of(bytes); wire.at < wire.end;) {
        int32_t number = 0;
        enum wire_type type = WIRE_VARINT;
        struct wire_value value;
        if (!wire_tag(&wire, &number, &type)) {
            return wire_ends_early(decoder->walk);
        }
        uint32_t at = (uint32_t)(wire.at - decoder->data.at);
        if (!(type == WIRE_GROUP ? skip_group(&wire, number, 0)
                                 : wire_value(&wire, type, &value))) {
            return wire_ends_early(decoder->walk);
        }
        const struct type_field *field = find_field(message, number, type);
        if (field != NULL) {
            note(decoder, message, frame, field,
                 (struct occurrence){at & 0x1fffffff, (uint32_t)type & 7, 0});
        }
    }
    return true;
}

/* Scans one occurrence, or with `merge` also those behind it, and pushes a frame. */
static bool scan(const struct decoder *decoder, const struct type *message, uint32_t index,
                 bool merge, uint32_t *frame)
{
    *frame = push(decoder, message->count + 1 + message->oneof_count);
    for (; index != 0; index = merge ? occurrence_at(decoder, index)->next : 0) {
        if (!scan_bytes(decoder, message, *frame, value_at(decoder, index).bytes)) {
            return false;
        }
    }
    return true;
}

static uint32_t first_of(const struct decoder *decoder, const struct type *message, uint32_t frame,
                         const struct type_field *field)
{
    return slot_at(decoder, frame + (size_t)(field - message->fields))->first;
}

/* ---- Writing ---- */

static bool print_message(const struct decoder *decoder, const struct type *message, uint32_t index,
                          bool merge, bool named);
static bool print_field(const struct decoder *decoder, const struct type *type, uint32_t first);

static int64_t integer_of(const struct type *type, uint64_t raw)
{
    raw = type->bits == 32 ? (uint32_t)raw : raw;
    if (type->encoding == ENCODING_ZIGZAG) {
        return from_zigzag(raw);
    }
    return type->bits == 32 && !type->is_unsigned ? (int32_t)raw : (int64_t)raw;
}

/* A call would cost as much as most cases do. */
__attribute__((always_inline)) static inline bool
print_scalar(struct walk *walk, const struct type *type, struct wire_value value)
{
    const struct type_field *symbol = NULL;
    switch (type->kind) {
    case TYPE_BOOLEAN:
        put_text(walk, value.number != 0 ? "true" : "false");
        return true;
    case TYPE_INTEGER:
        print_integer(walk, type, integer_of(type, value.number));
        return true;
    case TYPE_ENUM:
        symbol = type_find_number(type, (int32_t)value.number);
        if (symbol == NULL) {
            print_whole(walk, (int32_t)value.number);
        } else {
            put_symbol(walk, symbol);
        }
        return true;
    case TYPE_STRING:
        return print_string(walk, value.bytes);
    case TYPE_BYTES:
        return print_base64(walk, value.bytes);
    default:
        print_real(walk, type->kind, value.number);
        return true;
    }
}

/* Writes the items of one occurrence, which are several if they are packed. */
static bool print_items(const struct decoder *decoder, const struct type *item, uint32_t index,
                        size_t *count)
{
    struct walk *walk = decoder->walk;
    struct wire_value value = value_at(decoder, index);
    bool packed = occurrence_at(decoder, index)->type != wire_type_of(item);
    struct wire wire = wire_of(value.bytes);
    for (bool more = !packed || wire.at < wire.end; more; more = packed && wire.at < wire.end) {
        if (packed && !wire_value(&wire, wire_type_of(item), &value)) {
            return wire_ends_early(walk);
        }
        put_text(walk, *count == 0 ? "" : ",");
        bool good = item->kind == TYPE_RECORD ? print_message(decoder, item, index, false, false)
                                              : print_scalar(walk, item, value);
        if (!good || !walk_fits(walk)) {
            return walk_in_item(walk, *count);
        }
        ++*count;
    }
    return true;
}

static bool print_entry(const struct decoder *decoder, const struct type *entry, uint32_t index,
                        size_t *count)
{
    struct walk *walk = decoder->walk;
    const struct type_field *key = entry->by_number[0];
    const struct type_field *value = entry->by_number[1];
    uint32_t frame = 0;
    if (!scan(decoder, entry, index, false, &frame)) {
        return false;
    }
    const char *quote = key->type->kind == TYPE_STRING ? "" : "\"";
    put_text(walk, (*count)++ == 0 ? "" : ",");
    size_t start = walk->out.size;
    put_text(walk, quote);
    if (!print_field(decoder, key->type, first_of(decoder, entry, frame, key))) {
        return false;
    }
    put_text(walk, quote);
    size_t size = walk->out.size - start - 2;
    put_byte(walk, ':');
    if (!print_field(decoder, value->type, first_of(decoder, entry, frame, value)) ||
        !walk_fits(walk)) {
        return walk_in_field(walk, (leat_bytes){walk->out.data + start + 1, size});
    }
    pop(decoder, frame);
    walk_note_member(walk, start, start + size + 2);
    return true;
}

static bool print_repeated(const struct decoder *decoder, const struct type *type, uint32_t first)
{
    struct walk *walk = decoder->walk;
    bool map = type->kind == TYPE_MAP;
    size_t frame = walk->stack.size;
    if (!walk_enter(walk)) {
        return false;
    }
    put_byte(walk, map ? '{' : '[');
    size_t count = 0;
    for (uint32_t index = first; index != 0; index = occurrence_at(decoder, index)->next) {
        if (!(map ? print_entry : print_items)(decoder, type->item, index, &count)) {
            return false;
        }
    }
    if (!walk_end_members(walk, frame)) {
        return false;
    }
    put_byte(walk, map ? '}' : ']');
    walk->depth--;
    return true;
}

/* Writes the zero value if there is no occurrence. */
static bool print_field(const struct decoder *decoder, const struct type *type, uint32_t first)
{
    if (type->kind < TYPE_RECORD) {
        return print_scalar(decoder->walk, type, value_at(decoder, first));
    }
    return type->kind == TYPE_RECORD ? print_message(decoder, type, first, true, false)
                                     : print_repeated(decoder, type, first);
}

static bool print_fields(const struct decoder *decoder, const struct type *message, uint32_t frame,
                         bool named)
{
    struct walk *walk = decoder->walk;
    if (!walk_enter(walk)) {
        return false;
    }
    bool empty = put_record_start(walk, message, named);
    for (size_t i = 0; i < message->count; i++, empty = false) {
        const struct type_field *field = &message->fields[i];
        uint32_t first = slot_at(decoder, frame + i)->first;
        put_label(walk, field, empty);
        if (first == 0 && field->presence) {
            put_text(walk, "null");
        } else if (!print_field(decoder, field->type, first) || !walk_fits(walk)) {
            return walk_in_field(walk, field->name);
        }
    }
    put_byte(walk, '}');
    walk->depth--;
    return true;
}

/* The first field of a Value stands for null. Its numbers are all doubles, so a whole one loses
   its ".0", as in Google's JSON. */
static bool print_value(const struct decoder *decoder, const struct type *message,
                        const struct slot *slots)
{
    struct buffer *out = &decoder->walk->out;
    for (size_t i = 1; i < message->count; i++) {
        if (slots[i].first != 0) {
            bool good = print_field(decoder, message->fields[i].type, slots[i].first);
            if (good && out->size > 2 && memcmp(out->data + out->size - 2, ".0", 2) == 0) {
                out->size -= 2;
            }
            return good;
        }
    }
    put_text(decoder->walk, "null");
    return true;
}

static bool print_special(const struct decoder *decoder, const struct type *message, uint32_t frame)
{
    const struct slot *slots = slot_at(decoder, frame);
    switch (message->logical) {
    case LOGICAL_TIMESTAMP:
        print_time(decoder->walk, message,
                   (__int128)(int64_t)value_at(decoder, slots[0].first).number * 1000000000 +
                       (int32_t)value_at(decoder, slots[1].first).number);
        return true;
    case LOGICAL_DECIMAL:
        return print_decimal(decoder->walk, value_at(decoder, slots[0].first).bytes,
                             (int32_t)value_at(decoder, slots[2].first).number);
    case LOGICAL_WRAPPER:
        return print_field(decoder, message->fields[0].type, slots[0].first);
    default:
        return print_value(decoder, message, slots);
    }
}

static bool print_message(const struct decoder *decoder, const struct type *message, uint32_t index,
                          bool merge, bool named)
{
    uint32_t frame = 0;
    bool good = scan(decoder, message, index, merge, &frame) &&
                (message->logical == LOGICAL_NONE ? print_fields(decoder, message, frame, named)
                                                  : print_special(decoder, message, frame));
    pop(decoder, frame);
    return good;
}

static bool print_by_lists(struct walk *walk, const struct type *message, leat_bytes data,
                           bool named)
{
    struct decoder decoder = {walk, wire_of(data)};
    uint32_t bottom = push(&decoder, 2);
    occurrence_at(&decoder, bottom + 1)->type = WIRE_WHOLE;
    bool good = print_message(&decoder, message, bottom + 1, false, named);
    pop(&decoder, bottom);
    return good;
}

/* ---- Records as they are usually written ---- */

/* The value of a field. Of a repeated one, it is the bytes from its first tag to its last value. */
struct found {
    const uint8_t *data; /* NULL: the field is absent. */
    uint64_t number;     /* For bytes, this is their size. */
};

static bool stream_fields(struct walk *walk, const struct type *message, leat_bytes data,
                          bool named);

/* Takes the next value if it has this tag. */
static inline bool take_tagged(struct wire *wire, int32_t number, enum wire_type type,
                               struct wire_value *value)
{
    struct wire next = *wire;
    uint64_t tag = 0;
    if (!wire_varint(&next, &tag) || tag != ((uint64_t)number << 3 | type) ||
        !wire_value(&next, type, value)) {
        return false;
    }
    *wire = next;
    return true;
}

static bool is_ordinary(const struct type *message)
{
    return message->logical == LOGICAL_NONE && message->oneof_count < 64;
}

static bool stream_message(struct walk *walk, const struct type *message, leat_bytes data)
{
    if (message->logical != LOGICAL_TIMESTAMP) {
        return (is_ordinary(message) ? stream_fields : print_by_lists)(walk, message, data, false);
    }
    struct wire wire = wire_of(data);
    struct wire_value seconds = {0};
    struct wire_value nanos = {0};
    (void)take_tagged(&wire, 1, WIRE_VARINT, &seconds);
    (void)take_tagged(&wire, 2, WIRE_VARINT, &nanos);
    print_time(walk, message,
               (__int128)(int64_t)seconds.number * 1000000000 + (int32_t)nanos.number);
    return wire.at == wire.end;
}

__attribute__((always_inline)) static inline bool
stream_value(struct walk *walk, const struct type *type, struct wire_value value)
{
    return type->kind == TYPE_RECORD ? stream_message(walk, type, value.bytes)
                                     : print_scalar(walk, type, value);
}

static bool stream_list(struct walk *walk, const struct type_field *field, struct wire *wire)
{
    const struct type *item = field->type->item;
    enum wire_type type = wire_type_of(item);
    struct wire_value value = {0};
    bool packed = type != WIRE_COUNTED && take_tagged(wire, field->number, WIRE_COUNTED, &value);
    struct wire items = wire_of(value.bytes);
    put_byte(walk, '[');
    for (size_t count = 0;
         packed ? items.at < items.end : take_tagged(wire, field->number, type, &value); count++) {
        if (count > 0) {
            put_byte(walk, ',');
        }
        if ((packed && !wire_value(&items, type, &value)) || !walk_fits(walk) ||
            !stream_value(walk, item, value)) {
            return false;
        }
    }
    put_byte(walk, ']');
    return true;
}

static bool stream_entry(struct walk *walk, const struct type *entry, leat_bytes data)
{
    const struct type *key_type = entry->by_number[0]->type;
    const struct type *value_type = entry->by_number[1]->type;
    struct wire wire = wire_of(data);
    struct wire_value key = {0, {"", 0}};
    struct wire_value value = {0, {"", 0}};
    (void)take_tagged(&wire, 1, wire_type_of(key_type), &key);
    (void)take_tagged(&wire, 2, wire_type_of(value_type), &value);
    size_t start = walk->out.size;
    if (key_type->kind != TYPE_STRING) {
        put_byte(walk, '"');
        (void)print_scalar(walk, key_type, key);
        put_byte(walk, '"');
    } else if (!print_string(walk, key.bytes)) {
        return false;
    }
    size_t key_end = walk->out.size;
    put_byte(walk, ':');
    if (wire.at != wire.end || !stream_value(walk, value_type, value)) {
        return false;
    }
    walk_note_member(walk, start, key_end);
    return walk_fits(walk);
}

static bool stream_map(struct walk *walk, const struct type_field *field, struct wire *wire)
{
    struct wire_value entry = {0};
    size_t frame = walk->stack.size;
    put_byte(walk, '{');
    while (take_tagged(wire, field->number, WIRE_COUNTED, &entry)) {
        if (walk->stack.size > frame) {
            put_byte(walk, ',');
        }
        if (!stream_entry(walk, field->type->item, entry.bytes)) {
            return false;
        }
    }
    bool good = walk_end_members(walk, frame);
    put_byte(walk, '}');
    return good;
}

static bool stream_repeated(struct walk *walk, const struct type_field *field, leat_bytes data)
{
    struct wire wire = wire_of(data);
    bool good =
        walk_enter(walk) && (field->type->kind == TYPE_MAP ? stream_map(walk, field, &wire)
                                                           : stream_list(walk, field, &wire));
    walk->depth--;
    return good && wire.at == wire.end;
}

/* Reads a tag, and gives the index of its field, or SIZE_MAX for an unknown one. */
static inline bool take_tag(const struct type *message, struct wire *wire, enum wire_type *type,
                            size_t *index)
{
    uint8_t tag = *wire->at;
    if (tag < PROTOBUF_SHORT_TAGS && message->by_tag[tag] != 0) {
        wire->at++;
        *type = (enum wire_type)(tag & 7);
        *index = message->by_tag[tag] - 1U;
        return true;
    }
    int32_t number = 0;
    if (!wire_tag(wire, &number, type)) {
        return false;
    }
    const struct type_field *field = find_field(message, number, *type);
    *index = field == NULL ? SIZE_MAX : (size_t)(field - message->fields);
    return true;
}

/* Fills `found`, which is zero, in the order of the message's fields. */
static bool find_values(const struct type *message, leat_bytes data, struct found *found)
{
    uint64_t oneofs = 0; /* A bit stands for each that is set. */
    for (struct wire wire = wire_of(data); wire.at < wire.end;) {
        const uint8_t *tag = wire.at;
        size_t index = 0;
        enum wire_type type = WIRE_VARINT;
        struct wire_value value;
        if (!take_tag(message, &wire, &type, &index) || !wire_value(&wire, type, &value)) {
            return false;
        }
        if (index == SIZE_MAX) {
            continue;
        }
        const struct type_field *field = &message->fields[index];
        struct found *own = &found[index];
        if (field->repeated) {
            own->data = own->data != NULL ? own->data : tag;
            own->number = (uint64_t)(wire.at - own->data);
            continue;
        }
        if (own->data != NULL || (field->oneof != 0 && (oneofs >> field->oneof & 1) != 0)) {
            return false;
        }
        oneofs |= UINT64_C(1) << field->oneof;
        *own = (struct found){value.bytes.data, value.number};
    }
    return true;
}

static bool stream_fields(struct walk *walk, const struct type *message, leat_bytes data,
                          bool named)
{
    size_t frame = walk->stack.size;
    size_t size = (message->count + 1) * sizeof(struct found);
    if (!walk_enter(walk) ||
        !find_values(message, data, memset(extend(&walk->stack, size), 0, size))) {
        return false;
    }
    bool empty = put_record_start(walk, message, named);
    for (size_t i = 0; i < message->count; i++, empty = false) {
        const struct type_field *field = &message->fields[i];
        struct found found = ((const struct found *)(const void *)(walk->stack.data + frame))[i];
        leat_bytes bytes = {found.data != NULL ? found.data : (const uint8_t *)"", found.number};
        put_label(walk, field, empty);
        if (found.data == NULL && field->presence) {
            put_text(walk, "null");
        } else if (!(field->repeated ? stream_repeated(walk, field, bytes)
                                     : stream_value(walk, field->type,
                                                    (struct wire_value){found.number, bytes}))) {
            return false;
        }
    }
    put_byte(walk, '}');
    walk->stack.size = frame;
    walk->depth--;
    return walk_fits(walk);
}

bool protobuf_decode(struct walk *walk, const struct type *type, leat_bytes data, bool named)
{
    ensure(data.size <= VALUE_SIZE_LIMIT && walk->out.size == 0);
    if (is_ordinary(type)) {
        walk->muted++;
        if (stream_fields(walk, type, data, named)) {
            return true;
        }
        walk_begin(walk, data.size);
    }
    return print_by_lists(walk, type, data, named);
}
