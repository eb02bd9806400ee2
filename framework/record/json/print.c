/* SPDX-License-Identifier: Apache-2.0 */
#include "record/json/print.h"

#include "record/base64.h"
#include "record/json/json_escape.h"
#include "record/utf8.h"

#include <string.h>

/* These cover the names, punctuation and numbers of each part. */
enum { FIELD_ROOM = 16, HEADER_ROOM = 16, RECORD_ROOM = 96 };

static char *put(char *to, const char *text)
{
    return mempcpy(to, text, strlen(text));
}

char *leat_print_number(char *to, uint64_t number)
{
    char digits[LEAT_PRINT_NUMBER_ROOM];
    size_t at = sizeof digits;
    do {
        digits[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    return mempcpy(to, digits + at, sizeof digits - at);
}

static leat_bytes view(const char *text)
{
    return (leat_bytes){text, strlen(text)};
}

/* A replaced byte takes three, which also leaves room for base64. */
size_t leat_print_string_room(leat_bytes bytes)
{
    return leat_json_escape_room(bytes) + 2 * bytes.size + 2;
}

char *leat_print_string(char *to, leat_bytes bytes)
{
    const char *text = bytes.data;
    *to++ = '"';
    for (size_t at = 0; at < bytes.size; at++) {
        const leat_bytes good = {text + at, leat_utf8_prefix(text + at, bytes.size - at)};
        to += leat_json_escape(good, to);
        at += good.size;
        to = at < bytes.size ? put(to, "\xef\xbf\xbd") : to;
    }
    return put(to, "\"");
}

size_t leat_print_field_room(const char *name, leat_bytes bytes)
{
    return strlen(name) + FIELD_ROOM + leat_print_string_room(bytes);
}

char *leat_print_field(char *to, const char *name, leat_bytes bytes)
{
    to = put(put(to, "\""), name);
    if (bytes.data == NULL) {
        return put(to, "\":null");
    }
    if (leat_utf8_prefix(bytes.data, bytes.size) == bytes.size) {
        to = put(to, "\":\"");
        return put(to + leat_json_escape(bytes, to), "\"");
    }
    to = put(to, "_base64\":\"");
    leat_base64_encode(bytes, to);
    return put(to + leat_base64_size(bytes.size), "\"");
}

char *leat_print_time(char *to, int64_t timestamp_ms)
{
    to = put(to, "\"timestamp_ms\":");
    return timestamp_ms < 0 ? put(to, "null") : leat_print_number(to, (uint64_t)timestamp_ms);
}

size_t leat_print_headers_room(const leat_header *headers, uint32_t count)
{
    size_t room = HEADER_ROOM;
    for (uint32_t i = 0; i < count; i++) {
        room += HEADER_ROOM + leat_print_string_room(view(headers[i].name)) +
                leat_print_field_room("value", headers[i].value);
    }
    return room;
}

char *leat_print_headers(char *to, const leat_header *headers, uint32_t count)
{
    to = put(to, "\"headers\":[");
    for (uint32_t i = 0; i < count; i++) {
        to = put(to, i == 0 ? "{\"name\":" : ",{\"name\":");
        to = leat_print_string(to, view(headers[i].name));
        to = put(leat_print_field(put(to, ","), "value", headers[i].value), "}");
    }
    return put(to, "]");
}

size_t leat_print_record_room(const leat_record *record)
{
    return RECORD_ROOM + leat_print_string_room(view(record->topic)) + LEAT_PRINT_TIME_ROOM +
           leat_print_field_room("key", record->key) +
           leat_print_field_room("value", record->value) +
           leat_print_headers_room(record->headers, record->header_count);
}

char *leat_print_record(char *to, const leat_record *record)
{
    to = leat_print_string(put(to, "{\"topic\":"), view(record->topic));
    to = leat_print_number(put(to, ",\"partition\":"), (uint64_t)record->partition);
    to = leat_print_number(put(to, ",\"offset\":"), (uint64_t)record->offset);
    to = leat_print_time(put(to, ","), record->timestamp_ms);
    to = leat_print_field(put(to, ","), "key", record->key);
    to = leat_print_field(put(to, ","), "value", record->value);
    return put(leat_print_headers(put(to, ","), record->headers, record->header_count), "}");
}
