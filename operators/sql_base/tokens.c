/* SPDX-License-Identifier: Apache-2.0 */
#include "tokens.h"

#include "record/sql_lexer.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DIGITS "0123456789"

static bool is_digit(char byte)
{
    return byte >= '0' && byte <= '9';
}

static const char *skip_space(const char *at)
{
    return leat_sql_next(at, SQL_SQLITE).text;
}

static const char *skip_word(const char *at)
{
    struct sql_token word = leat_sql_token(at, SQL_SQLITE);
    return word.kind == SQL_WORD ? at + word.size : at;
}

/* The lexer gives a number in pieces: words, a point and the sign of an exponent. */
static const char *skip_number(const char *at)
{
    at += strspn(at, DIGITS "_");
    if (*at == '.') {
        at += 1 + strspn(at + 1, DIGITS "_");
    }
    bool signed_exponent = (*at | 0x20) == 'e' && (at[1] == '+' || at[1] == '-') && is_digit(at[2]);
    return skip_word(signed_exponent ? at + 2 : at);
}

/* ---- Steps. These functions return the end of the step, or NULL if there is none. ---- */

/* `quoted` is the kind of token in quotes that counts as a name. */
static const char *take_name(const char *at, enum sql_kind quoted, struct step *step)
{
    struct sql_token name = leat_sql_token(at, SQL_SQLITE);
    if (name.kind == quoted && !name.unclosed) {
        *step = (struct step){.at = at + 1, .size = (int)name.size - 2, .quote = at[name.size - 1]};
    } else if (name.kind == SQL_WORD && !is_digit(*at)) {
        *step = (struct step){.at = at, .size = (int)name.size};
    } else {
        return NULL;
    }
    return at + name.size;
}

static const char *take_further_step(const char *at, struct step *step)
{
    size_t digits = *at == '[' ? strspn(at + 1, DIGITS) : 0;
    if (digits > 0 && at[1 + digits] == ']') {
        *step = (struct step){.at = at + 1, .size = (int)digits, .is_index = true};
        return at + digits + 2;
    }
    at = skip_space(at);
    return *at == '.' ? take_name(skip_space(at + 1), SQL_NAME, step) : NULL;
}

bool token_step(const struct token *token, const char **at, struct step *step)
{
    if (*at == NULL) {
        *at = take_name(token->at, token->kind == TOKEN_STRING ? SQL_STRING : SQL_NAME, step);
    } else {
        *at = *at < token->at + token->size ? take_further_step(*at, step) : NULL;
    }
    return *at != NULL;
}

struct step token_first_step(const struct token *token)
{
    struct step step = {.at = ""};
    const char *at = NULL;
    (void)token_step(token, &at, &step);
    return step;
}

struct step token_last_step(const struct token *token)
{
    struct step step = {.at = ""}, last = step;
    for (const char *at = NULL; token_step(token, &at, &step);) {
        last = step;
    }
    return last;
}

bool step_is_one_of(struct step step, const char *names)
{
    return leat_sql_is_one_of(step.at, (size_t)step.size, names);
}

char *step_name(struct step step)
{
    return leat_sql_unquote(step.at, (size_t)step.size, step.quote);
}

/* ---- Tokens ---- */

bool token_is(const struct token *token, const char *text)
{
    size_t size = (size_t)token->size;
    return size == strlen(text) && strncasecmp(token->at, text, size) == 0;
}

bool token_is_one_of(const struct token *token, const char *words)
{
    return leat_sql_is_one_of(token->at, (size_t)token->size, words);
}

static struct token token_of(enum token_kind kind, const char *at, const char *end)
{
    return (struct token){.kind = kind, .at = at, .size = (int)(end - at)};
}

