/* SPDX-License-Identifier: Apache-2.0 */
/* Splits the text of a statement into tokens, by the rules of each database. */
#ifndef LEAT_OUTLETS_LEXER_H
#define LEAT_OUTLETS_LEXER_H

#include <stdbool.h>
#include <stddef.h>

enum query_dialect {
    QUERY_POSTGRESQL, /* $1, $2 */
    QUERY_MYSQL,      /* ? */
    QUERY_SQLITE      /* ? */
};

enum token_kind {
    TOKEN_END,
    TOKEN_SPACE,     /* white space or a comment */
    TOKEN_WORD,      /* a keyword, a plain name or digits */
    TOKEN_NAME,      /* a name in quotes */
    TOKEN_STRING,    /* a text in quotes */
    TOKEN_PARAMETER, /* the colon that begins a parameter */
    TOKEN_SYMBOL
};

struct token {
    enum token_kind kind;
    const char *text;
    size_t size;
};

/** The token that begins at `at`. Only TOKEN_END is empty. */
struct token token_read(const char *at, enum query_dialect dialect);
/** Whether the byte is an ASCII letter, a digit or an underscore. */
bool token_is_name(char c);

#endif
