/* SPDX-License-Identifier: Apache-2.0 */
#include "record/sql_lexer.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Each skip function returns the end of its kind of token, `at` if none begins there, or NULL if a
 * quote is not closed. */

/* A doubled quote stands for one. */
static const char *skip_quoted(const char *at, bool escapes)
{
    char quote = *at++;
    while (*at != 0 && (*at != quote || at[1] == quote)) {
        at += *at == quote || (escapes && *at == '\\' && at[1] != 0) ? 2 : 1;
    }
    return *at == 0 ? NULL : at + 1;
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

/* PostgreSQL's $tag$ ... $tag$. */
static const char *skip_dollars(const char *at)
{
    const char *end = at + 1;
    while (leat_sql_is_name(*end)) {
        end++;
    }
    if (*end != '$' || (at[1] >= '0' && at[1] <= '9')) {
        return at;
    }
    size_t size = (size_t)(++end - at);
    const char *closing = memmem(end, strlen(end), at, size);
    return closing == NULL ? NULL : closing + size;
}

static const char *skip_space(const char *at, enum sql_dialect dialect)
{
    bool mysql = dialect == SQL_MYSQL;
    bool minuses = at[0] == '-' && at[1] == '-'; /* MySQL needs a space after them. */
    if ((minuses && (!mysql || (unsigned char)at[2] <= ' ')) || (mysql && *at == '#')) {
        const char *end = strchrnul(at, '\n');
        return end + (*end != 0);
    }
    if (at[0] == '/' && at[1] == '*') {
        return skip_comment(at, dialect == SQL_POSTGRESQL);
    }
    return at + strspn(at, " \t\r\n\f");
}

static const char *skip_string(const char *at, enum sql_dialect dialect)
{
    if (*at == '\'' || (*at == '"' && dialect == SQL_MYSQL)) {
        return skip_quoted(at, dialect == SQL_MYSQL);
    }
    if (dialect != SQL_POSTGRESQL) {
        return at;
    }
    if ((*at == 'E' || *at == 'e') && at[1] == '\'') {
        return skip_quoted(at + 1, true);
    }
    return *at == '$' ? skip_dollars(at) : at;
}

static const char *skip_name(const char *at, enum sql_dialect dialect)
{
    if (*at == '[' && dialect == SQL_SQLITE) {
        const char *closing = strchr(at, ']');
        return closing == NULL ? NULL : closing + 1;
    }
    return *at == '"' || (*at == '`' && dialect != SQL_POSTGRESQL) ? skip_quoted(at, false) : at;
}

/* Only in SQLite may a word begin with a dollar sign. */
static const char *skip_word(const char *at, enum sql_dialect dialect)
{
    const char *end = at;
    while (leat_sql_is_name(*end) || (*end & 0x80) != 0 ||
           (*end == '$' && (end > at || dialect == SQL_SQLITE))) {
        end++;
    }
    return end;
}

static size_t symbol_size(const char *at)
{
    static const char *const symbols[] = {"->>", "<=>", "->", "<=", ">=", "<>", "!=", "==",
                                          "||",  "::",  ":=", "=>", "@>", "<<", ">>", "#>"};
    for (size_t i = 0; i < sizeof symbols / sizeof *symbols; i++) {
        if (*at == *symbols[i] && strncmp(at, symbols[i], strlen(symbols[i])) == 0) {
            return strlen(symbols[i]);
        }
    }
    return *at != 0;
}

struct sql_token leat_sql_token(const char *at, enum sql_dialect dialect)
{
    static const struct {
        enum sql_kind kind;
        const char *(*skip)(const char *, enum sql_dialect);
    } kinds[] = {{SQL_SPACE, skip_space},
                 {SQL_STRING, skip_string},
                 {SQL_NAME, skip_name},
                 {SQL_WORD, skip_word}};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const char *end = kinds[i].skip(at, dialect);
        if (end != at) {
            size_t size = end == NULL ? strlen(at) : (size_t)(end - at);
            return (struct sql_token){kinds[i].kind, at, size, .unclosed = end == NULL};
        }
    }
    if (*at == ':' && leat_sql_is_name(at[1]) && (at[1] < '0' || at[1] > '9')) {
        return (struct sql_token){SQL_PARAMETER, at, 1};
    }
    return (struct sql_token){*at == 0 ? SQL_END : SQL_SYMBOL, at, symbol_size(at)};
}

struct sql_token leat_sql_next(const char *at, enum sql_dialect dialect)
{
    struct sql_token token = leat_sql_token(at, dialect);
    while (token.kind == SQL_SPACE) {
        token = leat_sql_token(token.text + token.size, dialect);
    }
    return token;
}

bool leat_sql_is_one_of(const char *text, size_t size, const char *words)
{
    while (*words != 0) {
        size_t word = strcspn(words, " ");
        if (word == size && strncasecmp(text, words, size) == 0) {
            return true;
        }
        words += word + (words[word] == ' ');
    }
    return false;
}

char *leat_sql_unquote(const char *text, size_t size, char quote)
{
    char *name = calloc(size + 1, 1);
    for (size_t from = 0, to = 0; name != NULL && from < size;
         from += text[from] == quote ? 2 : 1) {
        name[to++] = text[from];
    }
    return name;
}

bool leat_sql_is_among(const char *text, const char *words)
{
    return leat_sql_is_one_of(text, strlen(text), words);
}
