/* SPDX-License-Identifier: Apache-2.0 */
/* The format protobuf. Its frame ends with indexes, which lead to a message of the schema. */
#include "codec/codec.h"

static void append_zigzag(struct buffer *out, int64_t number)
{
    uint8_t bytes[10];
    buffer_append(out, bytes, write_varint(bytes, to_zigzag(number)));
}

static void append_indexes(struct buffer *out, const struct type *message, int64_t count)
{
    if (message->parent == NULL) {
        append_zigzag(out, count);
        return;
    }
    append_indexes(out, message->parent, count + 1);
    int64_t index = 0;
    for (const struct type *other = message->parent->first_child; other != message;
         other = other->sibling) {
        index++;
    }
    append_zigzag(out, index);
}

/* The message that `name` means if it lacks the package, or else the first. */
static const struct type *suggest_message(const struct type *file, const char *name)
{
    for (const struct type *message = file->first_child; name != NULL && message != NULL;
         message = message->sibling) {
        const char *dot = strrchr(message->name, '.');
        if (dot != NULL && strcmp(dot + 1, name) == 0) {
            return message;
        }
    }
    return file->first_child;
}

static enum status find_message(struct format *format, struct error *error)
{
    const struct type *file = format->schema->root;
    const char *name = format->options.message;
    format->type = NULL;
    if (file->first_child == NULL) {
        return schema_error(error, "expected a schema with a message, found none in it");
    }
    format->type = name == NULL ? file->first_child
                                : schema_find(format->schema, text_of(name + (*name == '.')));
    const struct type *top = format->type;
    while (top != NULL && top->parent != NULL) {
        top = top->parent;
    }
    if (top == file && format->type->kind == TYPE_RECORD) {
        return STATUS_OK;
    }
    format->type = NULL;
    return schema_error(error,
                        "expected in \"message\" the full name of a message of the schema, such "
                        "as \"%.100s\", found \"%.100s\"",
                        suggest_message(file, name)->name, name);
}

static enum status bind_message(struct format *format, struct error *error)
{
    if (format->schema == NULL) {
        return STATUS_OK;
    }
    enum status status = find_message(format, error);
    if (format->type == NULL || format->options.bare) {
        return status;
    }
    if (format->type == format->schema->root->first_child) {
        append_zigzag(&format->frame, 0);
    } else {
        append_indexes(&format->frame, format->type, 0);
    }
    return STATUS_OK;
}

/* Returns NULL if the indexes lead to no message. */
static const struct type *take_message(struct wire *frame, const struct type *file)
{
    int64_t count = 0;
    if (!wire_zigzag(frame, &count) || count < 0) {
        return NULL;
    }
    const struct type *message = count == 0 ? file->first_child : file;
    for (; count > 0 && message != NULL; count--) {
        int64_t index = 0;
        if (!wire_zigzag(frame, &index) || index < 0) {
            return NULL;
        }
        for (message = message->first_child; index > 0 && message != NULL; index--) {
            message = message->sibling;
        }
    }
    return message;
}

static bool decode(struct codec *codec, const struct format *format, const struct type *type,
                   leat_bytes data)
{
    return protobuf_decode(&codec->walk, type, data, format->options.named);
}

static bool encode_value(struct walk *walk, const struct format *format,
                         const leat_json_field *value)
{
    return protobuf_encode(walk, format->type, value);
}

const struct format_kind format_protobuf = {"Protobuf",
                                            FORMAT_FRAMED | TAKES_FRAMING | TAKES_SCHEMA |
                                                TAKES_MESSAGE | TAKES_NAMED | TAKES_UNWRAP,
                                            SCHEMA_PROTOBUF,
                                            .bind = bind_message,
                                            .take_type = take_message,
                                            .decode = decode,
                                            .encode = encode_by_type,
                                            .encode_value = encode_value};
