/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topics/record_format.h"

#include "base/try.h"
#include "base/value.h"
#include "cli/text.h"
#include "record/base64.h"
#include "record/json/print.h"

#include <stdio.h>
#include <string.h>

void record_print_time(int64_t timestamp_ms, struct buffer *text)
{
    text_end(text, leat_print_time(text_room(text, LEAT_PRINT_TIME_ROOM), timestamp_ms));
}

void record_print_headers(const leat_header *headers, uint32_t count, struct buffer *text)
{
    char *to = text_room(text, leat_print_headers_room(headers, count));
    text_end(text, leat_print_headers(to, headers, count));
}

static void json_print(const char *topic, int32_t partition, const struct broker_record *record,
                       struct buffer *text)
{
    ensure(partition >= 0 && record->offset >= 0);
    const leat_record view = record_view(record, topic, partition);
    text_end(text, leat_print_record(text_room(text, leat_print_record_room(&view)), &view));
    if (record->number > 0) {
        text->size--; /* The number goes in front of the closing brace. */
        buffer_format(text, ",\"record\":%u}", (unsigned)record->number);
    }
}

void record_print(enum record_format format, const char *separator, const char *topic,
                  int32_t partition, const struct broker_record *record, struct buffer *text)
{
    ensure(format != RECORD_KEY_VALUE || separator != NULL);
    switch (format) {
    case RECORD_JSON:
        json_print(topic, partition, record, text);
        break;
    case RECORD_KEY_VALUE:
        buffer_append(text, record->key.data, record->key.size);
        buffer_append_text(text, separator);
        buffer_append(text, record->value.data, record->value.size);
        break;
    default:
        ensure(format == RECORD_VALUE);
        buffer_append(text, record->value.data, record->value.size);
        break;
    }
    buffer_append(text, "\n", 1);
}

/* ---- Reading JSON ---- */

static enum status refuse(struct error *error, const char *name, const char *expected)
{
    return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER, "\"%s\": expected %s", name, expected);
}

/* `name` or `name_base64` of an object; absent is null. */
static enum status field_read(const json_t *object, const char *name, struct arena *arena,
                              struct bytes *bytes, struct error *error)
{
    char encoded_name[32];
    (void)snprintf(encoded_name, sizeof encoded_name, "%s_base64", name);
    const json_t *plain = json_object_get(object, name);
    const json_t *encoded = json_object_get(object, encoded_name);
    *bytes = (struct bytes){0};
    if (plain != NULL && encoded != NULL) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER, "both \"%s\" and \"%s\" are given",
                         name, encoded_name);
    }
    const json_t *given = plain != NULL ? plain : encoded;
    if (given == NULL || json_is_null(given)) {
        return STATUS_OK;
    }
    if (!json_is_string(given)) {
        return refuse(error, plain != NULL ? name : encoded_name,
                      json_is_object(given) || json_is_array(given)
                          ? "a string or null; JSON in a record is text, as in \"{\\\"a\\\":1}\""
                          : "a string or null");
    }
    struct bytes text = {json_string_value(given), json_string_length(given)};
    if (plain != NULL) {
        *bytes = (struct bytes){arena_copy(arena, text.data, text.size), text.size};
        return STATUS_OK;
    }
    leat_bytes decoded = leat_base64_decode((leat_bytes){text.data, text.size}, LEAT_BASE64_EXACT,
                                            arena_take(arena, text.size + 1));
    *bytes = (struct bytes){decoded.data, decoded.size};
    return decoded.data != NULL ? STATUS_OK
                                : refuse(error, encoded_name, "base64 with its padding");
}

static enum status names_check(json_t *object, const char *const *known, size_t count,
                               struct error *error)
{
    const char *name = NULL;
    json_t *value = NULL;
    json_object_foreach(object, name, value)
    {
        size_t i = 0;
        while (i < count && strcmp(known[i], name) != 0) {
            i++;
        }
        if (i == count) {
            return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER, "unknown name \"%.60s\"%s",
                             name, value_hint(name, known, count).text);
        }
    }
    return STATUS_OK;
}

