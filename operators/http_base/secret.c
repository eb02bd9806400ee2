/* SPDX-License-Identifier: Apache-2.0 */
#include "http_base/secret.h"

#include <stdlib.h>
#include <string.h>

/* An escape that is a prefix, two digits and a suffix. */
struct numbered {
    const char *prefix, *suffix;
    int base;
};

static size_t prefix_size(const char *at, const char *end, const char *prefix)
{
    size_t size = strlen(prefix);
    return (size_t)(end - at) >= size && memcmp(at, prefix, size) == 0 ? size : 0;
}

/* Gives the size of such an escape at `at` and sets `*byte`, or gives 0. */
static size_t read_numbered(const char *at, const char *end, struct numbered kind, char *byte)
{
    size_t size = prefix_size(at, end, kind.prefix);
    if (size == 0 || (size_t)(end - at) < size + 2 ||
        prefix_size(at + size + 2, end, kind.suffix) != strlen(kind.suffix)) {
        return 0;
    }
    const char digits[] = {at[size], at[size + 1], 0};
    if (strspn(digits, kind.base == 10 ? "0123456789" : "0123456789abcdefABCDEF") != 2) {
        return 0;
    }
    *byte = (char)strtol(digits, NULL, kind.base);
    return size + 2 + strlen(kind.suffix);
}

/* Reads one byte, escaped or not, and moves past it. */
static char next_byte(const char **at, const char *end)
{
    static const struct numbered numbered[] = {
        {"%", "", 16}, {"\\u00", "", 16}, {"&#x", ";", 16}, {"&#", ";", 10}};
    static const char *const named[][2] = {{"\\/", "/"},    {"\\\\", "\\"}, {"\\\"", "\""},
                                           {"&amp;", "&"},  {"&lt;", "<"},  {"&gt;", ">"},
                                           {"&quot;", "\""}};
    char byte = **at;
    size_t size = byte == '%' || byte == '\\' || byte == '&' ? 0 : 1;
    for (size_t i = 0; size == 0 && i < sizeof numbered / sizeof *numbered; i++) {
        size = read_numbered(*at, end, numbered[i], &byte);
    }
    for (size_t i = 0; size == 0 && i < sizeof named / sizeof *named; i++) {
        size = prefix_size(*at, end, named[i][0]);
        if (size > 0) {
            byte = *named[i][1];
        }
    }
    *at += size == 0 ? 1 : size;
    return byte;
}

/* The size of the secret at the start of `text`, or 0. */
static size_t match(const char *text, const char *end, const char *secret, size_t size)
{
    if ((size_t)(end - text) >= size && memcmp(text, secret, size) == 0) {
        return size;
    }
    const char *at = text;
    for (const char *wanted = secret; wanted < secret + size;) {
        if (at == end || next_byte(&at, end) != next_byte(&wanted, secret + size)) {
            return 0;
        }
    }
    return (size_t)(at - text);
}

void secret_hide(char *text, const char *secret, size_t size)
{
    const char *end = text + strlen(text);
    for (char *at = text; at < end;) {
        size_t found = match(at, end, secret, size);
        memset(at, '*', found);
        at += found == 0 ? 1 : found;
    }
}