static struct token take(const char *at)
{
    struct sql_token first = leat_sql_token(at, SQL_SQLITE);
    const char *end = at + first.size;
    struct step step;
    if (is_digit(*at) || (*at == '.' && is_digit(at[1]))) {
        return token_of(TOKEN_NUMBER, at, skip_number(at));
    }
    if ((*at | 0x20) == 'x' && at[1] == '\'') { /* a BLOB */
        return token_of(TOKEN_OTHER, at, end + leat_sql_token(end, SQL_SQLITE).size);
    }
    if (strchr("?:@#", *at) != NULL || (*at == '$' && first.size > 1)) {
        return token_of(TOKEN_PARAMETER, at, skip_word(at + 1));
    }
    if (first.unclosed || first.kind == SQL_SYMBOL) {
        return token_of(*at == '-' && first.size > 1 ? TOKEN_ARROW : TOKEN_OTHER, at, end);
    }
    enum token_kind kind = first.kind == SQL_STRING ? TOKEN_STRING : TOKEN_NAME;
    for (const char *further;
         kind != TOKEN_STRING && (further = take_further_step(end, &step)) != NULL;) {
        kind = TOKEN_PATH;
        end = further;
    }
    return token_of(kind, at, end);
}

/* ---- Clauses ---- */

/* The clause that holds from this token of a query on. */
static enum clause clause_from(const struct token *token, enum clause before)
{
    if (token_is(token, "from") && !token_is(token - 1, "distinct")) {
        return CLAUSE_FROM;
    }
    if (token_is_one_of(token, "where having")) {
        return CLAUSE_WHERE;
    }
    if (before == CLAUSE_FROM && token_is(token, "on")) {
        return CLAUSE_ON;
    }
    if (before == CLAUSE_ON && token_is_one_of(token, ", join")) {
        return CLAUSE_FROM;
    }
    /* WINDOW is also a name. */
    bool window = token_is(token, "window") && token[1].kind == TOKEN_NAME &&
                  !token_is_one_of(token + 1, "end isnull notnull") && token_is(token + 2, "as");
    bool other = window || token_is_one_of(token, "group order limit union intersect except ;");
    return other ? CLAUSE_OTHER : before;
}

static void place(struct token *token)
{
    const struct token *before = token - 1;
    if (token_is(token, ")") && !token_is(before, "(") && before->bracket != NULL) {
        before = before->bracket;
    }
    token->clause = before->clause;
    token->select = before->select;
    token->bracket = before->bracket;
    token->in_query = before->in_query;
    if (token_is(token, ")")) {
        return;
    }
    if (token_is(before, "(")) {
        token->bracket = before;
        token->in_query = before->clause == CLAUSE_FROM &&
                          token_is_one_of(before - 1, "from join , (") &&
                          !token_is_one_of(token, "with values");
        if (before->clause == CLAUSE_FROM && !token->in_query) {
            token->clause = CLAUSE_OTHER;
        }
    }
    if (token_is(token, "select")) {
        token->clause = CLAUSE_COLUMNS;
        token->select = token;
        token->in_query = true;
    } else if (token->in_query) {
        token->clause = clause_from(token, token->clause);
        bool first = before == token->select
                         ? !token_is_one_of(token, "distinct all")
                         : before - 1 == token->select && token_is_one_of(before, "distinct all");
        token->starts_column = token->clause == CLAUSE_COLUMNS && (first || token_is(before, ","));
    }
}

const struct token *token_column_end(const struct token *start)
{
    const struct token *token = start + 1;
    for (; token->kind != TOKEN_END; token++) {
        if (token->bracket == start->bracket
                ? token->clause != CLAUSE_COLUMNS || token_is(token, ",")
                : start->bracket != NULL && token->bracket == start->bracket->bracket) {
            break;
        }
    }
    return token;
}

struct token *tokens_read(const char *sql)
{
    struct token *tokens = calloc(strlen(sql) + 2, sizeof *tokens), *last = tokens;
    if (tokens == NULL) {
        return NULL;
    }
    tokens->at = sql;
    for (sql = skip_space(sql); *sql != 0;) {
        *++last = take(sql);
        sql = skip_space(sql + last->size);
    }
    last[1].at = sql;
    for (struct token *token = tokens + 1; token <= last; token++) {
        place(token);
    }
    return tokens;
}
