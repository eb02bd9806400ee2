/* SPDX-License-Identifier: Apache-2.0 */
#include "warnings.h"

#include "meanings.h"
#include "record/extensions/fields.h"
#include "record/extensions/notes.h"
#include "sql_base/checks.h"
#include "sql_base/functions/arguments.h"
#include "sql_base/functions/table.h"

#include <string.h>

static struct node *add_check(struct tree *tree, struct node *node, enum check check)
{
    struct node *wrapper = tree_wrap(tree, node, NODE_CHECK);
    wrapper->operation = (int)check;
    wrapper->site.text = wrapper->parent->text;
    wrapper->is_strict = node->is_strict;
    return wrapper;
}

/* ---- Divisions ---- */

static bool is_cast(const struct node *node)
{
    return node->type == NODE_CAST;
}

/* The star of count(*) stands for columns. */
static bool is_name(const struct node *node)
{
    return node->type == NODE_FIELD || node->type == NODE_PART || node->type == NODE_COLUMN ||
           node->is_star;
}

/* What the expression around a division says of the fraction. */
enum intent { INTENT_NONE, INTENT_DROP, INTENT_FLOOR, INTENT_KEEP };

static enum intent intent_around(const struct node *division)
{
    const struct node *user = division->parent;
    while (node_calls(user, "abs + - nullif") || user->type == NODE_COALESCE) {
        user = user->parent;
    }
    bool makes_whole = is_cast(user) && user->cast->target == CAST_INTEGER;
    if ((makes_whole && user->site.lenient) || (node_calls(user, "trunc") && user->count == 1)) {
        return INTENT_DROP;
    }
    if (node_calls(user, "floor")) {
        return INTENT_FLOOR;
    }
    for (; user->type < NODE_COLLATE && (user->kinds & KINDS_REAL) != 0 &&
           !node_calls(user, "floor trunc mod div") &&
           !(user->type == NODE_ARITHMETIC && user->operation == '%');
         user = user->parent) {
        if (node_calls(user, "ceil ceiling") ||
            (user->keeps_fraction && !node_has_trait(user, FUNCTION_KEEPS_FRACTION))) {
            return INTENT_KEEP;
        }
    }
    if (makes_whole) {
        return INTENT_DROP;
    }
    bool compares = user->type == NODE_COMPARE || user->type == NODE_BETWEEN;
    for (int i = 0; compares && i < user->count; i++) {
        if (user->children[i]->kinds == KINDS_REAL) {
            return INTENT_KEEP;
        }
    }
    /* In PostgreSQL and DuckDB these functions give a double, even of a whole number. */
    return node_calls(division->children[0], "floor ceil ceiling trunc") ? INTENT_KEEP
                                                                         : INTENT_NONE;
}

/* Whole numbers divide without a fraction, as in PostgreSQL. But a field has no type, so 41 may be
 * a DECIMAL there. A dropped remainder warns once there is a sign of that: the divisor is no
 * constant, the fraction is used, an operand has one in another record, or it is a sum of
 * `aggregate`, whose fractions may add up to a whole number. */
static void check_division(struct statement *statement, leat_context *ctx, struct node *division)
{
    struct tree *tree = statement->tree;
    enum intent intent = intent_around(division);
    if ((division->kinds & KINDS_INTEGER) == 0 || !node_contains(division, is_name) ||
        (intent == INTENT_DROP && (!is_cast(division->parent) || division->parent->site.lenient))) {
        return;
    }
    bool is_ratio = intent != INTENT_DROP && intent != INTENT_FLOOR &&
                    node_contains(division->children[1], is_name) &&
                    !node_contains(division, is_cast);
    if (is_ratio && node_above(division, NODE_CAST) == NULL) {
        checks_warn_of_division(ctx, &division->site);
        return;
    }
    struct node *check =
        add_check(tree, division, intent == INTENT_FLOOR ? CHECK_FLOORED : CHECK_DIVIDED);
    check->site.text = division->text;
    const struct node *dividend = division->children[0];
    if (intent != INTENT_DROP && intent != INTENT_FLOOR && dividend->type == NODE_FIELD &&
        dividend->operation == FIELD_OF_VALUE && statement->database->group == NULL) {
        leat_declare_field(ctx, LEAT_FIELD_DIVIDED, dividend->name, "");
    }
    const char *column = meanings_column_of(statement->database->group, dividend);
    bool of_sum = intent == INTENT_NONE && token_is(token_read(column, true), "sum");
    check->seen = is_ratio || of_sum || intent == INTENT_KEEP ? KINDS_REAL : 0;
}

/* ---- Spellings that mean something else in other engines ---- */

