/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/text.h"

#include "base/status.h"
#include "record/base64.h"
#include "record/utf8.h"

#include <ctype.h>
#include <string.h>

/* ---- JSON ---- */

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

/* ---- Reading ---- */

/* What a digit is worth: its place among the known ones, -1 if it is none. */
static int digit_value(const char *known, char digit)
{
    const char *at = digit == 0 ? NULL : strchr(known, digit);
    return at == NULL ? -1 : (int)(at - known);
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
