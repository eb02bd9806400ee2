/* SPDX-License-Identifier: Apache-2.0 */
#include "http_base/line.h"

#include "leat/json.h"
#include "record/utf8.h"

#include <string.h>

leat_status line_check(leat_context *ctx, leat_bytes value)
{
    size_t at = 0;
    const char *wrong = leat_json_scan(value, NULL, 0, &at);
    if (wrong == NULL) {
        return LEAT_OK;
    }
    return leat_fail(ctx, LEAT_ERR_RECORD, "the value is not JSON: %s at byte %zu; it %s%s", wrong,
                     at, value.size == 0 ? "is empty" : "begins with ",
                     leat_utf8_excerpt(value.data, value.size).text);
}

/* JSON escapes the line breaks in its strings, so the others are only white space. */
char *line_copy(char *to, leat_bytes value)
{
    char *end = mempcpy(to, value.data, value.size);
    for (const char *ending = "\n\r"; *ending != 0; ending++) {
        for (char *at = to; (at = memchr(at, *ending, (size_t)(end - at))) != NULL;) {
            *at++ = ' ';
        }
    }
    return end;
}
