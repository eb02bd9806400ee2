/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"

#include "base/status.h"
#include "record/utf8.h"

size_t text_character_size(const uint8_t *at, size_t left, uint32_t *point)
{
    ensure(left > 0);
    return leat_utf8_decode(at, left, point);
}

/* Controls could drive the terminal, and separators would break the line apart. */
static bool printable(uint32_t point)
{
    return point >= 0x20 && point != 0x7f && !(point >= 0x80 && point < 0xa0) && point != 0x2028 &&
           point != 0x2029 && !(point >= 0x202a && point <= 0x202e) && point != 0xfeff;
}

void text_print(struct buffer *out, struct bytes bytes)
{
    const uint8_t *at = bytes.data;
    for (size_t left = bytes.size, size; left > 0; at += size, left -= size) {
        uint32_t point;
        size = text_character_size(at, left, &point);
        if (size > 0 && printable(point) && point != '\\') {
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
    const uint8_t *at = bytes.data;
    buffer_append(out, "\"", 1);
    for (size_t left = bytes.size, size; left > 0; at += size, left -= size) {
        size = 0;
        while (size < left && at[size] >= 0x20 && at[size] < 0x80 && at[size] != '"' &&
               at[size] != '\\') {
            size++;
        }
        if (size > 0) {
            buffer_append(out, at, size); /* most of it, at once */
            continue;
        }
        uint32_t point;
        size = text_character_size(at, left, &point);
        if (size > 1) {
            buffer_append(out, at, size);
        } else if (size == 0) {
            buffer_append_text(out, "\xef\xbf\xbd");
            size = 1;
        } else if (*at == '"' || *at == '\\') {
            buffer_format(out, "\\%c", *at);
        } else if (*at == '\n' || *at == '\t' || *at == '\r') {
            buffer_append_text(out, *at == '\n' ? "\\n" : *at == '\t' ? "\\t" : "\\r");
        } else {
            buffer_format(out, "\\u%04x", *at);
        }
    }
    buffer_append(out, "\"", 1);
}
