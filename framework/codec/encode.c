/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes the key and the value of a record, with their frames. */
#include "base/hash.h"
#include "base/log.h"
#include "codec/codec.h"
#include "record/json/json.h"
#include "record/utf8.h"

#include <stdio.h>

/* ---- Fields that the schema lacks ---- */

/* Returns true for the first thread that brings a name, while there is room. */
static bool is_new_name(struct format *format, leat_bytes name)
{
    unsigned long long hash = hash_table(name.data, name.size) | 1;
    for (size_t i = 0; i < DROPPED_NAME_LIMIT; i++) {
        unsigned long long held = atomic_load_explicit(&format->dropped[i], memory_order_relaxed);
        if (held == 0 && atomic_compare_exchange_strong(&format->dropped[i], &held, hash)) {
            return true;
        }
        if (held == hash) {
            return false;
        }
    }
    return false;
}

static void warn_of_dropped(const struct codec *codec, struct format *format, const char *node,
                            bool key)
{
    const leat_json_field *names = (const void *)codec->walk.dropped.data;
    for (size_t i = 0; i < codec->walk.dropped.size / sizeof *names; i++) {
        if (!is_new_name(format, names[i].text)) {
            continue;
        }
        struct leat_excerpt name = leat_utf8_excerpt(names[i].text.data, names[i].text.size);
        /* The message may be the wrong one. */
        bool message = format_has(format->options.type, TAKES_MESSAGE);
        char id[sizeof name + 16];
        char text[sizeof name + 200];
        (void)snprintf(id, sizeof id, "dropped:%s", name.text);
        (void)snprintf(
            text, sizeof text, "the field \"%s\" is dropped, because the %s's %s it%s%.100s",
            name.text, key ? "key" : "value",
            format_has(format->options.type, TAKES_COLUMNS) ? "columns lack" : "schema lacks",
            message ? "; the message is " : "", message ? format->type->name : "");
        if (codec->warnings != NULL) {
            warnings_once(codec->warnings, node, id, "%s", text);
        } else {
            log_warn("format", "%s: %s", node, text);
        }
    }
}

/* ---- Formats ---- */

bool encode_open_json(struct walk *walk, leat_bytes data, leat_json_field *value)
{
    size_t at = 0;
    const char *wrong = leat_json_check(data, value, &at);
    return wrong == NULL || walk_fail(walk, "it is not JSON: %s at byte %zu; it begins with \"%s\"",
                                      wrong, at, leat_utf8_excerpt(data.data, data.size).text);
}

static bool encode_text(struct walk *walk, const struct format *format, leat_bytes text)
{
    size_t good = leat_utf8_prefix(text.data, text.size);
    if (good < text.size) {
        return walk_fail(walk, "it is not UTF-8 at \"%s\"",
                         leat_utf8_excerpt((const char *)text.data + good, text.size - good).text);
    }
    return format->kind->encode_value(walk, format,
                                      &(leat_json_field){.kind = LEAT_JSON_STRING, .text = text});
}

bool encode_by_type(struct walk *walk, const struct format *format, leat_bytes data)
{
    const struct type *type = format->type;
    if (type_reads_as_string(type)) {
        return encode_text(walk, format, data);
    }
    leat_json_field value;
    size_t at = 0;
    if (type->kind == TYPE_RECORD && type->logical == LOGICAL_NONE) {
        return encode_open_json(walk, data, &value) &&
               format->kind->encode_value(walk, format, &value);
    }
    if (leat_json_check(data, &value, &at) != NULL) {
        return encode_text(walk, format, data);
    }
    if (format->kind->encode_value(walk, format, &value)) {
        return true;
    }
    /* The text "true" may have come from the string of a union that has no boolean. An object
       that does not fit is not taken for text, as that would hide the error. */
    if (type->kind != TYPE_UNION || walk->exceeded || value.kind == LEAT_JSON_OBJECT ||
        value.kind == LEAT_JSON_ARRAY) {
        return false;
    }
    walk_begin(walk, data.size);
    walk->utc = format->options.utc;
    put_bytes(walk, format->frame.data, format->frame.size);
    walk->muted++; /* The first reason stays. */
    return encode_text(walk, format, data);
}

/* `produce` writes to the topics of sources, whose formats may only be able to read. */
static enum status encode_part(struct codec *codec, struct format *format, const char *node,
                               bool key, leat_bytes *data, struct error *error)
{
    if (format == NULL || format->kind->encode == NULL || data->data == NULL) {
        return STATUS_OK;
    }
    struct walk *walk = &codec->walk;
    bool begun = codec_begin(codec, *data);
    walk->cells = format->cells;
    walk->utc = format->options.utc;
    put_bytes(walk, format->frame.data, format->frame.size);
    if (!begun || !format->kind->encode(walk, format, *data) || !walk_fits(walk)) {
        return codec_error(codec, format, key, "encoded", error);
    }
    warn_of_dropped(codec, format, node, key);
    *data = codec_keep(codec, key ? &codec->key : &codec->value);
    return STATUS_OK;
}

/* A schema would write null or a default for a large value that Debezium has left out. */
static bool lacks_column(struct codec *codec, const struct format *format,
                         const leat_record *record)
{
    leat_json_field row;
    leat_json_field unchanged;
    size_t at = 0;
    for (uint32_t i = 0; i < record->header_count; i++) {
        const leat_header *header = &record->headers[i];
        if (strcmp(header->name, "leat.unchanged") == 0 && format != NULL && format->type != NULL &&
            header->value.data != NULL && record->value.data != NULL &&
            leat_json_check(header->value, &unchanged, &at) == NULL &&
            leat_json_check(record->value, &row, &at) == NULL) {
            walk_begin(&codec->walk, record->value.size);
            return !debezium_check_row(&codec->walk, format->type, &row, &unchanged);
        }
    }
    return false;
}

enum status codec_encode(struct codec *codec, struct formats formats, const char *node,
                         leat_record *record, struct error *error)
{
    leat_bytes key = record->key;
    leat_bytes value = record->value;
    if (record->header_count > 0 && lacks_column(codec, formats.value, record)) {
        return codec_error(codec, formats.value, false, "encoded", error);
    }
    if (encode_part(codec, formats.key, node, true, &key, error) != STATUS_OK ||
        encode_part(codec, formats.value, node, false, &value, error) != STATUS_OK) {
        return STATUS_BAD_RECORD;
    }
    record->key = key;
    record->value = value;
    codec->change.operation = 0;
    codec_edit_headers(codec, formats, record);
    return STATUS_OK;
}

static struct format *if_offline(struct format *format)
{
    bool needs_schema = format != NULL && format_has(format->options.type, TAKES_FRAMING);
    return needs_schema && format->schema == NULL ? NULL : format;
}

enum status codec_round_trip(struct codec *codec, struct formats formats, const char *node,
                             leat_record *record, struct error *error)
{
    leat_record result = *record;
    formats = (struct formats){if_offline(formats.key), if_offline(formats.value)};
    if (codec_encode(codec, formats, node, &result, error) != STATUS_OK) {
        return STATUS_BAD_RECORD;
    }
    if (formats.key != NULL && result.key.data != NULL &&
        !decode_part(codec, formats.key, formats.key->schema, NULL, &codec->key, &result.key)) {
        return codec_error(codec, formats.key, true, "decoded", error);
    }
    if (formats.value != NULL && result.value.data != NULL &&
        !decode_part(codec, formats.value, formats.value->schema, NULL, &codec->value,
                     &result.value)) {
        return codec_error(codec, formats.value, false, "decoded", error);
    }
    *record = result;
    return STATUS_OK;
}
