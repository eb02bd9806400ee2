/* SPDX-License-Identifier: Apache-2.0 */
#include "kinds.h"

#include "meanings.h"
#include "sql_base/functions/arithmetic.h"
#include "sql_base/functions/arrows.h"
#include "sql_base/functions/table.h"
#include "time_uses.h"

#include <stdlib.h>
#include <string.h>

enum { KINDS_TEMPORAL = KINDS_TIME | KINDS_INTERVAL };

/* ---- Literals ---- */

static struct sql_value read_blob(struct tree *tree, struct token token)
{
    size_t size = ((size_t)token.size - strlen("x''")) / 2;
    char *bytes = tree_allocate(tree, size + 1);
    for (size_t i = 0; i < size; i++) {
        const char digits[] = {token.at[2 + 2 * i], token.at[3 + 2 * i], 0};
        bytes[i] = (char)strtol(digits, NULL, 16);
    }
    return (struct sql_value){KIND_BYTES, .text = {bytes, size}};
}

static struct sql_value read_number(struct tree *tree, const struct database *database,
                                    struct node *node)
{
    struct token token = node->token;
    if (token.size > 2 && (token.at[1] | 0x20) == 'x') {
        uint64_t bits = strtoull(token.at, NULL, 16);
        return sql_integer((int64_t)(node->negated ? -bits : bits));
    }
    char *text = tree_allocate(tree, (size_t)token.size + 2),
         *to = stpcpy(text, node->negated ? "-" : "");
    for (int i = 0; i < token.size; i++) {
        if (token.at[i] != '_') {
            *to++ = token.at[i];
        }
    }
    struct sql_context context = {.echo = database->context.echo};
    struct sql_value value = sql_text(text, strlen(text));
    node->digits = value.text;
    (void)sql_parse_text(&context, &value, KINDS_NUMBER);
    return value;
}

static void read_literal(struct tree *tree, const struct database *database, struct node *node)
{
    if (node->token.kind == TOKEN_NUMBER) {
        node->value = read_number(tree, database, node);
    } else if (node->token.kind == TOKEN_BLOB) {
        node->value = read_blob(tree, node->token);
    } else if (node->token.kind == TOKEN_STRING) {
        const char *text = tree_name(tree, token_first_step(node->token));
        node->value = sql_text(text, strlen(text));
    }
}

/* ---- Columns ---- */

static void infer_part(const struct database *database, struct node *node)
{
    int part = node->operation;
    bool is_bytes = part == PART_KEY || part == PART_VALUE;
    if (is_bytes || part >= PART_STATE) {
        node->kinds = KINDS_TEXT | KINDS_BYTES | (is_bytes ? 0 : KINDS_FIELD);
    } else {
        node->kinds = part == PART_TOPIC ? KINDS_TEXT : KINDS_INTEGER;
    }
    node->may_be_state = part >= PART_STATE || (part == PART_VALUE && database->numeric_value);
}

static void infer_from_definition(struct node *node)
{
    const struct node *definition = node->definition;
    if (definition == NULL) {
        bool of_json = node->table != NULL && node->table->operation != TABLE_QUERY;
        node->kinds = of_json ? KINDS_NUMBER | KINDS_TEXT | KINDS_JSON : KINDS_ANY;
        return;
    }
    node->kinds = definition->kinds;
    node->is_text = definition->is_text;
    node->may_be_state = definition->may_be_state;
    node->keeps_fraction = definition->keeps_fraction;
}

/* ---- Operations ---- */

static unsigned kinds_of_results(struct node *node)
{
    unsigned kinds = 0;
    for (int i = 0; i < node->count; i++) {
        bool only_decides = (node->type == NODE_CASE && i % 2 == 0 && i + 1 < node->count) ||
                            (node->type == NODE_CASE_OF && i == 0) ||
                            (i == 1 && node_calls(node, "nullif"));
        kinds |= only_decides ? 0 : node->children[i]->kinds;
        node->may_be_state |= !only_decides && node->children[i]->may_be_state;
    }
    return kinds;
}

/* Flink's to_timestamp_ltz also takes a pattern, where Leat's takes only a precision. */
static void refuse_time_pattern(struct tree *tree, const struct node *call)
{
    if (call->site.function != NULL || call->count < 2 || !node_calls(call, "to_timestamp_ltz")) {
        return;
    }
    const struct node *second = call->children[1];
    if (second->type == NODE_LITERAL && second->value.kind == KIND_TEXT &&
        strpbrk(second->value.text.data, "yYMdH") != NULL) {
        tree_refuse(tree, call->token.at,
                    "to_timestamp_ltz takes a number and a precision, and no pattern",
                    "write parse_timestamp(text, pattern, 'UTC'), or name another zone there");
    }
}

