/* SPDX-License-Identifier: Apache-2.0 */
#include "evaluate.h"

#include "checks.h"
#include "functions/arguments.h"
#include "functions/arithmetic.h"
#include "functions/compare.h"
#include "functions/table.h"
#include "list_index.h"
#include "lost_kinds.h"
#include "values/long_decimals.h"
#include "values/sqlite_values.h"

#include <math.h>
#include <string.h>

static inline bool give_boolean(struct sql_value *value, bool truth)
{
    value->kind = KIND_BOOLEAN;
    value->integer = truth;
    return true;
}

static inline bool give_null(struct sql_value *value)
{
    value->kind = KIND_NULL;
    return true;
}

/* Computes an operand into the node's own `value`, where a constant is already. */
static inline bool compute(struct node *node, struct database *database)
{
    return node_is_constant(node) || evaluate(node, database, &node->value);
}

/* ---- Leaves ---- */

static bool evaluate_constant(struct node *node, struct database *database, struct sql_value *value)
{
    (void)database;
    *value = node->value;
    return true;
}

static inline bool find_field(struct node *node, struct database *database)
{
    const char *wrong = record_table_field(database, node->field, &database->found);
    return wrong == NULL || sql_fail(&database->context, "%s", wrong);
}

static bool evaluate_field(struct node *node, struct database *database, struct sql_value *value)
{
    if (!find_field(node, database)) {
        return false;
    }
    const struct leat_json_pick *pick = database->found;
    if (pick == NULL) {
        return give_null(value);
    }
    if (pick->value.kind == LEAT_JSON_NUMBER &&
        sql_read_integer(pick->value.text, &value->integer)) {
        value->kind = KIND_INTEGER;
        return true;
    }
    if (database->context.wants_digits && pick->value.kind == LEAT_JSON_NUMBER) {
        return sql_carried_of_json(&database->context, &pick->value, true, value);
    }
    return sql_value_of_json(&database->context, &pick->value, pick->spaced, value);
}

static bool evaluate_carried_field(struct node *node, struct database *database,
                                   struct sql_value *value)
{
    if (!evaluate_field(node, database, value)) {
        return false;
    }
    bool may_be_numeral =
        value->kind == KIND_REAL || (value->kind == KIND_INTEGER && value->integer == 0);
    if (may_be_numeral && sql_is_numeral(database->found->value.text)) {
        *value = (struct sql_value){KIND_JSON, .text = database->found->value.text};
    }
    return true;
}

static bool evaluate_field_bytes(struct node *node, struct database *database,
                                 struct sql_value *value)
{
    if (!find_field(node, database)) {
        return false;
    }
    const struct leat_json_pick *pick = database->found;
    if (pick == NULL) {
        return give_null(value);
    }
    *value = sql_text(pick->value.text.data, pick->value.text.size);
    return !pick->value.escaped ||
           sql_value_of_json(&database->context, &pick->value, false, value);
}

static bool evaluate_part(struct node *node, struct database *database, struct sql_value *value)
{
    record_table_part(&database->row, (enum record_part)node->operation, node->as_bytes, value);
    return true;
}

static bool evaluate_carried_part(struct node *node, struct database *database,
                                  struct sql_value *value)
{
    record_table_carry(database, (enum record_part)node->operation, node->carries, value);
    return true;
}

/* Makes of the JSON that `->` gave what `->>` or json_extract would give, or a numeral. */
static bool read_arrow(const struct node *node, struct sql_context *context,
                       struct sql_value *value)
{
    const char *text = value->text.data;
    leat_json_field field = {.kind = LEAT_JSON_NUMBER, .text = value->text};
    if (*text == '[' || *text == '{') {
        value->kind = (node->kinds & KINDS_JSON) != 0 ? KIND_JSON : KIND_TEXT;
        return true;
    }
    if (*text == '"') {
        field =
            (leat_json_field){.kind = LEAT_JSON_STRING, .text = {text + 1, value->text.size - 2}};
        field.escaped = memchr(text, '\\', value->text.size) != NULL;
    } else if (*text > '9') {
        field.kind = *text == 't'   ? LEAT_JSON_TRUE
                     : *text == 'f' ? LEAT_JSON_FALSE
                                    : LEAT_JSON_NULL;
    }
    bool is_carried = node->carries != CARRIES_NOTHING;
    if (!sql_carried_of_json(context, &field, is_carried || context->wants_digits, value)) {
        return false;
    }
    value->kind = value->kind == KIND_BOOLEAN && !is_carried ? KIND_INTEGER : value->kind;
    return true;
}

