/* SPDX-License-Identifier: Apache-2.0 */
#include "record/json/json_escape.h"

#include "record/json/json_runs.h"

#include <string.h>

/* Long plain runs are copied at once. After each, and in a short text, so many bytes go singly. */
enum { BLOCK = 16 };

static bool needs_escape(uint8_t byte)
{
    return byte < ' ' || byte == '"' || byte == '\\';
}

static size_t write_escape(uint8_t byte, char *to)
{
    static const char letters[] = {['\b'] = 'b', ['\f'] = 'f', ['\n'] = 'n', ['\r'] = 'r',
                                   ['\t'] = 't', ['"'] = '"',  ['\\'] = '\\'};
    to[0] = '\\';
    to[1] = letters[byte] == 0 ? 'u' : letters[byte];
    if (letters[byte] != 0) {
        return 2;
    }
    to[2] = to[3] = '0';
    to[4] = (char)('0' + byte / 16);
    to[5] = "0123456789abcdef"[byte % 16];
    return LEAT_JSON_ESCAPE_SIZE;
}

size_t leat_json_escape(leat_bytes text, char *to)
{
    const uint8_t *bytes = text.data;
    char *start = to;
    for (size_t at = 0; at < text.size;) {
        if (text.size - at > BLOCK) {
            const char *plain = (const char *)bytes + at;
            size_t size = (size_t)(json_plain_end(plain, plain + (text.size - at)) - plain);
            to = mempcpy(to, plain, size);
            at += size;
        }
        for (size_t end = text.size - at > BLOCK ? at + BLOCK : text.size; at < end; at++) {
            if (needs_escape(bytes[at])) {
                to += write_escape(bytes[at], to);
            } else {
                *to++ = (char)bytes[at];
            }
        }
    }
    return (size_t)(to - start);
}

size_t leat_json_escaped_size(leat_bytes text)
{
    const char *at = text.data, *end = at + text.size;
    char escape[LEAT_JSON_ESCAPE_SIZE];
    size_t size = text.size;
    for (; (at = json_plain_end(at, end)) < end; at++) {
        size += needs_escape((uint8_t)*at) ? write_escape((uint8_t)*at, escape) - 1 : 0;
    }
    return size;
}