static enum status header_read(json_t *object, struct arena *arena, struct header *header,
                               struct error *error)
{
    static const char *const known[] = {"name", "value", "value_base64"};
    const json_t *name = json_object_get(object, "name");
    if (!json_is_string(name)) {
        return refuse(error, "headers", "objects with a \"name\"");
    }
    size_t size = json_string_length(name);
    header->name = arena_copy(arena, json_string_value(name), size + 1);
    if (strlen(header->name) != size) {
        return refuse(error, "name", "no NUL in a header's name");
    }
    enum status status = names_check(object, known, sizeof known / sizeof *known, error);
    return status == STATUS_OK ? field_read(object, "value", arena, &header->value, error) : status;
}

static enum status headers_read(const json_t *list, struct arena *arena, struct record_input *input,
                                struct error *error)
{
    if (list == NULL || json_is_null(list)) {
        return STATUS_OK;
    }
    if (!json_is_array(list)) {
        return refuse(error, "headers", "a list");
    }
    size_t count = json_array_size(list);
    struct header *headers = arena_take(arena, count * sizeof *headers);
    for (size_t i = 0; i < count; i++) {
        TRY(header_read(json_array_get(list, i), arena, &headers[i], error));
    }
    input->headers = headers;
    input->header_count = (uint32_t)count;
    return STATUS_OK;
}

/* Leaves `number` as it is where there is none. */
static enum status number_read(const json_t *object, const char *name, int64_t most,
                               int64_t *number, struct error *error)
{
    const json_t *value = json_object_get(object, name);
    if (value == NULL || json_is_null(value)) {
        return STATUS_OK;
    }
    *number = json_is_integer(value) ? json_integer_value(value) : -1;
    return *number >= 0 && *number <= most
               ? STATUS_OK
               : refuse(error, name, "a whole number from 0 on, or null");
}

enum status record_read(json_t *object, struct arena *arena, struct record_input *input,
                        struct error *error)
{
    *input = (struct record_input){.timestamp_ms = -1, .partition = -1};
    static const char *const known[] = {"topic",      "partition", "offset",       "timestamp_ms",
                                        "key",        "value",     "value_base64", "headers",
                                        "key_base64", "record"};
    int64_t partition = -1;
    enum status status = names_check(object, known, sizeof known / sizeof *known, error);
    if (status == STATUS_OK) {
        status = field_read(object, "key", arena, &input->key, error);
    }
    if (status == STATUS_OK) {
        status = field_read(object, "value", arena, &input->value, error);
    }
    if (status == STATUS_OK) {
        status = number_read(object, "timestamp_ms", INT64_MAX, &input->timestamp_ms, error);
    }
    if (status == STATUS_OK) {
        status = number_read(object, "partition", INT32_MAX, &partition, error);
        input->partition = (int32_t)partition;
    }
    return status == STATUS_OK
               ? headers_read(json_object_get(object, "headers"), arena, input, error)
               : status;
}

static enum status json_parse(struct bytes line, struct arena *arena, struct record_input *input,
                              struct error *error)
{
    ensure(line.size == 0 || line.data != NULL);
    json_error_t reason;
    json_t *object =
        json_loadb(line.data, line.size, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &reason);
    if (object == NULL) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER, "not a JSON object: %s (column %d)",
                         reason.text, reason.column);
    }
    enum status status = json_is_object(object) ? record_read(object, arena, input, error)
                                                : error_set(error, STATUS_BAD_RECORD, ERROR_OTHER,
                                                            "expected a JSON object");
    json_decref(object);
    return status;
}

enum status record_parse(enum record_format format, const char *separator, struct bytes line,
                         struct arena *arena, struct record_input *input, struct error *error)
{
    *input = (struct record_input){.timestamp_ms = -1, .partition = -1};
    if (format == RECORD_JSON) {
        return json_parse(line, arena, input, error);
    }
    input->value = line;
    if (format == RECORD_VALUE) {
        return STATUS_OK;
    }
    size_t size = strlen(separator);
    ensure(size > 0);
    const char *at = memmem(line.data, line.size, separator, size);
    if (at == NULL) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER,
                         "no separator in it (--key-separator is %s)",
                         strcmp(separator, "\t") == 0 ? "TAB" : separator);
    }
    size_t key = (size_t)(at - (const char *)line.data);
    input->key = (struct bytes){line.data, key};
    input->value = (struct bytes){at + size, line.size - key - size};
    return STATUS_OK;
}