/* Gives a carried value the kind that its subtype or its only origin tells. */
static void restore_kind(const struct node *node, sqlite3_value *from, struct sql_value *value)
{
    if (node->origins == ORIGIN_JSON) {
        value->kind = KIND_JSON;
    } else if (node->origins == ORIGIN_DOCUMENT ||
               sqlite3_value_subtype(from) == DOCUMENT_SUBTYPE) {
        value->kind = KIND_DOCUMENT;
    }
}

bool evaluate_from_sqlite(struct node *node, struct database *database, sqlite3_value *from,
                          struct sql_value *value)
{
    bool read = sql_value_from_sqlite(&database->context, from,
                                      node->is_boxed ? KINDS_TEXT : node->kinds, value);
    if (node->is_boxed) {
        struct sql_context *context = &database->context;
        bool adds_digits = node->carries == CARRIES_NOTHING && context->wants_digits;
        sql_unbox(context, adds_digits ? CARRIES_DIGITS : node->carries, value);
        return read;
    }
    if (node->as_arrow && value->kind != KIND_NULL) {
        read = read && read_arrow(node, &database->context, value);
    }
    if (node->carries != CARRIES_NOTHING && value->kind != KIND_NULL) {
        if (node->as_arrow) {
            return read;
        }
        if (node->type == NODE_FIELD || node->type == NODE_PART) {
            return (node->type == NODE_FIELD ? evaluate_carried_field
                                             : evaluate_carried_part)(node, database, value);
        }
        if (value->kind == KIND_TEXT && node->carries >= CARRIES_DOCUMENTS) {
            restore_kind(node, from, value);
        }
    }
    /* SQLite may drop its mark from JSON. */
    if (value->kind == KIND_TEXT && (node->kinds & (KINDS_TEXT | KINDS_JSON)) == KINDS_JSON) {
        value->kind = KIND_JSON;
    }
    if (lost_kinds_doubt(node, value)) {
        lost_kinds_restore(node, database, value);
    }
    return read;
}

static bool evaluate_parameter(struct node *node, struct database *database,
                               struct sql_value *value)
{
    return evaluate_from_sqlite(node, database, database->parameters[node->parameter], value);
}

static bool evaluate_deferred_field(struct node *node, struct database *database,
                                    struct sql_value *value)
{
    if (sqlite3_value_type(database->parameters[node->parameter]) == SQLITE_NULL) {
        return give_null(value);
    }
    if (node->carries != CARRIES_NOTHING) {
        return evaluate_carried_field(node, database, value);
    }
    return (node->as_bytes ? evaluate_field_bytes : evaluate_field)(node, database, value);
}

/* Computes a node that has just given a REAL again, which is possible since SQLite's parameters
 * stay valid during its call. Returns whether that was a numeral whose digits are known. */
static bool evaluate_digits(struct node *node, struct database *database, struct sql_value *numeral)
{
    struct sql_context *context = &database->context;
    node = node_origin(node)->type == NODE_FIELD ? node_origin(node) : node;
    if (node->type == NODE_LITERAL) {
        *numeral = (struct sql_value){KIND_JSON, .text = node->digits};
        return node->digits.data != NULL;
    }
    if ((node->origins & ORIGINS_DIGITS) == 0 || context->wants_digits) {
        return false;
    }
    context->wants_digits = true;
    bool computed = node->type == NODE_PART    ? evaluate_carried_part(node, database, numeral)
                    : node->type == NODE_FIELD ? evaluate_carried_field(node, database, numeral)
                                               : evaluate(node, database, numeral);
    context->wants_digits = false;
    return computed && numeral->kind == KIND_JSON;
}

static bool may_be_id(const struct sql_value *value)
{
    return value->kind == KIND_REAL && value->digits == NULL && fabs(value->real) >= 0x1p63;
}

