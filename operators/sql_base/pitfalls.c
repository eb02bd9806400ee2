/* SPDX-License-Identifier: Apache-2.0 */
#include "pitfalls.h"

#include "record/utf8.h"

#include <string.h>

#define ARITHMETIC "+ - * / %"
#define ORDER "< <= > >= between"
#define EQUALITY "= == != <> is"
/* These bind more tightly than a product. */
#define JOINERS "|| -> ->> collate"

/* ---- Operands. A primary is a name, a literal, a call, a bracket or a CASE. ---- */

/* SQLite takes most of its other keywords as names too. */
static bool is_keyword(const struct draft *draft, const struct token *token)
{
    return draft_mark(draft, token)->field < 0 &&
           token_is_one_of(token, "select distinct all from where on having by limit and or not is "
                                  "in like glob regexp between escape collate as case when then "
                                  "else end isnull notnull exists");
}

static bool ends_operand(const struct draft *draft, const struct token *token)
{
    return token_is_one_of(token, ") end") ||
           (token->kind >= TOKEN_NAME && token->kind <= TOKEN_NUMBER && !is_keyword(draft, token));
}

/* The other end of the bracket or CASE at the token if it lies in this direction, else the
 * token. */
static const struct token *partner(const struct draft *draft, const struct token *token, int step)
{
    const struct token *other = token;
    for (int depth = 0; other->kind != TOKEN_END; other += step) {
        bool is_end = token_is(other, "end") && ends_operand(draft, other - 1);
        depth += token_is_one_of(other, "( case") - (token_is(other, ")") || is_end);
        if (depth * step <= 0) {
            return other;
        }
    }
    return token;
}

/* The right operand of the sign of a product. */
static struct span operand_after(const struct draft *draft, const struct token *sign)
{
    const struct token *last = sign;
    do {
        do {
            last++;
        } while (token_is_one_of(last, "+ - ~") || token_is_one_of(last, JOINERS));
        last = partner(draft, last + (last->kind == TOKEN_NAME && token_is(last + 1, "(")), 1);
    } while (token_is_one_of(last + 1, JOINERS));
    return (struct span){sign + 1, last};
}

/* The left operand of the sign of a product, which is all of the product so far. */
static struct span product_before(const struct draft *draft, const struct token *sign)
{
    const struct token *first = sign + 1;
    do {
        first = partner(draft, first - 2, -1);
        first -=
            token_is(first, "(") && first[-1].kind == TOKEN_NAME && !is_keyword(draft, first - 1);
        while (token_is_one_of(first - 1, "+ - ~") && !ends_operand(draft, first - 2)) {
            first--;
        }
    } while (token_is_one_of(first - 1, "* / % " JOINERS));
    return (struct span){first, sign - 1};
}

/* ---- Division ---- */

static bool is_decimal(const struct token *token)
{
    size_t digits = strspn(token->at, "0123456789_");
    return token->kind == TOKEN_NUMBER && digits < (size_t)token->size &&
           strchr(".eE", token->at[digits]) != NULL;
}

/* Whether the span has a decimal literal or a CAST, by which its author has chosen a type. */
static bool chooses_type(struct span span)
{
    for (const struct token *token = span.first; token <= span.last; token++) {
        if (is_decimal(token) || (token_is(token, "cast") && token_is(token + 1, "("))) {
            return true;
        }
    }
    return false;
}

static bool is_in_cast(const struct token *token)
{
    while (token->bracket != NULL && !token_is(token->bracket - 1, "cast")) {
        token = token->bracket;
    }
    return token->bracket != NULL;
}

/* The star of count(*) stands for columns. */
static bool has_field_or_column(const struct draft *draft, struct span span)
{
    for (const struct token *token = span.first; token <= span.last; token++) {
        bool is_name = (token->kind == TOKEN_NAME || token->kind == TOKEN_PATH) &&
                       !is_keyword(draft, token) && !token_is_one_of(token, "null true false") &&
                       !token_is(token + 1, "(") && !token_is(token - 1, "collate");
        if (is_name || (token_is(token, "*") && token_is(token - 1, "("))) {
            return true;
        }
    }
    return false;
}