static void warn_of_spelling(struct tree *tree, leat_context *ctx, const struct node *node,
                             const char *problem)
{
    struct sql_quotation sql = sql_quote(node->text);
    leat_warn_once(ctx, tree_format(tree, "%.300s:%s", tree->label, sql.text), "%sin %s, %s",
                   sql_label(ctx, tree->label).text, sql_quote_written(ctx, node->text).text,
                   problem);
}

static void check_joining(struct tree *tree, leat_context *ctx, const struct node *arithmetic)
{
    if (arithmetic->operation == '+' && arithmetic->children[0]->affinity == AFFINITY_TEXT &&
        arithmetic->children[1]->affinity == AFFINITY_TEXT) {
        warn_of_spelling(tree, ctx, arithmetic, "+ adds numbers; write concat(a, b) to join texts");
    }
    for (int i = 0; i < arithmetic->count; i++) {
        if (node_calls(arithmetic->children[i], "||") && arithmetic->children[i]->brackets == 0) {
            warn_of_spelling(tree, ctx, arithmetic,
                             "|| joins before the arithmetic is done; add brackets, as in "
                             "a || (b + 1) or (a || b) + 1");
        }
    }
}

/* A name that needs no quotes is more likely meant as an array of one item. */
static void check_brackets(struct tree *tree, leat_context *ctx, const struct node *field)
{
    struct step name = token_first_step(field->token);
    struct token inner = token_read(name.at, true);
    if (field->token.kind == TOKEN_NAME && name.quote == ']' && inner.size == name.size &&
        sqlite3_keyword_check(name.at, name.size) == 0) {
        warn_of_spelling(tree, ctx, field,
                         "the brackets only quote the name of a field; leave them out, or write "
                         "ARRAY[x] for an array");
    }
}

/* ---- Queries ---- */

static void warn_of_one_record(struct tree *tree, leat_context *ctx, const struct node *select,
                               const char *need)
{
    if (select != NULL && node_count(select, NODE_TABLE) == 1 &&
        node_child(select, NODE_TABLE)->operation == TABLE_RECORD) {
        leat_warn_once(ctx, tree_format(tree, "one_record:%.300s", tree->label),
                       "%s: the query has %s, but SQL sees one record at a time; use the operator "
                       "aggregate for totals and ranks, sql_keyed with before for a key's earlier "
                       "records, or distinct to drop duplicates",
                       tree->label, need);
    }
}

static bool may_mix(unsigned kinds)
{
    return (kinds & KINDS_NUMBER) != 0 && (kinds & KINDS_TEXT) != 0;
}

/* A call would take the affinity or collation from a column, and the bytes from a field alone. */
static bool may_be_wrapped(const struct node *node)
{
    return node->affinity == AFFINITY_NONE && !node->collated && !node->as_bytes &&
           !node_is_row(node);
}

/* Has the values that SQLite compares with each other checked together, on behalf of `owner`. */
static void check_mix(struct tree *tree, struct node *node, struct node *owner)
{
    struct node *check = add_check(tree, node, CHECK_MIXED);
    check->partner = owner;
}

static void check_sorted(struct tree *tree, struct node *node)
{
    if (node != NULL && node->parent != NULL && may_mix(node->kinds) && may_be_wrapped(node)) {
        check_mix(tree, node, node);
    }
}

static void check_terms(struct tree *tree, const struct node *clause)
{
    const struct node *select = clause->parent->type == NODE_QUERY
                                    ? node_child(clause->parent, NODE_SELECT)
                                    : clause->parent;
    for (int i = 0; i < clause->count; i++) {
        struct node *term = clause->children[i];
        bool is_number = term->type == NODE_LITERAL && term->value.kind == KIND_INTEGER;
        if (is_number && term->value.integer >= 1 && term->value.integer <= select->columns.count) {
            term = select->columns.items[term->value.integer - 1].expression;
        } else if (term->type == NODE_COLUMN && term->table == NULL) {
            term = term->definition;
        }
        check_sorted(tree, term);
    }
}

static void check_search(struct tree *tree, struct node *search)
{
    struct node *wanted = search->children[0];
    const struct node *select = node_child(search->children[1], NODE_SELECT);
    struct node *item = select == NULL ? NULL : select->columns.items->expression;
    if (item != NULL && item->parent != NULL && may_mix(wanted->kinds | item->kinds) &&
        may_be_wrapped(wanted) && may_be_wrapped(item)) {
        check_mix(tree, wanted, search);
        check_mix(tree, item, search);
    }
}

static void check_select(struct tree *tree, leat_context *ctx, struct node *select)
{
    if (select->distinct || node_clause(select, CLAUSE_GROUP) != NULL) {
        warn_of_one_record(tree, ctx, select, select->distinct ? "SELECT DISTINCT" : "GROUP BY");
    }
    for (int i = 0; select->distinct && i < select->columns.count; i++) {
        check_sorted(tree, select->columns.items[i].expression);
    }
}

