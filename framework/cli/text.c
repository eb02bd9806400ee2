/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/text.h"

#include "base/status.h"
#include "record/utf8.h"

#include <ctype.h>
#include <string.h>

/* ---- JSON ---- */

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
_Static_assert(sizeof digits == 64 + 1, "a character for each six bits");

static void print_base64(struct buffer *out, struct bytes bytes)
{
    const uint8_t *at = bytes.data;
    for (size_t left = bytes.size; left > 0; at += 3) {
        uint32_t group =
            (uint32_t)at[0] << 16 | (left > 1 ? (uint32_t)at[1] << 8 : 0) | (left > 2 ? at[2] : 0);
        uint8_t *four = buffer_extend(out, 4);
        four[0] = (uint8_t)digits[group >> 18];
        four[1] = (uint8_t)digits[group >> 12 & 63];
        four[2] = left > 1 ? (uint8_t)digits[group >> 6 & 63] : '=';
        four[3] = left > 2 ? (uint8_t)digits[group & 63] : '=';
        left -= left < 3 ? left : 3;
    }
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
        print_base64(out, bytes);
        buffer_append(out, "\"", 1);
    }
}

/* ---- Reading ---- */

/* What a digit is worth: its place among the known ones, -1 if it is none. */
static int digit_value(const char *known, char digit)
{
    const char *at = digit == 0 ? NULL : strchr(known, digit);
    return at == NULL ? -1 : (int)(at - known);
}

bool text_read_base64(struct bytes text, struct arena *arena, struct bytes *bytes)
{
    const char *at = text.data;
    if (text.size % 4 != 0) {
        return false;
    }
    size_t pad = text.size == 0 || at[text.size - 1] != '=' ? 0 : at[text.size - 2] != '=' ? 1 : 2;
    uint8_t *out = arena_take(arena, text.size / 4 * 3 + 1);
    uint32_t group = 0;
    size_t count = 0;
    for (size_t i = 0; i < text.size; i++) {
        int value = i >= text.size - pad ? 0 : digit_value(digits, at[i]);
        if (value < 0) {
            return false;
        }
        group = group << 6 | (uint32_t)value;
        if (i % 4 == 3) {
            out[count++] = (uint8_t)(group >> 16);
            out[count++] = (uint8_t)(group >> 8);
            out[count++] = (uint8_t)group;
        }
    }
    *bytes = (struct bytes){out, count - pad};
    return pad == 0 || (group & (pad == 1 ? 0xff : 0xffff)) == 0; /* one text for one value */
}

bool text_read_key(const char *text, struct buffer *key)
{
    if (strncmp(text, "hex:", 4) != 0) {
        buffer_append_text(key, text);
        return true;
    }
    static const char hex[] = "0123456789abcdef";
    for (const char *at = text + 4; *at != 0; at += 2) {
        int high = digit_value(hex, (char)tolower((unsigned char)at[0]));
        int low = high < 0 ? -1 : digit_value(hex, (char)tolower((unsigned char)at[1]));
        if (low < 0) {
            return false;
        }
        *buffer_extend(key, 1) = (uint8_t)(high << 4 | low);
    }
    return true;
}