static void infer_call(struct tree *tree, struct node *node)
{
    /* current_timestamp is a text without an offset, which would pass for the zone's local time. */
    if (token_is(node->token, "current_timestamp") && node_calls(node, "datetime") &&
        node_calls(node->parent, "timezone")) {
        node->name = "now";
        node->count = 0;
    }
    refuse_time_pattern(tree, node);
    if (node_calls(node, "#subscript") && node_gives_array(node->children[0])) {
        if (token_is(node->children[1]->token, "0") && node_is_constant(node->children[1])) {
            tree_refuse(tree, node->children[1]->text.data, ZERO_INDEX_PROBLEM, NULL);
        }
        node->site.name = node->name = "item_at";
    }
    int count = node->count - node_count(node, NODE_CLAUSE);
    /* The parser has found a user's function already. */
    const struct sql_function *function =
        node->site.function != NULL ? node->site.function : sql_function_find(node->name, count);
    bool is_internal = node_calls(node, "leat_eval leat_names leat_collect");
    if (is_internal) {
        tree_refuse(tree, node->token.at, tree_format(tree, "no such function: %s", node->name),
                    NULL);
    }
    bool aggregates = node->is_window || count < node->count;
    if (function == NULL || (aggregates && (function->traits & FUNCTION_AGGREGATE) == 0)) {
        node->kinds = KINDS_ANY; /* SQLite refuses the call, unless it knows the function. */
        return;
    }
    if (node_calls(node, "-> ->>")) {
        const struct node *step = node->children[1];
        function = sql_arrow_choose(function, node_is_constant(step) ? &step->value : NULL);
    }
    node->site.function = function;
    node->keeps_fraction |= (function->traits & FUNCTION_KEEPS_FRACTION) != 0;
    node->collects =
        !node->is_window && (node_calls(node, "string_agg array_agg json_agg jsonb_agg") ||
                             (node_calls(node, "group_concat json_group_array json_group_object") &&
                              node_clause(node, CLAUSE_ORDER) != NULL));
    if (node_calls(node, "coalesce ifnull nvl")) {
        node->type = NODE_COALESCE;
    } else if (node_calls(node, "if iif")) {
        node->type = NODE_CASE;
    }
    node->kinds = function->result != 0 ? function->result : kinds_of_results(node);
    if (node_calls(node, "||")) {
        node->kinds |= node->children[0]->kinds & node->children[1]->kinds & KINDS_JSON;
    }
}

static void infer_cast(struct node *node)
{
    enum cast_target target = node->cast->target;
    node->kinds = sql_cast_kinds(node->cast);
    node->keeps_fraction = target == CAST_DECIMAL;
    node->is_text = target == CAST_TEXT || target == CAST_STRING;
}

static void infer_arithmetic(struct node *node)
{
    const struct node *a = node->children[0], *b = node->children[1];
    bool adds = node->operation == '+' || node->operation == '-';
    unsigned given = a->kinds | b->kinds;
    if (a->kinds == KINDS_INTERVAL || b->kinds == KINDS_INTERVAL) {
        node->kinds = adds && given != KINDS_INTERVAL ? KINDS_TEMPORAL : KINDS_INTERVAL;
    } else if (adds && (given & (KINDS_TEXT | KINDS_TEMPORAL)) != 0) {
        node->kinds = KINDS_NUMBER | KINDS_TEMPORAL;
    } else {
        node->kinds = a->kinds == KINDS_REAL || b->kinds == KINDS_REAL ? KINDS_REAL : KINDS_NUMBER;
        node->kinds |= node->operation != '%' ? given & KINDS_INTERVAL : 0;
    }
    if (node->operation == '/' && node->keeps_fraction) {
        node->operation = ARITHMETIC_EXACT_DIVISION;
    }
}

/* IS before NULL, TRUE or FALSE is a test and no comparison. */
static void recognise_test(struct node *node)
{
    const struct node *right = node->children[1];
    if ((node->operation & OUTCOME_NULL_IS_VALUE) == 0 || !node_is_constant(right) ||
        (right->value.kind != KIND_NULL && right->value.kind != KIND_BOOLEAN)) {
        return;
    }
    node->type = right->value.kind == KIND_NULL ? NODE_IS_NULL : NODE_IS_TRUTH;
    node->operation = (int)right->value.integer;
    node->count = 1;
}

static void infer_operation(struct tree *tree, struct node *node)
{
    node->site.name = node->name;
    switch (node->type) {
    case NODE_CALL:
        infer_call(tree, node);
        break;
    case NODE_CAST:
        infer_cast(node);
        break;
    case NODE_ARITHMETIC:
        infer_arithmetic(node);
        break;
    case NODE_CASE:
    case NODE_CASE_OF:
    case NODE_ROW:
        node->kinds = kinds_of_results(node);
        break;
    case NODE_COLLATE:
        node->kinds = node->children[0]->kinds;
        node->collated = true;
        break;
    default:
        node->kinds = node->type == NODE_MATCH ? KINDS_INTEGER : KINDS_BOOLEAN;
        if (node->type == NODE_COMPARE) {
            recognise_test(node);
        }
    }
}

void kinds_infer(struct tree *tree, const struct database *database, struct node *node)
{
    if (node->type == NODE_LITERAL) {
        read_literal(tree, database, node);
    }
    if (node->type == NODE_SUBQUERY && node_count(node->children[0], NODE_SELECT) == 1) {
        node->definition = node_child(node->children[0], NODE_SELECT)->columns.items->expression;
    }
    if (node_is_constant(node)) {
        node->kinds = 1U << node->value.kind & KINDS_ANY;
    } else if (node->type == NODE_FIELD) {
        node->kinds = KINDS_FIELD;
    } else if (node->type == NODE_PART) {
        infer_part(database, node);
    } else if (node->type == NODE_COLUMN || node->type == NODE_SUBQUERY) {
        infer_from_definition(node);
    } else if (node->type < NODE_QUERY) {
        node->keeps_fraction |= database->of_formulas;
        for (int i = 0; i < node->count; i++) {
            node->collated |= node->children[i]->collated;
            node->keeps_fraction |= node->children[i]->keeps_fraction;
        }
        infer_operation(tree, node);
    }
    meanings_infer(node);
    time_uses_apply(tree, database, node);
}