/* Fails the record if the operand's value was written as a whole number beyond 64 bits. */
static bool is_no_id(struct node *user, struct node *operand, struct database *database,
                     const struct sql_value *value)
{
    struct sql_value numeral;
    if (!may_be_id(value) || database->context.wants_digits) {
        return true;
    }
    struct sql_call call = {&database->context, &user->site};
    if (evaluate_digits(operand, database, &numeral)) {
        return !sql_is_long_integer(&numeral) || sql_call_mismatch(&call, value, LONG_ID_PROBLEM);
    }
    /* SQLite has read the number, so only its size tells. */
    return (operand->origins & ORIGIN_PATH) == 0 || sql_argument_require_digits(&call, value);
}

/* ---- Calls, casts and arithmetic ---- */

static bool convert_and_call(const struct node *node, struct sql_call *call)
{
    for (int i = 0; i < node->count; i++) {
        const struct node *child = node->children[i];
        struct sql_value *argument = &call->arguments[i];
        *argument = call->given[i];
        if (sql_is(argument, child->taken_kinds)) {
            continue;
        }
        if (sql_is(argument, KINDS_NUMBER) && (child->letter == 't' || child->letter == 's')) {
            if (!sql_argument_write_number(call, child->places, argument)) {
                return false;
            }
        } else if (!sql_argument_convert(call, child->letter, argument)) {
            return !call->context->out_of_memory &&
                   sql_call_mismatch(call, argument, sql_argument_problem(child->letter, argument));
        }
    }
    return node->site.function->compute(call);
}

/* The second half of the node's `arguments` has the given values. */
static inline bool call_with_given(struct node *node, struct database *database,
                                   struct sql_value *value, bool has_null)
{
    value->kind = KIND_NULL;
    if (has_null && (node->site.function->traits & FUNCTION_TAKES_NULL) == 0) {
        return true;
    }
    struct sql_call call = {&database->context,
                            &node->site,
                            node->count,
                            node->arguments,
                            node->arguments + node->count,
                            value};
    return convert_and_call(node, &call);
}

static bool evaluate_call(struct node *node, struct database *database, struct sql_value *value)
{
    struct sql_value *given = node->arguments + node->count;
    bool has_null = false;
    for (int i = 0; i < node->count; i++) {
        if (!evaluate(node->children[i], database, &given[i])) {
            return false;
        }
        has_null |= given[i].kind == KIND_NULL;
    }
    return call_with_given(node, database, value, has_null);
}

/* Two integers need no call of the function. */
static bool evaluate_div(struct node *node, struct database *database, struct sql_value *value)
{
    struct node *a = node->children[0], *b = node->children[1];
    if (!compute(a, database) || !compute(b, database)) {
        return false;
    }
    if (a->value.kind == KIND_INTEGER && b->value.kind == KIND_INTEGER && b->value.integer > 0) {
        value->kind = KIND_INTEGER;
        value->integer = a->value.integer / b->value.integer;
        return true;
    }
    node->arguments[2] = a->value;
    node->arguments[3] = b->value;
    return call_with_given(node, database, value,
                           a->value.kind == KIND_NULL || b->value.kind == KIND_NULL);
}

/* The result of such a function has all the digits of its first argument. */
static bool evaluate_exact_call(struct node *node, struct database *database,
                                struct sql_value *value)
{
    return evaluate_call(node, database, value) &&
           is_no_id(node, node->children[0], database, &node->arguments[node->count]);
}

static bool evaluate_cast(struct node *node, struct database *database, struct sql_value *value)
{
    if (!evaluate(node->children[0], database, value)) {
        return false;
    }
    struct sql_value given = *value;
    if (given.kind == KIND_NULL ||
        (given.kind == KIND_INTEGER && node->cast->target == CAST_INTEGER)) {
        return true;
    }
    /* A key is often a whole number. A text of one byte could be a sign alone. */
    if (given.kind == KIND_TEXT && node->cast->target == CAST_INTEGER && given.text.size > 1 &&
        sql_read_integer(given.text, &value->integer)) {
        value->kind = KIND_INTEGER;
        return true;
    }
    struct sql_call call = {&database->context, &node->site, 1, NULL, &given, value};
    bool to_text = node->cast->target == CAST_TEXT || node->cast->target == CAST_STRING;
    return to_text && sql_is(&given, KINDS_NUMBER)
               ? sql_argument_write_number(&call, node->children[0]->places, value)
               : sql_cast(&call, node->cast);
}

