/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/lexer.h"

#include <string.h>

bool token_is_name(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

static const char *behind(const char *at, const char *end)
{
    const char *found = strstr(at, end);
    return found == NULL ? at + strlen(at) : found + strlen(end);
}

/* Behind a quoted text, in which a doubled quote stands for one. */
static const char *skip_quoted(const char *at, bool escapes)
{
    char quote = *at++;
    while (*at != 0 && (*at != quote || at[1] == quote)) {
        at += *at == quote || (escapes && *at == '\\' && at[1] != 0) ? 2 : 1;
    }
    return *at == 0 ? at : at + 1;
}

/* Comments of PostgreSQL nest. */
static const char *skip_comment(const char *at, bool nests)
{
    int depth = 1;
    for (at += 2; *at != 0 && depth > 0; at++) {
        if (at[0] == '*' && at[1] == '/') {
            depth--;
            at++;
        } else if (nests && at[0] == '/' && at[1] == '*') {
            depth++;
            at++;
        }
    }
    return at;
}

/* $tag$ ... $tag$, or the place itself if none begins here. */
static const char *skip_dollars(const char *at)
{
    const char *end = at + 1;
    while (token_is_name(*end)) {
        end++;
    }
    if (*end != '$' || (at[1] >= '0' && at[1] <= '9')) {
        return at;
    }
    size_t size = (size_t)(end + 1 - at);
    for (const char *other = end + 1; *other != 0; other++) {
        if (strncmp(other, at, size) == 0) {
            return other + size;
        }
    }
    return end + 1 + strlen(end + 1);
}

/* Behind white space or a comment, or the place itself. */
static const char *skip_space(const char *at, enum query_dialect dialect)
{
    bool mysql = dialect == QUERY_MYSQL;
    bool minuses = at[0] == '-' && at[1] == '-'; /* MySQL needs a space behind them. */
    if ((minuses && (!mysql || (unsigned char)at[2] <= ' ')) || (mysql && *at == '#')) {
        return behind(at, "\n");
    }
    if (at[0] == '/' && at[1] == '*') {
        return skip_comment(at, dialect == QUERY_POSTGRESQL);
    }
    return at + strspn(at, " \t\r\n");
}

/* Behind a string, or the place itself. */
static const char *skip_string(const char *at, enum query_dialect dialect)
{
    if (*at == '\'' || (*at == '"' && dialect == QUERY_MYSQL)) {
        return skip_quoted(at, dialect == QUERY_MYSQL);
    }
    if (dialect != QUERY_POSTGRESQL) {
        return at;
    }
    if ((*at == 'E' || *at == 'e') && at[1] == '\'') {
        return skip_quoted(at + 1, true);
    }
    return *at == '$' ? skip_dollars(at) : at;
}

/* Behind a quoted name, or the place itself. */
static const char *skip_name(const char *at, enum query_dialect dialect)
{
    if (*at == '"' || (*at == '`' && dialect != QUERY_POSTGRESQL)) {
        return skip_quoted(at, false);
    }
    return *at == '[' && dialect == QUERY_SQLITE ? behind(at, "]") : at;
}

static const char *skip_word(const char *at)
{
    const char *end = at;
    while (token_is_name(*end) || (*end & 0x80) != 0 || (*end == '$' && end > at)) {
        end++;
    }
    return end;
}

static size_t symbol_size(const char *at)
{
    static const char *const symbols[] = {"->>", "<=>", "->", "<=", ">=", "<>", "!=", "==",
                                          "||",  "::",  ":=", "=>", "@>", "<<", ">>", "#>"};
    for (size_t i = 0; i < sizeof symbols / sizeof *symbols; i++) {
        if (strncmp(at, symbols[i], strlen(symbols[i])) == 0) {
            return strlen(symbols[i]);
        }
    }
    return 1;
}

struct token token_read(const char *at, enum query_dialect dialect)
{
    const char *end = NULL;
    if (*at == 0) {
        return (struct token){TOKEN_END, at, 0};
    }
    if ((end = skip_space(at, dialect)) > at) {
        return (struct token){TOKEN_SPACE, at, (size_t)(end - at)};
    }
    if ((end = skip_string(at, dialect)) > at) {
        return (struct token){TOKEN_STRING, at, (size_t)(end - at)};
    }
    if ((end = skip_name(at, dialect)) > at) {
        return (struct token){TOKEN_NAME, at, (size_t)(end - at)};
    }
    if ((end = skip_word(at)) > at) {
        return (struct token){TOKEN_WORD, at, (size_t)(end - at)};
    }
    if (*at == ':' && token_is_name(at[1]) && (at[1] < '0' || at[1] > '9')) {
        return (struct token){TOKEN_PARAMETER, at, 1};
    }
    return (struct token){TOKEN_SYMBOL, at, symbol_size(at)};
}
