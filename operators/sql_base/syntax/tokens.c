/* SPDX-License-Identifier: Apache-2.0 */
#include "tokens.h"

#include "record/ascii.h"
#include "record/sql_lexer.h"
#include "record/sql_reserved.h"

#include <sqlite3.h>
#include <string.h>
#include <strings.h>

#define DIGITS "0123456789"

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
    bool signed_exponent =
        (*at | 0x20) == 'e' && (at[1] == '+' || at[1] == '-') && ascii_is_digit(at[2]);
    return skip_word(signed_exponent ? at + 2 : at);
}

/* ---- Steps. These functions return the end of the step, or NULL if there is none. ---- */

static const char *take_name(const char *at, struct step *step)
{
    struct sql_token name = leat_sql_token(at, SQL_SQLITE);
    if ((name.kind == SQL_NAME || name.kind == SQL_STRING) && !name.unclosed) {
        *step = (struct step){.at = at + 1, .size = (int)name.size - 2, .quote = at[name.size - 1]};
    } else if (name.kind == SQL_WORD && !ascii_is_digit(*at)) {
        *step = (struct step){.at = at, .size = (int)name.size};
    } else {
        return NULL;
    }
    return at + name.size;
}

static const char *take_further_step(const char *at, struct step *step)
{
    if (*at != '[') {
        at = skip_space(at);
        return *at == '.' ? take_name(skip_space(at + 1), step) : NULL;
    }
    *step = (struct step){.at = at + 1, .size = (int)strspn(at + 1, DIGITS), .is_index = true};
    const char *end = at[1] == '\'' ? take_name(at + 1, step) : step->at + step->size;
    return end != NULL && end > at + 1 && *end == ']' ? end + 1 : NULL;
}

bool token_step(struct token token, const char **at, struct step *step)
{
    if (*at == NULL) {
        *at = take_name(token.at, step);
    } else {
        *at = *at < token.at + token.size ? take_further_step(*at, step) : NULL;
    }
    return *at != NULL;
}

struct step token_first_step(struct token token)
{
    struct step step = {.at = ""};
    const char *at = NULL;
    (void)token_step(token, &at, &step);
    return step;
}

struct step token_last_step(struct token token)
{
    struct step step = {.at = ""}, last = step;
    for (const char *at = NULL; token_step(token, &at, &step);) {
        last = step;
    }
    return last;
}

bool step_is(struct step step, const char *names)
{
    return leat_sql_is_one_of(step.at, (size_t)step.size, names);
}

/* ---- Tokens ---- */

bool token_is(struct token token, const char *words)
{
    return leat_sql_is_one_of(token.at, (size_t)token.size, words);
}

bool token_is_reserved(struct token token)
{
    return token.kind == TOKEN_NAME && sqlite3_keyword_check(token.at, token.size) != 0 &&
           token_is(token, SQL_RESERVED_WORDS);
}

static struct token token_of(enum token_kind kind, const char *at, const char *end)
{
    return (struct token){kind, at, (int)(end - at)};
}

static struct token extend_to_path(struct token token, bool subscripts)
{
    const char *end = token.at + token.size;
    struct step step;
    /* ARRAY[7] is an array, but array[7] is an item of a field. */
    bool is_array = token_is(token, "array") && *end == '[' &&
                    (end[1] == '\'' || strncmp(token.at, "ARRAY", strlen("ARRAY")) == 0);
    if (is_array || (*end == '[' && token.kind == TOKEN_STRING)) {
        return token;
    }
    while ((subscripts || *end != '[') && (end = take_further_step(end, &step)) != NULL) {
        token = token_of(TOKEN_PATH, token.at, end);
    }
    return token;
}

static struct token read_escaped(const char *start)
{
    const char *at = start + strlen("E'");
    while (*at != 0 && (*at != '\'' || at[1] == '\'')) {
        at += (*at == '\\' || *at == '\'') && at[1] != 0 ? 2 : 1;
    }
    return token_of(*at == 0 ? TOKEN_UNCLOSED : TOKEN_ESCAPED, start, at + (*at != 0));
}

/* Returns the size of an operator that the lexer gives in pieces, or 0. */
static size_t size_of_operator(const char *at)
{
    static const char *const operators[] = {"?|", "?&", "<@", "&&", "//", "#>>"};
    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++) {
        size_t size = strlen(operators[i]);
        if (strncmp(at, operators[i], size) == 0 && at[size] != '*') {
            return size;
        }
    }
    return 0;
}

struct token token_read(const char *at, bool subscripts)
{
    struct sql_token first = leat_sql_next(at, SQL_SQLITE);
    at = first.text;
    const char *end = at + first.size;
    if (first.kind == SQL_END || first.unclosed) {
        return token_of(first.unclosed ? TOKEN_UNCLOSED : TOKEN_END, at, end);
    }
    if (ascii_is_digit(*at) || (*at == '.' && ascii_is_digit(at[1]))) {
        return token_of(TOKEN_NUMBER, at, skip_number(at));
    }
    if ((*at | 0x20) == 'x' && at[1] == '\'') {
        struct sql_token digits = leat_sql_token(end, SQL_SQLITE);
        return token_of(digits.unclosed ? TOKEN_UNCLOSED : TOKEN_BLOB, at, end + digits.size);
    }
    if ((*at | 0x20) == 'e' && at[1] == '\'') {
        return read_escaped(at);
    }
    if (size_of_operator(at) > 0) {
        return token_of(TOKEN_SYMBOL, at, at + size_of_operator(at));
    }
    if (*at == '?' || (strchr(":@#$", *at) != NULL && skip_word(at + 1) > at + 1)) {
        return token_of(TOKEN_PARAMETER, at, skip_word(at + 1));
    }
    if (first.kind == SQL_SYMBOL) {
        end += *at == '!' && *end == '~' && first.size == 1;
        return token_of(TOKEN_SYMBOL, at, end + (end[-1] == '~' && *end == '*'));
    }
    return extend_to_path(token_of(first.kind == SQL_STRING ? TOKEN_STRING : TOKEN_NAME, at, end),
                          subscripts);
}

/* `value.a` and `a` name the same field. */
static struct token without_root(struct token token)
{
    const int size = (int)strlen("value.");
    if (token.kind != TOKEN_PATH || strncmp(token.at, "value.", (size_t)size) != 0) {
        return token;
    }
    struct token rest = {TOKEN_PATH, token.at + size, token.size - size};
    return step_is(token_first_step(rest), "key value timestamp topic partition offset") ? token
                                                                                         : rest;
}

bool tokens_are_equal(leat_bytes a, leat_bytes b)
{
    const char *a_end = (const char *)a.data + a.size, *b_end = (const char *)b.data + b.size;
    struct token x = token_read(a.data, true), y = token_read(b.data, true);
    bool is_type = false;
    while (x.at < a_end && y.at < b_end) {
        struct token next = token_read(x.at + x.size, true);
        bool ignores_case =
            x.kind == TOKEN_NAME && (is_type || token_is_reserved(x) || token_is(next, "("));
        x = without_root(x);
        y = without_root(y);
        if (x.size != y.size ||
            (ignores_case ? strncasecmp : strncmp)(x.at, y.at, (size_t)x.size) != 0) {
            return false;
        }
        is_type = token_is(x, "as ::");
        x = next;
        y = token_read(y.at + y.size, true);
    }
    return x.at >= a_end && y.at >= b_end;
}