static bool evaluate_decimal_cast(struct node *node, struct database *database,
                                  struct sql_value *value)
{
    struct node *operand = node->children[0];
    struct sql_value given, numeral;
    if (!evaluate(operand, database, &given)) {
        return false;
    }
    if (given.kind == KIND_NULL) {
        return give_null(value);
    }
    struct sql_call call = {&database->context, &node->site, 1, NULL, &given, value};
    if (given.kind == KIND_REAL && operand->evaluate == evaluate_field) {
        call.written = database->found->value.text;
    } else if (given.kind == KIND_REAL && evaluate_digits(operand, database, &numeral)) {
        call.written = numeral.text;
    }
    return sql_cast(&call, node->cast);
}

__attribute__((noinline)) static bool
compute_any_kinds(struct node *node, struct database *database, struct sql_value *value)
{
    const struct sql_value given[] = {node->children[0]->value, node->children[1]->value};
    if (given[0].kind == KIND_NULL || given[1].kind == KIND_NULL) {
        return give_null(value);
    }
    /* A quotient, or a product with a fraction, is only expected to be near. */
    bool is_near = node->operation == ARITHMETIC_EXACT_DIVISION ||
                   (node->operation == '*' && given[0].kind == given[1].kind);
    for (int i = 0; !is_near && i < 2; i++) {
        if (!is_no_id(node, node->children[i], database, &given[i])) {
            return false;
        }
    }
    return sql_arithmetic(
        &(struct sql_call){&database->context, &node->site, 2, NULL, given, value},
        node->operation);
}

static bool evaluate_arithmetic(struct node *node, struct database *database,
                                struct sql_value *value)
{
    struct node *a = node->children[0], *b = node->children[1];
    if (!compute(a, database) || !compute(b, database)) {
        return false;
    }
    if (a->value.kind == KIND_INTEGER && b->value.kind == KIND_INTEGER &&
        sql_arithmetic_of_integers(node->operation, a->value.integer, b->value.integer,
                                   &value->integer)) {
        value->kind = KIND_INTEGER;
        return true;
    }
    return (sql_are_usual_decimals(&a->value, &b->value) &&
            sql_arithmetic_of_decimals(node->operation, &a->value, &b->value, value)) ||
           compute_any_kinds(node, database, value);
}

/* Computes + - or * with an operand that is a DECIMAL. */
static bool evaluate_decimals(struct node *node, struct database *database, struct sql_value *value)
{
    struct node *a = node->children[0], *b = node->children[1];
    struct long_decimal x, y;
    if (!compute(a, database) || !compute(b, database)) {
        return false;
    }
    if (!long_decimal_of(&a->value, &x) || !long_decimal_of(&b->value, &y)) {
        return compute_any_kinds(node, database, value);
    }
    if (!long_decimal_compute(node->operation, &x, y)) {
        return sql_call_fail(
            &(struct sql_call){&database->context, &node->site},
            "the result has more than 38 digits; round the operands, or cast one to DOUBLE");
    }
    if (x.digits == 0 || (a->value.kind == KIND_INTEGER && b->value.kind == KIND_INTEGER &&
                          x.digits == (int64_t)x.digits)) {
        return compute_any_kinds(node, database, value);
    }
    return long_decimal_give(&database->context, x, value);
}

/* ---- Comparisons. The outcome is one of enum outcome, 0 if an operand is NULL, or FAILED. ---- */

enum { FAILED = -1 };

static int outcome_of(int order)
{
    return order < 0 ? OUTCOME_LESS : order == 0 ? OUTCOME_EQUAL : OUTCOME_GREATER;
}

/* Whole numbers beyond 64 bits share a REAL with their neighbours, so their digits decide. */
static int compare_ids(struct sql_call *call, struct database *database, struct node *a,
                       struct node *b)
{
    struct sql_value x, y;
    bool has_x = evaluate_digits(a, database, &x), has_y = evaluate_digits(b, database, &y);
    int order = 0;
    if ((has_x && !sql_is_long_integer(&x)) || (has_y && !sql_is_long_integer(&y))) {
        return OUTCOME_EQUAL;
    }
    if (has_x && has_y) {
        (void)leat_json_compare(x.text, y.text, &order);
    } else if (((a->origins | b->origins) & ORIGINS_DIGITS) != 0 && !call->context->wants_digits) {
        (void)sql_call_mismatch(call, &a->value, LONG_ID_PROBLEM);
        return FAILED;
    }
    return outcome_of(order);
}

