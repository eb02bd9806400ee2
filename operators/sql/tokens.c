/* SPDX-License-Identifier: Apache-2.0 */
#include "tokens.h"

#include <ctype.h>
#include <stdlib.h>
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

static bool is_word(char byte)
{
    return isalnum((unsigned char)byte) || byte == '_' || byte == '$' || (byte & 0x80) != 0;
}

static struct token take(const char *at)
{
    const char *end = at + 1;
    enum token_kind kind = TOKEN_OTHER;
    if (strchr("'\"`[", *at) != NULL) {
        const char quote[] = {*at == '[' ? (char)']' : *at, 0};
        kind = *at == '\'' ? TOKEN_STRING : TOKEN_WORD;
        for (end = behind(end, quote); *end == *quote;) { /* A doubled quote stands for one. */
            end = behind(end + 1, quote);
        }
    } else if (strncmp(at, "->", 2) == 0) {
        kind = TOKEN_ARROW;
        end = at + (at[2] == '>' ? 3 : 2);
    } else if (is_word(*at)) {
        for (kind = TOKEN_WORD; is_word(*end);) {
            end++;
        }
    }
    return (struct token){kind, at, (int)(end - at)};
}

struct token *tokens_read(const char *sql)
{
    struct token *tokens = calloc(strlen(sql) + 2, sizeof *tokens), *last = tokens;
    if (tokens == NULL) {
        return NULL;
    }
    tokens->at = sql;
    for (sql = skip_blanks_and_comments(sql); *sql != 0;) {
        *++last = take(sql);
        sql = skip_blanks_and_comments(sql + last->size);
    }
    last[1].at = sql;
    return tokens;
}

bool token_is(const struct token *token, const char *text)
{
    size_t size = (size_t)token->size;
    return size == strlen(text) && strncasecmp(token->at, text, size) == 0;
}

const struct token *token_name_start(const struct token *last)
{
    while (token_is(last - 1, ".") && last[-2].kind == TOKEN_WORD) {
        last -= 2;
    }
    return last;
}
