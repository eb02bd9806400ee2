/* SPDX-License-Identifier: Apache-2.0 */
#include "list_key.h"

#include "leat/json.h"
#include "record/json/json_escape.h"

#include <string.h>

/* The result is never longer than any other escaped form of the same text. */
static char *write_item(leat_context *ctx, char *to, leat_bytes item)
{
    const char *at = item.data;
    const char *end = at + item.size;
    if (memchr(at, '\\', item.size) == NULL) {
        return mempcpy(to, at, item.size);
    }
    char *plain = leat_scratch(ctx, item.size);
    while (at < end) {
        *to++ = *at;
        if (*at++ != '"') {
            continue;
        }
        const char *string = at;
        while (*at != '"') {
            at += *at == '\\' ? 2 : 1;
        }
        size_t size = leat_json_unescape((leat_bytes){string, (size_t)(at - string)}, plain);
        to += leat_json_escape((leat_bytes){plain, size}, to);
        *to++ = *at++;
    }
    return to;
}

leat_bytes list_key(leat_context *ctx, const leat_bytes *items, size_t count)
{
    static const leat_bytes null = {"null", 4};
    size_t most = 1;
    for (size_t i = 0; i < count; i++) {
        most += 1 + (items[i].data == NULL ? null.size : items[i].size);
    }
    char *key = leat_scratch(ctx, most);
    char *to = key;
    for (size_t i = 0; i < count; i++) {
        *to++ = i == 0 ? '[' : ',';
        to = write_item(ctx, to, items[i].data == NULL ? null : items[i]);
    }
    *to++ = ']';
    return (leat_bytes){key, (size_t)(to - key)};
}