__attribute__((noinline)) static int compare_any_kinds(struct node *node, struct database *database,
                                                       struct node *a, struct node *b)
{
    struct sql_call call = {&database->context, &node->site};
    int order = 0;
    if (!sql_compare(&call, &a->value, &b->value, b->compare_options, &order)) {
        return FAILED;
    }
    bool may_be_ids = order == 0 && may_be_id(&a->value) && may_be_id(&b->value);
    return may_be_ids ? compare_ids(&call, database, a, b) : outcome_of(order);
}

static bool evaluate_nullif(struct node *node, struct database *database, struct sql_value *value)
{
    const struct sql_value *given = node->arguments + node->count;
    if (!evaluate_call(node, database, value)) {
        return false;
    }
    if (value->kind == KIND_NULL && may_be_id(&given[0]) && may_be_id(&given[1])) {
        struct sql_call call = {&database->context, &node->site};
        node->children[0]->value = given[0];
        int outcome = compare_ids(&call, database, node->children[0], node->children[1]);
        *value = outcome == OUTCOME_EQUAL ? *value : given[0];
        return outcome != FAILED;
    }
    return true;
}

/* With these options, even the comparison of a word may fail. */
enum { COMPARE_BY_KINDS = COMPARE_ORDER | COMPARE_AS_CLOCK };

/* No number and no time begins with a letter, so such a text is compared by its bytes. */
static inline bool is_word(const struct sql_value *value)
{
    return value->kind == KIND_TEXT && value->text.size > 0 &&
           *(const unsigned char *)value->text.data > '9';
}

/* Computes `b`, and compares the node's first operand with it. */
static inline int compare_with(struct node *node, struct database *database, struct node *b)
{
    struct node *a = node->children[0];
    if (!compute(b, database)) {
        return FAILED;
    }
    const struct sql_value *x = &a->value, *y = &b->value;
    if (x->kind == KIND_INTEGER && y->kind == KIND_INTEGER) {
        return x->integer < y->integer    ? OUTCOME_LESS
               : x->integer == y->integer ? OUTCOME_EQUAL
                                          : OUTCOME_GREATER;
    }
    if (x->kind == KIND_NULL || y->kind == KIND_NULL) {
        return 0;
    }
    if (x->kind == KIND_TEXT && is_word(y) && (b->compare_options & COMPARE_BY_KINDS) == 0) {
        int order = memcmp(x->text.data, y->text.data,
                           x->text.size < y->text.size ? x->text.size : y->text.size);
        return outcome_of(
            order != 0 ? order : (x->text.size > y->text.size) - (x->text.size < y->text.size));
    }
    return compare_any_kinds(node, database, a, b);
}

static bool evaluate_compare(struct node *node, struct database *database, struct sql_value *value)
{
    struct node *a = node->children[0], *b = node->children[1];
    int outcome = compute(a, database) ? compare_with(node, database, b) : FAILED;
    if (outcome > 0) {
        return give_boolean(value, ((outcome & node->operation) != 0) != node->negated);
    }
    if (outcome == FAILED || (node->operation & OUTCOME_NULL_IS_VALUE) == 0) {
        return outcome != FAILED && give_null(value);
    }
    return give_boolean(value, (a->value.kind == b->value.kind) != node->negated);
}

static bool evaluate_between(struct node *node, struct database *database, struct sql_value *value)
{
    int low = compute(node->children[0], database) ? compare_with(node, database, node->children[1])
                                                   : FAILED;
    int high = low == FAILED || low == OUTCOME_LESS
                   ? low
                   : compare_with(node, database, node->children[2]);
    if (high == FAILED) {
        return false;
    }
    if (low == OUTCOME_LESS || high == OUTCOME_GREATER) {
        return give_boolean(value, node->negated);
    }
    return low == 0 || high == 0 ? give_null(value) : give_boolean(value, !node->negated);
}

