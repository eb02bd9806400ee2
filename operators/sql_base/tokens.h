/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tokens of a statement over a record. They are those of the lexer (record/sql_lexer.h), but a
 * whole path or number is one, and each knows the clause that it stands in.
 */
#ifndef LEAT_OPERATORS_TOKENS_H
#define LEAT_OPERATORS_TOKENS_H

#include <stdbool.h>
#include <stddef.h>

enum token_kind {
    TOKEN_END,
    TOKEN_NAME, /* a keyword or a name, also in quotes */
    TOKEN_PATH, /* a name with further steps: `r.value`, `order.items[0]."unit price"` */
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_PARAMETER,
    TOKEN_ARROW,
    TOKEN_OTHER
};

enum clause {
    CLAUSE_OTHER,
    CLAUSE_COLUMNS,
    CLAUSE_FROM, /* Its names are those of tables. */
    CLAUSE_ON,
    CLAUSE_WHERE /* or HAVING */
};

struct token {
    enum token_kind kind;
    const char *at;
    int size;
    enum clause clause; /* Brackets inherit it, unless they hold a query or a table's arguments. */
    const struct token *select;  /* the SELECT that it belongs to, or NULL */
    const struct token *bracket; /* the "(" that it stands in, or NULL */
    bool in_query;               /* No bracket of an expression is open within its query. */
    bool starts_column;
};

/** The tokens from index 1 on, between two of kind TOKEN_END. Free it. NULL if memory is short. */
struct token *tokens_read(const char *sql);
/** Whether the token is that text, in any case. */
bool token_is(const struct token *token, const char *text);
/** The same for one of the words in a list with single blanks. */
bool token_is_one_of(const struct token *token, const char *words);
/** The token behind the result column that begins with `start`. */
const struct token *token_column_end(const struct token *start);

/** A name without its quotes, or an index without its brackets. */
struct step {
    const char *at;
    int size;
    char quote; /* the closing one, which is doubled within the name, or 0 */
    bool is_index;
};

/** Takes the next step of a name, path or string. `*at` is NULL at first. False at the end. */
bool token_step(const struct token *token, const char **at, struct step *step);
struct step token_first_step(const struct token *token);
struct step token_last_step(const struct token *token);
/** Whether the step is one of the names in a list with single blanks, in any case. */
bool step_is_one_of(struct step step, const char *names);
/** The name with its doubled quotes undone. Free it. NULL if memory is short. */
char *step_name(struct step step);

#endif