/* ---- Calls ---- */

/* Keys, state and the arguments of aggregate keep 1 and 0 for a boolean, without a warning. */
static bool goes_to_output(const struct tree *tree, const struct node *node)
{
    for (; node->parent != NULL; node = node->parent) {
        if (node->type == NODE_CLAUSE ||
            (node->type == NODE_RESULT && token_is(node->alias, "key"))) {
            return false;
        }
    }
    return tree->form == TREE_SELECT || tree->form == TREE_COLUMNS;
}

/* A field stays a boolean (carry.h). */
static void check_written(struct tree *tree, struct node *argument)
{
    if (argument->type != NODE_FIELD &&
        ((argument->kinds & KINDS_BOOLEAN) != 0 || node_calls(argument, "->> json_extract"))) {
        (void)add_check(tree, argument,
                        node_origin(argument)->cast != NULL ? CHECK_BOOLEAN_AS_WORD
                                                            : CHECK_BOOLEAN_AS_NUMBER);
    }
}

/* Leat cannot convert the arguments of a function that SQLite computes, so it only checks them. */
static void check_arguments(struct statement *statement, struct node *call)
{
    struct tree *tree = statement->tree;
    for (int i = 0; i < call->count && call->children[i]->type != NODE_CLAUSE; i++) {
        struct node *argument = call->children[i];
        char letter = sql_function_argument(call->site.function, i);
        if (letter == 'e' && (statement->database->of_formulas || goes_to_output(tree, call))) {
            check_written(tree, argument);
        } else if ((argument->kinds & ~sql_argument_safe_kinds(letter)) != 0 &&
                   !argument->collated) {
            add_check(tree, argument, CHECK_ARGUMENT)->letter = letter;
        }
    }
}

static bool has_index_zero(const struct node *node)
{
    return node_calls(node, "#subscript") && node->count == 2 &&
           node->children[1]->value.kind == KIND_INTEGER && node->children[1]->value.integer == 0;
}

/* A difference, a remainder and the key of json_each show that the author counts from 0. */
static bool may_count_from_one(const struct node *node)
{
    if (!node_calls(node, "#subscript") || node->count != 2) {
        return false;
    }
    const struct node *index = node->children[1];
    if (node_is_constant(index)) {
        return index->value.kind == KIND_INTEGER && index->value.integer > 0;
    }
    return !(index->type == NODE_ARITHMETIC && strchr("-%", index->operation) != NULL) &&
           !node_calls(index, "- mod") &&
           !(index->type == NODE_COLUMN && index->table != NULL &&
             index->table->operation == TABLE_EACH);
}

static void check_call(struct statement *statement, leat_context *ctx, struct node *call)
{
    struct tree *tree = statement->tree;
    if (call->site.function == NULL) {
        struct node *check = add_check(tree, call, CHECK_UNKNOWN_FUNCTION);
        check->site.text = call->text;
        return;
    }
    if (node_has_trait(call, FUNCTION_AGGREGATE)) {
        warn_of_one_record(tree, ctx, node_above(call, NODE_SELECT),
                           call->is_window ? "a window function" : "an aggregate function");
        if (call->count > 0 && (call->distinct || node_calls(call, "min max"))) {
            check_sorted(tree, call->children[0]);
        }
    }
    if (node_calls(call, "-> ->>") && call->children[1]->type == NODE_FIELD) {
        add_check(tree, call, CHECK_PATH)->site.text = call->text;
    }
    if (may_count_from_one(call) && !node_contains(tree->query, has_index_zero)) {
        (void)add_check(tree, call->children[1], CHECK_INDEX);
    }
    if (call->site.function->compute == NULL) {
        check_arguments(statement, call);
    }
}

static void check_node(struct statement *statement, leat_context *ctx, struct node *node)
{
    struct tree *tree = statement->tree;
    for (int i = 0; i < node->count; i++) {
        check_node(statement, ctx, node->children[i]);
    }
    if (node->type == NODE_ARITHMETIC) {
        check_joining(tree, ctx, node);
        if (node->operation == '/') {
            check_division(statement, ctx, node);
        }
    } else if (node->type == NODE_FIELD) {
        check_brackets(tree, ctx, node);
    } else if (node->type == NODE_CALL) {
        check_call(statement, ctx, node);
    } else if (node->type == NODE_SELECT) {
        check_select(tree, ctx, node);
    } else if (node->type == NODE_IN_QUERY) {
        check_search(tree, node);
    } else if (node->type == NODE_CLAUSE &&
               (node->operation == CLAUSE_GROUP || node->operation == CLAUSE_ORDER)) {
        check_terms(tree, node);
    }
}

void sql_warnings_add(struct statement *statement, leat_context *ctx)
{
    check_node(statement, ctx, statement->tree->query);
}