/* Gives the index of the first equal operand. Without one it gives 0, or NULL if any was NULL. */
static bool evaluate_match(struct node *node, struct database *database, struct sql_value *value)
{
    value->kind = KIND_INTEGER;
    value->integer = 0;
    if (node->count > 1 && !compute(node->children[0], database)) {
        return false;
    }
    struct list_search search;
    const struct sql_value *tested = &node->children[0]->value;
    bool looks_up =
        node->index != NULL && list_index_search(node->index, &database->context, tested, &search);
    if (looks_up && tested->kind == KIND_NULL) {
        value->kind = KIND_NULL;
    }
    for (int i = looks_up ? list_index_next(&search) : 1; i < node->count;
         i = looks_up ? list_index_next(&search) : i + 1) {
        int outcome = compare_with(node, database, node->children[i]);
        if (outcome == FAILED || outcome == OUTCOME_EQUAL) {
            value->kind = KIND_INTEGER;
            value->integer = i;
            return outcome != FAILED;
        }
        value->kind = outcome == 0 ? KIND_NULL : value->kind;
    }
    return true;
}

static bool evaluate_in(struct node *node, struct database *database, struct sql_value *value)
{
    return evaluate_match(node, database, value) &&
           (value->kind == KIND_NULL ||
            give_boolean(value, (value->integer != 0) != node->negated));
}

static bool evaluate_is_null(struct node *node, struct database *database, struct sql_value *value)
{
    struct node *operand = node->children[0];
    if (operand->type == NODE_FIELD && !operand->in_sqlite) {
        return find_field(operand, database) &&
               give_boolean(value, (database->found == NULL) != node->negated);
    }
    if (operand->type == NODE_PART && operand->operation == PART_STATE && !operand->in_sqlite) {
        return give_boolean(value, (database->row.state.data == NULL) != node->negated);
    }
    return evaluate(operand, database, value) &&
           give_boolean(value, (value->kind == KIND_NULL) != node->negated);
}

/* ---- Logic. plan.c has made a boolean of each condition. ---- */

static bool evaluate_truth(struct node *node, struct database *database, struct sql_value *value)
{
    if (!evaluate(node->children[0], database, value)) {
        return false;
    }
    if (value->kind == KIND_NULL || sql_is(value, KINDS_INTEGER | KINDS_BOOLEAN)) {
        return value->kind == KIND_NULL || give_boolean(value, value->integer != 0);
    }
    struct sql_call call = {&database->context, &node->site, 1, NULL, NULL, value};
    return sql_argument_convert(&call, 'b', value) ||
           sql_call_mismatch(&call, value, sql_argument_problem('b', value));
}

static bool evaluate_is_truth(struct node *node, struct database *database, struct sql_value *value)
{
    return evaluate(node->children[0], database, value) &&
           give_boolean(value, (value->kind != KIND_NULL && value->integer == node->operation) !=
                                   node->negated);
}

static bool evaluate_not(struct node *node, struct database *database, struct sql_value *value)
{
    return evaluate(node->children[0], database, value) &&
           (value->kind == KIND_NULL || give_boolean(value, value->integer == 0));
}

static bool evaluate_logic(struct node *node, struct database *database, struct sql_value *value)
{
    int64_t decisive = node->type == NODE_OR;
    if (!evaluate(node->children[0], database, value)) {
        return false;
    }
    if (value->kind != KIND_NULL) {
        return value->integer == decisive || evaluate(node->children[1], database, value);
    }
    if (!node->stops_at_null && !evaluate(node->children[1], database, value)) {
        return false;
    }
    return value->kind == KIND_NULL || value->integer == decisive || give_null(value);
}

static bool evaluate_case(struct node *node, struct database *database, struct sql_value *value)
{
    int i = 0;
    for (; i + 1 < node->count; i += 2) {
        if (!evaluate(node->children[i], database, value)) {
            return false;
        }
        if (value->kind != KIND_NULL && value->integer != 0) {
            return evaluate(node->children[i + 1], database, value);
        }
    }
    return i < node->count ? evaluate(node->children[i], database, value) : give_null(value);
}