static void check_division(struct draft *draft, const struct token *slash)
{
    struct span divisor = operand_after(draft, slash);
    struct span whole = {product_before(draft, slash).first, divisor.last};
    if (is_in_cast(slash) || chooses_type(whole)) {
        return;
    }
    for (const struct token *token = whole.first; token <= whole.last; token++) {
        draft_mark(draft, token)->divided = true;
    }
    if (!has_field_or_column(draft, divisor)) {
        return;
    }
    char text[128], id[512];
    int size = (int)(whole.last->at + whole.last->size - whole.first->at);
    (void)snprintf(text, sizeof text, "%.*s", size, whole.first->at);
    text[leat_utf8_prefix(text, strlen(text))] = 0;
    (void)snprintf(id, sizeof id, "division:%.300s:%s", draft->label, text);
    bool fits = (size_t)size < sizeof text && strpbrk(text, "\r\n") == NULL;
    for (char *at = text; (at = strpbrk(at, "\r\n")) != NULL;) {
        *at = ' ';
    }
    leat_warn_once(
        draft->ctx, id,
        "%s: in the division %s%s, whole numbers divide without a fraction, and 41.0 may "
        "come as 41; write 1.0 * %s to keep the fraction, or CAST(%s AS INTEGER) to "
        "drop it",
        draft->label, text, (size_t)size < sizeof text ? "" : "...", fits ? text : "a / b",
        fits ? text : "a / b");
}

/* ---- Queries that need several records ---- */

static bool is_from_record_alone(const struct token *select)
{
    const struct token *from = select;
    while (from->kind != TOKEN_END && (from->select != select || from->clause != CLAUSE_FROM)) {
        from++;
    }
    if (from->kind == TOKEN_END || !step_is_one_of(token_last_step(from + 1), "record")) {
        return false;
    }
    const struct token *after = from + 2 + token_is(from + 2, "as");
    after += after->kind == TOKEN_NAME && after->clause == CLAUSE_FROM;
    return after->kind == TOKEN_END || token_is(after, ")") || after->clause != CLAUSE_FROM;
}

/* With more arguments than one, min and max are plain functions. */
static bool has_one_argument(const struct token *name)
{
    const struct token *token = name + 2;
    while (token->kind != TOKEN_END && token->bracket != name->bracket &&
           (token->bracket != name + 1 || !token_is(token, ","))) {
        token++;
    }
    return !token_is(token, ",");
}

/* What needs several records from this token on, or NULL. */
static const char *need_of_records(const struct token *token)
{
    if (token_is(token, "group") && token_is(token + 1, "by")) {
        return "GROUP BY";
    }
    if (token_is(token, "distinct") && token - 1 == token->select) {
        return "SELECT DISTINCT";
    }
    if (token_is(token, "over") && token_is(token - 1, ")") &&
        (token_is(token + 1, "(") ||
         (token[1].kind == TOKEN_NAME && !token_is(token + 1, "from")))) {
        return "a window function";
    }
    bool aggregates =
        token_is(token + 1, "(") &&
        (token_is_one_of(token, "count sum total avg group_concat string_agg json_group_array "
                                "json_group_object jsonb_group_array jsonb_group_object median "
                                "percentile percentile_cont percentile_disc") ||
         (token_is_one_of(token, "min max") && has_one_argument(token)));
    return aggregates ? "an aggregate function" : NULL;
}

static void check_query(const struct draft *draft, const struct token *token)
{
    const char *need = token->select == NULL ? NULL : need_of_records(token);
    if (need != NULL && is_from_record_alone(token->select)) {
        char id[512];
        (void)snprintf(id, sizeof id, "one_record:%.300s", draft->label);
        leat_warn_once(draft->ctx, id,
                       "%s: the query has %s, but SQL sees one record at a time; use the operator "
                       "aggregate for totals and ranks, sql_keyed with before for a key's earlier "
                       "records, or distinct to drop duplicates",
                       draft->label, need);
    }
}

