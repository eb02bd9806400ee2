/* SPDX-License-Identifier: Apache-2.0 */
#include "codec/describe.h"

#include "base/text.h"
#include "codec/codec.h"

enum { DEPTH_MOST = 40, SIZE_MOST = 4 << 20, UNSIGNED_DIGITS = 20 };

/* The types that are being described, from the innermost one outwards. */
struct nesting {
    const struct type *type;
    const struct nesting *outer;
    int depth;
};

static void describe(struct buffer *out, const struct type *type, const struct nesting *outer);

/* Returns NULL for a string without a format. */
static const char *format_of_string(const struct type *type)
{
    static const char *const formats[LOGICAL_VALUE + 1] = {[LOGICAL_DATE] = "date",
                                                           [LOGICAL_TIME] = "time",
                                                           [LOGICAL_TIMESTAMP] = "date-time",
                                                           [LOGICAL_LOCAL_TIMESTAMP] =
                                                               "local-date-time",
                                                           [LOGICAL_DURATION] = "hours"};
    const char *name = type->connect_name == NULL ? "" : type->connect_name;
    if (strcmp(name, "io.debezium.time.ZonedTimestamp") == 0) {
        return "date-time";
    }
    if (strcmp(name, "io.debezium.data.Json") == 0) {
        return "json";
    }
    if (type->logical == LOGICAL_TIMESTAMP && type->of_database) {
        return "local-date-time";
    }
    bool is_binary = type->kind == TYPE_BYTES || type->kind == TYPE_FIXED;
    return is_binary && type->logical == LOGICAL_NONE ? "bytes" : formats[type->logical];
}

static void describe_string(struct buffer *out, const struct type *type)
{
    buffer_append_text(out, "\"string\"");
    if (format_of_string(type) != NULL) {
        buffer_format(out, ",\"format\":\"%s\"", format_of_string(type));
    }
}

static void describe_decimal(struct buffer *out, int precision, int scale)
{
    buffer_append_text(out, "\"number\",\"format\":\"decimal\"");
    if (precision > 0) {
        buffer_format(out, ",\"precision\":%d", precision);
    }
    if (scale >= 0) {
        buffer_format(out, ",\"scale\":%d", scale);
    }
}

static void describe_fields(struct buffer *out, const struct nesting *nesting)
{
    const struct type *type = nesting->type;
    bool is_union = type->kind == TYPE_UNION;
    buffer_append_text(out, is_union ? "[],\"anyOf\":[" : "\"object\",\"properties\":{");
    for (size_t i = 0; i < type->count; i++) {
        const struct type_field *field = &type->fields[i];
        buffer_append_text(out, i == 0 ? "" : ",");
        if (!is_union) {
            text_print_json(out, (struct bytes){field->name.data, field->name.size});
            buffer_append_text(out, ":");
        }
        describe(out, field->type, nesting);
    }
    buffer_append_text(out, is_union ? "]" : "}");
}

/* Writes the value of "type", and what follows it. */
static void describe_plain(struct buffer *out, const struct nesting *nesting)
{
    const struct type *type = nesting->type;
    switch (type->kind) {
    case TYPE_NULL:
        buffer_append_text(out, "\"null\"");
        break;
    case TYPE_BOOLEAN:
        buffer_append_text(out, "\"boolean\"");
        break;
    case TYPE_INTEGER:
        if (type->is_unsigned && type->bits == 64) {
            describe_decimal(out, UNSIGNED_DIGITS, 0);
        } else {
            buffer_append_text(out, "\"integer\"");
        }
        break;
    case TYPE_FLOAT:
    case TYPE_DOUBLE:
        buffer_append_text(out, "\"number\"");
        break;
    case TYPE_RECORD:
    case TYPE_UNION:
        describe_fields(out, nesting);
        break;
    case TYPE_ARRAY:
        buffer_append_text(out, "\"array\",\"items\":");
        describe(out, type->item, nesting);
        break;
    case TYPE_MAP:
        buffer_append_text(out, "\"object\",\"additionalProperties\":");
        describe(out, type->item->map_entry ? type->item->by_number[1]->type : type->item, nesting);
        break;
    default:
        describe_string(out, type);
    }
}

static void describe(struct buffer *out, const struct type *type, const struct nesting *outer)
{
    const struct nesting nesting = {type, outer, outer == NULL ? 0 : outer->depth + 1};
    bool is_open = type == NULL || type->logical == LOGICAL_VALUE || nesting.depth == DEPTH_MOST ||
                   out->size > SIZE_MOST;
    for (const struct nesting *other = outer; other != NULL; other = other->outer) {
        is_open |= other->type == type;
    }
    if (!is_open && type->logical == LOGICAL_WRAPPER) {
        describe(out, type->fields[0].type, &nesting);
        return;
    }
    buffer_append_text(out, "{\"type\":");
    if (is_open) {
        buffer_append_text(out, "\"any\"");
    } else if (type->logical == LOGICAL_DECIMAL) {
        describe_decimal(out, type->precision, type->kind == TYPE_RECORD ? -1 : type->scale);
    } else if (type->logical != LOGICAL_NONE) {
        describe_string(out, type);
    } else {
        describe_plain(out, &nesting);
    }
    buffer_append_text(out, "}");
}

enum format_type schema_describe(const struct schema *schema, struct buffer *out)
{
    if (schema->language == SCHEMA_JSON) {
        buffer_append(out, schema->text.data, schema->text.size);
        return FORMAT_JSON_SCHEMA;
    }
    bool is_file = schema->language == SCHEMA_PROTOBUF;
    describe(out, is_file ? schema->root->first_child : schema->root, NULL);
    return is_file                           ? FORMAT_PROTOBUF
           : schema->language == SCHEMA_AVRO ? FORMAT_AVRO
                                             : FORMAT_CONNECT_JSON;
}

bool codec_describe_new(struct codec *codec, struct buffer *out)
{
    if (codec->decoded == NULL || codec->decoded == codec->described) {
        return false;
    }
    codec->described = codec->decoded;
    out->size = 0;
    describe(out, codec->decoded, NULL);
    return true;
}