static bool evaluate_case_of(struct node *node, struct database *database, struct sql_value *value)
{
    if (!evaluate(node->children[0], database, value)) {
        return false;
    }
    int64_t chosen =
        value->kind != KIND_NULL && value->integer > 0 ? value->integer : node->operation;
    return chosen < node->count ? evaluate(node->children[chosen], database, value)
                                : give_null(value);
}

static bool evaluate_coalesce(struct node *node, struct database *database, struct sql_value *value)
{
    value->kind = KIND_NULL;
    for (int i = 0; value->kind == KIND_NULL && i < node->count; i++) {
        if (!evaluate(node->children[i], database, value)) {
            return false;
        }
    }
    return true;
}

static bool evaluate_check(struct node *node, struct database *database, struct sql_value *value)
{
    return evaluate(node->children[0], database, value) &&
           (!sql_is(value, node->checked_kinds) || checks_examine(node, database, value));
}

__attribute__((noinline)) static bool check_loss(struct node *node, struct database *database,
                                                 const struct sql_value *value)
{
    struct sql_value numeral;
    if (node->operation == CARRY_ROUNDED) {
        return is_no_id(node, node->children[0], database, value);
    }
    return !evaluate_digits(node->children[0], database, &numeral) ||
           checks_numeral_in_key(node, database, value, numeral.text);
}

static bool evaluate_carry(struct node *node, struct database *database, struct sql_value *value)
{
    if (!evaluate(node->children[0], database, value)) {
        return false;
    }
    if (value->kind == KIND_NULL || node->operation == CARRY_RESTORE) {
        database->missing.wrote_null |= node->operation == CARRY_WRITTEN_NULL;
        return true;
    }
    if (node->operation == CARRY_BOX) {
        return sql_box(&database->context, node->site.carries, value);
    }
    if (node->operation != CARRY_TO_JSON) {
        return value->kind != KIND_REAL || check_loss(node, database, value);
    }
    if (value->kind == KIND_BOOLEAN) {
        *value = (struct sql_value){KIND_JSON, .text = sql_word_of(value).text};
    }
    return value->kind != KIND_DOCUMENT || sql_open_document(&database->context, value);
}

/* ---- Preparing ---- */

static unsigned compare_options_of(const struct node *node, const struct node *a,
                                   const struct node *b)
{
    bool orders = node->type == NODE_BETWEEN ||
                  (node->type == NODE_COMPARE && ((node->operation & OUTCOME_LESS) == 0) !=
                                                     ((node->operation & OUTCOME_GREATER) == 0));
    unsigned options = orders ? COMPARE_ORDER : 0;
    options |= node_is_constant(a) ? COMPARE_FIRST_CONSTANT : 0;
    options |= node_is_constant(b) ? COMPARE_SECOND_CONSTANT : 0;
    options |= node_is_clock(a) || node_is_clock(b) ? COMPARE_AS_CLOCK : 0;
    bool are_computed_texts =
        (a->kinds | b->kinds) == KINDS_TEXT && !node_is_constant(a) && !node_is_constant(b);
    options |= are_computed_texts ? COMPARE_ANY_TEXTS : 0;
    bool chooses = node->may_be_state && node_calls(node, "min max greatest least");
    bool has_text = a->is_text || b->is_text;
    if (chooses || (orders && (a->may_be_state || b->may_be_state) && !has_text)) {
        return options | COMPARE_AS_NUMBER;
    }
    bool is_pair = node->count == 2 || node->type != NODE_CALL;
    return options | (has_text && is_pair ? COMPARE_AS_TEXT : 0);
}

static void prepare_call(struct tree *tree, struct node *node)
{
    node->arguments = tree_allocate(tree, 2 * (size_t)node->count * sizeof *node->arguments);
    node->site.compare_options = node->count > 1 ? node->children[1]->compare_options : 0;
    for (int i = 0; i < node->count; i++) {
        struct node *child = node->children[i];
        child->letter = sql_function_argument(node->site.function, i);
        if (child->places.is_fixed && node_calls(node, "printf format")) {
            /* %s shows these places, and the other conversions read the text. */
            child->letter = 't';
        }
        child->taken_kinds = sql_argument_kinds(child->letter) | 1U << KIND_NULL;
    }
}

