/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"

#include "base/status.h"
#include "record/base64.h"
#include "record/json.h"
#include "record/json_escape.h"
#include "record/utf8.h"

#include <string.h>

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
        size = leat_utf8_decode(at, left, &point);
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
    const char *at = bytes.data == NULL ? "" : bytes.data, *end = at + bytes.size;
    *buffer_extend(out, 1) = '"';
    for (bool whole = false; !whole; at += !whole) {
        leat_bytes good = {at, leat_utf8_prefix(at, (size_t)(end - at))};
        char *to = (char *)buffer_extend(out, leat_json_escape_room(good) + 3);
        to += leat_json_escape(good, to);
        at += good.size;
        whole = at == end;
        to = whole ? mempcpy(to, "\"", 1) : mempcpy(to, "\xef\xbf\xbd", 3);
        out->size = (size_t)((uint8_t *)to - out->data);
    }
}

void text_compact_json(struct buffer *out, struct bytes json)
{
    char *to = (char *)buffer_extend(out, json.size);
    out->size -= json.size - leat_json_compact((leat_bytes){json.data, json.size}, to);
}

void text_print_field(struct buffer *out, const char *name, struct bytes bytes)
{
    ensure(*name != 0);
    if (bytes.data == NULL) {
        buffer_format(out, "\"%s\":null", name);
    } else if (leat_utf8_prefix(bytes.data, bytes.size) == bytes.size) {
        buffer_format(out, "\"%s\":", name);
        text_print_json(out, bytes);
    } else {
        buffer_format(out, "\"%s_base64\":\"", name);
        leat_base64_encode((leat_bytes){bytes.data, bytes.size},
                           (char *)buffer_extend(out, leat_base64_size(bytes.size)));
        buffer_append(out, "\"", 1);
    }
}
