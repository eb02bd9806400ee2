/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a FileDescriptorProto, which is how some clients register a Protobuf schema. */
#include "codec/protobuf.h"

#include "record/utf8.h"

/* The numbers of the fields in descriptor.proto. */
enum { FILE_PACKAGE = 2, FILE_IMPORT = 3, FILE_MESSAGE = 4, FILE_ENUM = 5, FILE_SYNTAX = 12 };
enum { FILE_PUBLIC_IMPORT = 10, FIELD_JSON_NAME = 10 };
enum { NAME = 1, MEMBER = 2, NESTED_MESSAGE = 3, NESTED_ENUM = 4, MESSAGE_OPTIONS = 7 };
enum { SYMBOL_NUMBER = 2, FIELD_NUMBER = 3, FIELD_LABEL = 4, FIELD_TYPE = 5, FIELD_TYPE_NAME = 6 };
enum { FIELD_OPTIONS = 8, FIELD_ONEOF = 9, OPTION_PACKED = 2, OPTION_MAP_ENTRY = 7 };
enum { LABEL_REQUIRED = 2, LABEL_REPEATED = 3, CODE_GROUP = 10 };

struct reader {
    struct protobuf_compiler *compiler;
    bool proto3, damaged;
};

/* Takes the next occurrence of a field. */
static bool next(struct reader *reader, struct wire *wire, int32_t wanted, struct wire_value *value)
{
    while (wire->at < wire->end && !reader->damaged) {
        int32_t number = 0;
        enum wire_type type = WIRE_VARINT;
        reader->damaged = !wire_tag(wire, &number, &type) || !wire_value(wire, type, value);
        if (!reader->damaged && number == wanted) {
            return true;
        }
    }
    return false;
}

/* Gives the last occurrence, or `absent` with no bytes. */
static struct wire_value get(struct reader *reader, leat_bytes message, int32_t number,
                             uint64_t absent)
{
    struct wire_value last = {absent, {"", 0}};
    struct wire_value value;
    for (struct wire wire = wire_of(message); next(reader, &wire, number, &value);) {
        last = value;
    }
    return last;
}

static const char *get_name(struct reader *reader, leat_bytes message, int32_t number)
{
    leat_bytes name = get(reader, message, number, 0).bytes;
    if (name.size > SCHEMA_NAME_LIMIT || !leat_utf8_is_text(name.data, name.size)) {
        reader->damaged = true;
        return "";
    }
    return schema_copy(reader->compiler->schema, name);
}

static enum status read_field(struct reader *reader, struct type *message, leat_bytes data,
                              struct type_field *field)
{
    uint64_t label = get(reader, data, FIELD_LABEL, 0).number;
    uint64_t code = get(reader, data, FIELD_TYPE, 0).number;
    uint64_t oneof = get(reader, data, FIELD_ONEOF, UINT64_MAX).number + 1;
    leat_bytes options = get(reader, data, FIELD_OPTIONS, 0).bytes;
    if (code == CODE_GROUP) {
        return schema_error(reader->compiler->error,
                            "%.100s has a group, which is not supported; use a message",
                            message->name);
    }
    field->number = (int32_t)get(reader, data, FIELD_NUMBER, 0).number;
    field->repeated = label == LABEL_REPEATED;
    field->required = label == LABEL_REQUIRED;
    field->packed = get(reader, options, OPTION_PACKED, reader->proto3).number != 0;
    reader->damaged = reader->damaged || oneof > UINT16_MAX || (oneof > 0 && field->repeated);
    field->oneof = (uint16_t)oneof;
    field->presence = !reader->proto3 || oneof > 0;
    field->type = protobuf_scalar(code);
    field->type_name = field->type == NULL ? get_name(reader, data, FIELD_TYPE_NAME) : NULL;
    const char *json_name = get_name(reader, data, FIELD_JSON_NAME);
    field->json_name = *json_name == 0 ? (leat_bytes){0} : text_of(json_name);
    if (field->oneof > message->oneof_count) {
        message->oneof_count = field->oneof;
    }
    return STATUS_OK;
}

