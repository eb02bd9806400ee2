/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"

#include "base/status.h"
#include "record/json/json.h"
#include "record/json/print.h"
#include "record/utf8.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

void text_print(struct buffer *out, struct bytes bytes)
{
    const uint8_t *at = bytes.data;
    for (size_t left = bytes.size, size; left > 0; at += size, left -= size) {
        uint32_t point;
        size = leat_utf8_decode(at, left, &point);
        if (size > 0 && leat_utf8_is_printable(point) && point != '\\') {
            buffer_append(out, at, size);
            continue;
        }
        size = size == 0 ? 1 : size;
        for (size_t i = 0; i < size; i++) {
            buffer_format(out, "\\x%02x", at[i]);
        }
    }
}

void text_print_json(struct buffer *out, struct bytes bytes)
{
    const leat_bytes text = {bytes.data, bytes.size};
    text_end(out, leat_print_string(text_room(out, leat_print_string_room(text)), text));
}

void text_compact_json(struct buffer *out, struct bytes json)
{
    char *to = (char *)buffer_extend(out, json.size);
    out->size -= json.size - leat_json_compact((leat_bytes){json.data, json.size}, to);
}

void text_print_field(struct buffer *out, const char *name, struct bytes bytes)
{
    ensure(*name != 0);
    const leat_bytes value = {bytes.data, bytes.size};
    char *to = text_room(out, leat_print_field_room(name, value));
    text_end(out, leat_print_field(to, name, value));
}

void text_print_count(struct buffer *out, int64_t count)
{
    char digits[24];
    int size = snprintf(digits, sizeof digits, "%" PRId64, count);
    int first = count < 0 ? 1 : 0;
    for (int i = 0; i < size; i++) {
        buffer_append_text(out, i > first && (size - i) % 3 == 0 ? "," : "");
        buffer_append(out, &digits[i], 1);
    }
}

void text_print_time(struct buffer *out, int64_t time_ms)
{
    int64_t fraction = (time_ms % 1000 + 1000) % 1000;
    time_t seconds = (time_t)(time_ms / 1000 - (time_ms % 1000 < 0 ? 1 : 0));
    struct tm utc;
    char text[48];
    ensure(gmtime_r(&seconds, &utc) != NULL);
    ensure(strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &utc) > 0);
    buffer_append_text(out, text);
    if (fraction != 0) {
        buffer_format(out, ".%03" PRId64, fraction);
    }
    buffer_append_text(out, "Z");
}
