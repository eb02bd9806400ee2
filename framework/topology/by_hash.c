/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/by_hash.h"

#include "base/hash.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

static const char *behind(const char *at, const char *end)
{
    const char *found = strstr(at, end);
    return found == NULL ? at + strlen(at) : found + strlen(end);
}

static const char *skip_blanks_and_comments(const char *at)
{
    for (;;) {
        at += strspn(at, " \t\r\n\f");
        if (strncmp(at, "--", 2) != 0 && strncmp(at, "/*", 2) != 0) {
            return at;
        }
        at = behind(at + 2, *at == '-' ? "\n" : "*/");
    }
}

/* A token is a text or name in quotes, a word, or else one character. */
static const char *end_of_token(const char *at)
{
    if (strchr("'\"`[", *at) != NULL) {
        const char quote[] = {(char)(*at == '[' ? ']' : *at), 0};
        return behind(at + 1, quote);
    }
    const char *end = at;
    while (isalnum((unsigned char)*end) || *end == '_' || *end == '$' || (*end & 0x80) != 0) {
        end++;
    }
    return end == at ? at + 1 : end;
}

uint32_t by_hash(const struct value *by, bool *reads_key)
{
    uint32_t hash = 0;
    *reads_key = false;
    for (size_t i = 0; i < by->item_count; i++) {
        for (const char *at = skip_blanks_and_comments(by->items[i]); *at != 0;) {
            size_t size = (size_t)(end_of_token(at) - at);
            hash = hash_crc32c(hash_crc32c(hash, at, size), " ", 1);
            *reads_key = *reads_key || (size == 3 && strncasecmp(at, "key", 3) == 0);
            at = skip_blanks_and_comments(at + size);
        }
        hash = hash_crc32c(hash, ",", 1);
    }
    return hash;
}