static enum status read_members(struct reader *reader, struct type *type, leat_bytes data)
{
    struct buffer fields = {0};
    enum status status = STATUS_OK;
    struct wire_value member;
    for (struct wire wire = wire_of(data);
         status == STATUS_OK && next(reader, &wire, MEMBER, &member);) {
        struct type_field field = {.name = text_of(get_name(reader, member.bytes, NAME))};
        reader->damaged = reader->damaged || field.name.size == 0;
        if (type->kind == TYPE_ENUM) {
            field.number = (int32_t)get(reader, member.bytes, SYMBOL_NUMBER, 0).number;
        } else {
            status = read_field(reader, type, member.bytes, &field);
        }
        buffer_append(&fields, &field, sizeof field);
    }
    if (status == STATUS_OK) {
        status = type_set_fields(reader->compiler->schema, type, &fields, reader->compiler->error);
    }
    buffer_finish(&fields);
    return status;
}

/* Reads the messages or the enums of a file or message. */
static enum status read_types(struct reader *reader, struct type *parent, leat_bytes data,
                              enum type_kind kind, int depth)
{
    int32_t number = kind == TYPE_ENUM ? (depth == 0 ? FILE_ENUM : NESTED_ENUM)
                                       : (depth == 0 ? FILE_MESSAGE : NESTED_MESSAGE);
    struct wire_value item;
    for (struct wire wire = wire_of(data); next(reader, &wire, number, &item);) {
        if (depth == PROTOBUF_NESTING_LIMIT) {
            return schema_error(reader->compiler->error,
                                "expected at most the limit of 100 levels of messages");
        }
        struct type *type = protobuf_declare(reader->compiler, parent, kind,
                                             text_of(get_name(reader, item.bytes, NAME)));
        if (type == NULL || read_members(reader, type, item.bytes) != STATUS_OK) {
            return STATUS_BAD_CONFIG;
        }
        if (kind == TYPE_ENUM) {
            continue;
        }
        leat_bytes options = get(reader, item.bytes, MESSAGE_OPTIONS, 0).bytes;
        type->map_entry = get(reader, options, OPTION_MAP_ENTRY, 0).number != 0;
        if (read_types(reader, type, item.bytes, TYPE_RECORD, depth + 1) != STATUS_OK ||
            read_types(reader, type, item.bytes, TYPE_ENUM, depth + 1) != STATUS_OK) {
            return STATUS_BAD_CONFIG;
        }
    }
    return STATUS_OK;
}

static bool is_public(struct reader *reader, leat_bytes file, uint64_t import_index)
{
    struct wire_value index;
    for (struct wire wire = wire_of(file); next(reader, &wire, FILE_PUBLIC_IMPORT, &index);) {
        if (index.number == import_index) {
            return true;
        }
    }
    return false;
}

static enum status read_file(struct reader *reader, leat_bytes data, struct type *file)
{
    leat_bytes syntax = get(reader, data, FILE_SYNTAX, 0).bytes;
    reader->proto3 = leat_bytes_are(syntax, "proto3");
    if (!reader->proto3 && syntax.size > 0 && !leat_bytes_are(syntax, "proto2")) {
        return schema_error(reader->compiler->error,
                            "expected the syntax proto2 or proto3 (editions are not supported)");
    }
    file->name = get_name(reader, data, FILE_PACKAGE);
    struct wire_value import;
    uint64_t index = 0;
    for (struct wire wire = wire_of(data); next(reader, &wire, FILE_IMPORT, &import); index++) {
        /* The limit keeps a file with countless repeated imports from taking quadratic time. */
        bool exported = index < SCHEMA_REFERENCE_LIMIT && is_public(reader, data, index);
        if (protobuf_import(reader->compiler, import.bytes, exported) != STATUS_OK) {
            return STATUS_BAD_CONFIG;
        }
    }
    enum status status = read_types(reader, file, data, TYPE_RECORD, 0);
    return status == STATUS_OK ? read_types(reader, file, data, TYPE_ENUM, 0) : status;
}

enum status protobuf_read_descriptor(struct protobuf_compiler *compiler, leat_bytes data,
                                     struct type *file)
{
    struct reader reader = {.compiler = compiler};
    enum status status = read_file(&reader, data, file);
    if (reader.damaged) {
        return schema_error(compiler->error,
                            "expected the text of a .proto file or a FileDescriptorProto in "
                            "base64, found neither");
    }
    return status;
}
