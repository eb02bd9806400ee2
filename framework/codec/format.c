/* SPDX-License-Identifier: Apache-2.0 */
/* Makes formats and codecs. See format.h. */
#include "codec/codec.h"
#include "codec/protobuf.h"

#include <stdlib.h>

enum schema_language format_language(enum format_type type)
{
    return type == FORMAT_AVRO           ? SCHEMA_AVRO
           : type == FORMAT_PROTOBUF     ? SCHEMA_PROTOBUF
           : type == FORMAT_CONNECT_JSON ? SCHEMA_CONNECT
                                         : SCHEMA_JSON;
}

size_t java_number(enum format_type format, const struct type **type)
{
    static const struct type types[] = {{TYPE_INTEGER, .bits = 16},
                                        {TYPE_INTEGER, .bits = 32},
                                        {TYPE_INTEGER, .bits = 64},
                                        {TYPE_FLOAT, .bits = 32},
                                        {TYPE_DOUBLE, .bits = 64}};
    ensure(format >= FORMAT_SHORT && format <= FORMAT_DOUBLE);
    *type = &types[format - FORMAT_SHORT];
    return (size_t)(*type)->bits / 8;
}

/* ---- Formats ---- */

static enum status make_columns(struct format *format, struct error *error)
{
    const struct format_options *options = &format->options;
    if (options->type == FORMAT_REGEX) {
        regex_t regex;
        if (regex_compile(options->pattern, &regex, error) != STATUS_OK) {
            return error_prefix(error, "expected a POSIX extended expression in \"pattern\"");
        }
        size_t groups = regex.re_nsub;
        regfree(&regex);
        if (groups != options->column_count) {
            return schema_error(error,
                                "expected a name in \"columns\" for each of the %zu groups of "
                                "\"pattern\", found %zu; the name \"\" leaves a group out",
                                groups, options->column_count);
        }
    }
    format->schema = schema_create(SCHEMA_JSON);
    struct type *type = type_create(format->schema, TYPE_RECORD);
    type->name = "\"columns\"";
    format->type = type;
    struct buffer fields = {0};
    for (size_t i = 0; i < options->column_count; i++) {
        struct type_field field = {text_of(options->columns[i]), .number = (int32_t)i + 1};
        if (field.name.size > 0 || options->type == FORMAT_CSV) {
            buffer_append(&fields, &field, sizeof field);
        }
    }
    enum status status = type_set_fields(format->schema, type, &fields, error);
    buffer_finish(&fields);
    return status == STATUS_OK ? status : error_prefix(error, "expected distinct names");
}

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

enum status format_bind(struct format *format, int32_t id, struct schema *schema,
                        struct error *error)
{
    if (schema != NULL) {
        schema_destroy(format->schema);
        format->schema = schema;
        format->type = schema->root;
    }
    bool protobuf = format->options.type == FORMAT_PROTOBUF && format->schema != NULL;
    if (protobuf && find_message(format, error) != STATUS_OK) {
        return STATUS_BAD_CONFIG;
    }
    if (!format_is_framed(&format->options)) {
        return STATUS_OK;
    }
    format->frame.size = 0;
    uint8_t *frame = buffer_extend(&format->frame, 5);
    frame[0] = 0;
    put_u32(frame + 1, (uint32_t)id);
    if (protobuf && format->type == format->schema->root->first_child) {
        append_zigzag(&format->frame, 0);
    } else if (protobuf) {
        append_indexes(&format->frame, format->type, 0);
    }
    return STATUS_OK;
}

enum status format_create(const struct format_options *options, struct schema *schema,
                          struct format **created, struct error *error)
{
    struct format *format = memory_allocate(sizeof *format);
    format->options = *options;
    bool lines = options->type == FORMAT_CSV || options->type == FORMAT_REGEX;
    ensure(!lines || schema == NULL);
    enum status status =
        lines ? make_columns(format, error) : format_bind(format, 0, schema, error);
    if (status != STATUS_OK) {
        format_destroy(format);
        return status;
    }
    *created = format;
    return STATUS_OK;
}

void format_destroy(struct format *format)
{
    if (format != NULL) {
        schema_destroy(format->schema);
        buffer_finish(&format->frame);
        free(format);
    }
}

enum format_type format_type(const struct format *format)
{
    return format->options.type;
}

/* ---- Codecs ---- */

struct codec *codec_create(struct warnings *warnings)
{
    struct codec *codec = memory_allocate(sizeof *codec);
    codec->warnings = warnings;
    return codec;
}

void codec_destroy(struct codec *codec)
{
    if (codec == NULL) {
        return;
    }
    while (codec->line_readers != NULL) {
        struct line_reader *reader = codec->line_readers;
        codec->line_readers = reader->next;
        csv_rows_destroy(reader->rows);
        regfree(&reader->regex);
        free(reader);
    }
    for (size_t i = 0; i < CONNECT_CACHE_SIZE; i++) {
        buffer_finish(&codec->connect[i].text);
        schema_destroy(codec->connect[i].schema);
    }
    walk_finish(&codec->walk);
    buffer_finish(&codec->key);
    buffer_finish(&codec->value);
    buffer_finish(&codec->headers);
    buffer_finish(&codec->previous);
    free(codec);
}

bool codec_begin(struct codec *codec, leat_bytes input)
{
    /* One huge record must not stay resident in the codec of every task. */
    if (codec->walk.out.capacity + codec->walk.stack.capacity > 2 << 20) {
        walk_finish(&codec->walk);
    }
    walk_begin(&codec->walk, input.size);
    return input.size <= VALUE_SIZE_LIMIT || walk_too_large(&codec->walk);
}

leat_bytes codec_keep(struct codec *codec, struct buffer *kept)
{
    struct buffer result = codec->walk.out;
    codec->walk.out = *kept;
    *kept = result;
    return result.size == 0 ? text_of("") : (leat_bytes){result.data, result.size};
}

void codec_edit_headers(struct codec *codec, struct formats formats, leat_record *record)
{
    if (record->header_count == 0 && codec->operation == 0) {
        return;
    }
    codec->headers.size = 0;
    leat_header *headers =
        (void *)extend(&codec->headers, (record->header_count + 1) * sizeof *headers);
    uint32_t count = 0;
    for (uint32_t i = 0; i < record->header_count; i++) {
        const char *name = record->headers[i].name;
        if (!(formats.key != NULL && strcmp(name, schema_id_header(true)) == 0) &&
            !(formats.value != NULL && strcmp(name, schema_id_header(false)) == 0) &&
            !(codec->operation != 0 && strcmp(name, "leat.op") == 0)) {
            headers[count++] = record->headers[i];
        }
    }
    if (codec->operation != 0) {
        headers[count++] = (leat_header){"leat.op", {&codec->operation, 1}};
    }
    record->headers = headers;
    record->header_count = count;
}

enum status codec_error(const struct codec *codec, const struct format *format, bool key,
                        const char *verb, struct error *error)
{
    static const char *const names[] = {"JSON",         "Avro",   "Protobuf", "JSON Schema",
                                        "Connect JSON", "CSV",    "a line",   "a short",
                                        "an int",       "a long", "a float",  "a double"};
    (void)walk_error(&codec->walk, error);
    return error_prefix(error, "the %s cannot be %s as %s", key ? "key" : "value", verb,
                        names[format->options.type]);
}