static void keep_digits_of_literal(struct tree *tree, struct node *literal)
{
    struct long_decimal number;
    if (literal->type == NODE_LITERAL && literal->value.kind == KIND_REAL &&
        long_decimal_read(literal->digits, &number)) {
        char *text = tree_allocate(tree, DECIMAL_SIZE + 1);
        const leat_bytes digits = {text, decimal_write(number.digits, number.scale, text)};
        literal->value.digits = sql_decimal_read(digits, &(double){0}) ? NULL : text;
    }
}

/* Finds whether the node computes with long decimals. A literal beside a DECIMAL is one too. */
static bool prepare_decimals(struct tree *tree, struct node *node)
{
    if (node->type == NODE_CAST) {
        node->has_decimal = node->cast->target == CAST_DECIMAL;
        node->has_double = node->cast->target == CAST_REAL;
        return node->has_decimal;
    }
    node->has_double |= node->type == NODE_ARITHMETIC && strchr("+-*%", node->operation) == NULL;
    for (int i = 0; i < node->count; i++) {
        const struct node *child = node->children[i];
        node->has_decimal |= (child->kinds & KINDS_NUMBER) != 0 && child->has_decimal;
        node->has_double |= (child->kinds & KINDS_REAL) != 0 && child->has_double;
    }
    bool is_decimal = node->has_decimal && !node->has_double;
    for (int i = 0; is_decimal && i < node->count; i++) {
        keep_digits_of_literal(tree, node->children[i]);
    }
    return is_decimal;
}

void evaluate_prepare(struct tree *tree, struct node *node)
{
    static bool (*const evaluators[])(struct node *, struct database *, struct sql_value *) = {
        [NODE_LITERAL] = evaluate_constant,
        [NODE_CONSTANT] = evaluate_constant,
        [NODE_FIELD] = evaluate_field,
        [NODE_PART] = evaluate_part,
        [NODE_CALL] = evaluate_call,
        [NODE_CAST] = evaluate_cast,
        [NODE_ARITHMETIC] = evaluate_arithmetic,
        [NODE_COMPARE] = evaluate_compare,
        [NODE_BETWEEN] = evaluate_between,
        [NODE_IN] = evaluate_in,
        [NODE_MATCH] = evaluate_match,
        [NODE_IS_NULL] = evaluate_is_null,
        [NODE_IS_TRUTH] = evaluate_is_truth,
        [NODE_NOT] = evaluate_not,
        [NODE_AND] = evaluate_logic,
        [NODE_OR] = evaluate_logic,
        [NODE_CASE] = evaluate_case,
        [NODE_CASE_OF] = evaluate_case_of,
        [NODE_COALESCE] = evaluate_coalesce,
        [NODE_TRUTH] = evaluate_truth,
        [NODE_CHECK] = evaluate_check,
        [NODE_CARRY] = evaluate_carry,
    };
    bool is_decimal = prepare_decimals(tree, node);
    node->site.writes_utc = node->in_key;
    if (node->in_sqlite) {
        node->evaluate = node->is_deferred ? evaluate_deferred_field : evaluate_parameter;
        lost_kinds_prepare(node);
        return;
    }
    node->evaluate =
        node->type == NODE_FIELD && node->as_bytes ? evaluate_field_bytes : evaluators[node->type];
    if (node->carries != CARRIES_NOTHING && (node->type == NODE_FIELD || node->type == NODE_PART)) {
        node->evaluate = node->type == NODE_FIELD ? evaluate_carried_field : evaluate_carried_part;
    }
    for (int i = 1; i < node->count; i++) {
        node->children[i]->compare_options =
            compare_options_of(node, node->children[0], node->children[i]);
    }
    if (node->type == NODE_CALL) {
        prepare_call(tree, node);
        bool is_exact = node_calls(node, "- abs round floor ceil ceiling trunc truncate");
        node->evaluate = node_calls(node, "nullif") ? evaluate_nullif
                         : node_calls(node, "div")  ? evaluate_div
                         : is_exact                 ? evaluate_exact_call
                                                    : evaluate_call;
    } else if (node->type == NODE_CHECK) {
        checks_prepare(node);
    } else if (is_decimal && (node->type == NODE_CAST ||
                              (node->type == NODE_ARITHMETIC && node->operation != '%'))) {
        node->evaluate = node->type == NODE_CAST ? evaluate_decimal_cast : evaluate_decimals;
    }
}
