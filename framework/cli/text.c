/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/text.h"

#include "base/status.h"
#include "record/base64.h"
#include "record/utf8.h"

#include <string.h>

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

bool text_read_key(const char *text, struct buffer *key)
{
    if (strncmp(text, "hex:", 4) != 0) {
        buffer_append_text(key, text);
        return true;
    }
    for (const char *at = text + 4; *at != 0; at += 2) {
        int high = leat_hex_digit(at[0]);
        int low = high < 0 ? -1 : leat_hex_digit(at[1]);
        if (low < 0) {
            return false;
        }
        *buffer_extend(key, 1) = (uint8_t)(high << 4 | low);
    }
    return true;
}
