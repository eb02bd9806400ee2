/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lexer of SQL, by the rules of each database. All code that reads SQL takes its tokens from
 * here. It takes any text, and leaves it to the database to check the syntax.
 *
 * The stored hash of `by` is made of the tokens of SQL_SQLITE (topology/by_hash.c).
 */
#ifndef LEAT_RECORD_SQL_LEXER_H
#define LEAT_RECORD_SQL_LEXER_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

enum sql_dialect { SQL_POSTGRESQL, SQL_MYSQL, SQL_SQLITE };

enum sql_kind {
    SQL_END,
    SQL_SPACE,     /* white space or a comment */
    SQL_WORD,      /* a keyword, a plain name or digits */
    SQL_NAME,      /* a name in quotes */
    SQL_STRING,    /* a text in quotes */
    SQL_PARAMETER, /* the colon that begins a parameter */
    SQL_SYMBOL
};

struct sql_token {
    enum sql_kind kind;
    const char *text;
    size_t size;
    bool unclosed; /* The text ends within its quotes. */
};

/** The token that begins at `at`. Only SQL_END is empty. */
struct sql_token leat_sql_token(const char *at, enum sql_dialect dialect);
/** The first token from `at` on that is no SQL_SPACE. */
struct sql_token leat_sql_next(const char *at, enum sql_dialect dialect);
/** Whether the text is one of the words in a list with single blanks, in any case. */
bool leat_sql_is_one_of(const char *text, size_t size, const char *words);
/** The same for a text that ends with NUL. */
bool leat_sql_is_among(const char *text, const char *words);
/** Copies what stands between quotes, in which the closing `quote` is doubled. Free the copy. NULL
 *  if memory is short. */
char *leat_sql_unquote(const char *text, size_t size, char quote);

/** Whether the token is only the start of an array that has brackets within it. */
static inline bool leat_sql_opens_nested(struct sql_token token)
{
    return *token.text == '[' && memchr(token.text + 1, '[', token.size - 1) != NULL;
}

/** Whether the byte is an ASCII letter, a digit or an underscore. */
static inline bool leat_sql_is_name(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

#endif
