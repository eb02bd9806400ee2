/* SPDX-License-Identifier: Apache-2.0 */
/* Cuts a statement into tokens, finely enough to find where it reads JSON. */
#ifndef LEAT_OPERATORS_TOKENS_H
#define LEAT_OPERATORS_TOKENS_H

#include <stdbool.h>
#include <stddef.h>

enum token_kind { TOKEN_END, TOKEN_WORD, TOKEN_STRING, TOKEN_ARROW, TOKEN_OTHER };

/** A word is a keyword, a number or a name, also in quotes. */
struct token {
    enum token_kind kind;
    const char *at;
    int size;
};

/** The tokens from index 1 on, between two of kind TOKEN_END. Free it. NULL if memory is short. */
struct token *tokens_read(const char *sql);
/** Whether the token is that text, in any case. */
bool token_is(const struct token *token, const char *text);
/** The first token of the name that ends with `last`, such as `r.value`. */
const struct token *token_name_start(const struct token *last);

#endif
