/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/text.h"

#include "record/base64.h"

#include <string.h>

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