void pitfalls_warn(struct draft *draft)
{
    for (const struct token *token = draft->tokens + 1; token->kind != TOKEN_END; token++) {
        if (token_is(token, "/")) {
            check_division(draft, token);
        }
        check_query(draft, token);
    }
}

/* ---- Strings ---- */

/* Whether a number literal, with or without a sign, begins at the token. */
static bool begins_number(const struct token *token)
{
    return token[token_is_one_of(token, "+ -")].kind == TOKEN_NUMBER;
}

/* A list that also has strings allows for both types. */
static bool is_list_of_numbers(const struct token *open)
{
    const struct token *token = open + 1;
    while (token_is(open, "(") &&
           (token->kind == TOKEN_NUMBER || token_is_one_of(token, ", + -"))) {
        token++;
    }
    return token > open + 1 && token_is(token, ")");
}

/* The BETWEEN that an AND belongs to, or else the token itself. */
static const struct token *between_of(const struct draft *draft, const struct token *token)
{
    if (!token_is(token, "and")) {
        return token;
    }
    const struct token *other = token;
    do {
        other = partner(draft, other - 1, -1);
    } while (other->kind != TOKEN_END && other != token->bracket &&
             !token_is_one_of(other, "between and"));
    return token_is(other, "between") ? other : token;
}

/* What the comparison on the left of an operand makes of a string. `sign` stands before it. */
static unsigned compared_before(const struct draft *draft, const struct token *sign)
{
    sign = between_of(draft, sign - (token_is(sign, "not") && token_is(sign - 1, "is")));
    if (!token_is_one_of(sign, ORDER " " EQUALITY)) {
        return 0;
    }
    const struct token *other = sign - 1 - token_is(sign - 1, "not");
    if (other->kind == TOKEN_NUMBER) {
        return HOLDS_STRING;
    }
    return (token_is_one_of(sign, ORDER) ? HOLDS_NUMBER_IN_STRING : 0) |
           (token_is(other, "timestamp") ? HOLDS_DATE_IN_STRING : 0);
}

/* The same on its right. `CASE x WHEN 1` compares too. */
static unsigned compared_after(struct span operand)
{
    const struct token *sign = operand.last + 1 + token_is(operand.last + 1, "not");
    if (token_is(sign, "in")) {
        return is_list_of_numbers(sign + 1) ? HOLDS_STRING : 0;
    }
    if (!token_is_one_of(sign, ORDER " " EQUALITY) && !token_is(operand.first - 1, "case")) {
        return 0;
    }
    const struct token *other = sign + 1 + token_is(sign + 1, "not");
    if (begins_number(other)) {
        return HOLDS_STRING;
    }
    return (token_is_one_of(sign, ORDER) ? HOLDS_NUMBER_IN_STRING : 0) |
           (token_is(other, "timestamp") ? HOLDS_DATE_IN_STRING : 0);
}

unsigned pitfalls_of_field(const struct draft *draft, struct span field)
{
    unsigned wanted = draft_mark(draft, field.first)->divided ? HOLDS_NUMBER : 0;
    while (token_is(field.first - 1, "(") && token_is(field.last + 1, ")") &&
           (field.first[-2].kind != TOKEN_NAME || is_keyword(draft, field.first - 2))) {
        field = (struct span){field.first - 1, field.last + 1};
    }
    const struct token *before = field.first - 1, *after = field.last + 1;
    if (token_is_one_of(before, JOINERS " & | << >> ~") ||
        token_is_one_of(after, JOINERS " & | << >>")) {
        return wanted;
    }
    /* Arithmetic binds more tightly than a comparison, and reads a number in a string rightly. */
    if (token_is_one_of(before, ARITHMETIC) || token_is_one_of(after, ARITHMETIC)) {
        return wanted | HOLDS_DATE_IN_STRING;
    }
    return wanted | compared_before(draft, before) | compared_after(field);
}
