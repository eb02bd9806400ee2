/* SPDX-License-Identifier: Apache-2.0 */
#include "record/json_escape.h"

#include "record/json_runs.h"

#include <string.h>

size_t leat_json_escape(leat_bytes text, char *to)
{
    static const char special[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
    size_t size = 0;
    for (size_t done = 0; done < text.size;) {
        const char *at = (const char *)text.data + done, *end = at + (text.size - done);
        const char *stop = json_plain_end(at, end);
        while (stop < end && (*stop & 0x80) != 0) {
            stop++;
        }
        char escape[] = "\\u0000";
        size_t piece = (size_t)(stop - at);
        done += piece == 0 ? 1 : piece;
        if (piece == 0) {
            const char *known = memchr(special, *at, sizeof special - 1);
            escape[1] = known == NULL ? 'u' : letters[known - special];
            escape[4] = (char)('0' + *at / 16);
            escape[5] = "0123456789abcdef"[*at % 16];
            piece = known == NULL ? sizeof escape - 1 : 2;
            at = escape;
        }
        if (to != NULL) {
            memcpy(to + size, at, piece);
        }
        size += piece;
    }
    return size;
}
