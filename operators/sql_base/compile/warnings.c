/* SPDX-License-Identifier: Apache-2.0 */
#include "warnings.h"

#include "sql_base/checks.h"
#include "sql_base/functions/arguments.h"
#include "sql_base/functions/table.h"
#include "sql_base/lost_kinds.h"

#include <string.h>

static struct node *add_check(struct tree *tree, struct node *node, enum check check)
{
    struct node *wrapper = tree_wrap(tree, node, NODE_CHECK);
    wrapper->operation = (int)check;
    wrapper->site.text = wrapper->parent->text;
    wrapper->is_strict = node->is_strict;
    return wrapper;
}

static bool contains(const struct node *node, bool (*test)(const struct node *))
{
    bool found = test(node);
    for (int i = 0; !found && i < node->count; i++) {
        found = contains(node->children[i], test);
    }
    return found;
}

/* ---- Divisions ---- */

/* By a decimal literal or a cast, the author has chosen a type. */
static bool chooses_type(const struct node *node)
{
    return node->type == NODE_CAST || (node->type == NODE_LITERAL && node->value.kind == KIND_REAL);
}

/* The star of count(*) stands for columns. */
static bool is_name(const struct node *node)
{
    return node->type == NODE_FIELD || node->type == NODE_PART || node->type == NODE_COLUMN ||
           node->is_star;
}

static void check_divided_fields(struct tree *tree, struct node *node)
{
    if (node_reads_field(node)) {
        if (node->parent->type != NODE_CHECK) {
            (void)add_check(tree, node, CHECK_DIVIDED);
        }
        return;
    }
    for (int i = 0; node->type != NODE_TABLE && !node_has_trait(node, FUNCTION_APPLIES_PATH) &&
                    i < node->count;
         i++) {
        check_divided_fields(tree, node->children[i]);
    }
}

/* A cast to a whole number drops the fraction on purpose. */
static void check_division(struct tree *tree, leat_context *ctx, struct node *division)
{
    if (division->kinds == KINDS_REAL || node_above(division, NODE_CAST) != NULL ||
        contains(division, chooses_type)) {
        return;
    }
    check_divided_fields(tree, division);
    if (!contains(division->children[1], is_name)) {
        return;
    }
    struct sql_quotation sql = sql_quote(division->text);
    bool is_whole = strlen(sql.text) == division->text.size &&
                    memcmp(sql.text, division->text.data, division->text.size) == 0;
    const char *example = is_whole ? sql.text : "a / b";
    leat_warn_once(
        ctx, tree_format(tree, "division:%.300s:%s", tree->label, sql.text),
        "%s: in the division %s, whole numbers divide without a fraction, and 41.0 may "
        "come as 41; write 1.0 * %s to keep the fraction, or CAST(%s AS INTEGER) to drop it",
        tree->label, sql.text, example, example);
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

static bool is_in_each_row(const struct tree *tree, const struct node *node)
{
    while (node->type == NODE_CALL && !node_has_trait(node, FUNCTION_AGGREGATE)) {
        node = node->parent;
    }
    return node->type == NODE_RESULT && node->parent == tree->select &&
           node_count(tree->query, NODE_SELECT) == 1;
}

static void check_written(struct statement *statement, struct node *argument)
{
    struct tree *tree = statement->tree;
    bool has_path = lost_kinds_has_path(argument);
    if ((has_path || argument->type == NODE_FIELD) && is_in_each_row(tree, argument->parent)) {
        struct node *check = tree_node(tree, NODE_CHECK, argument->parent->text);
        check->operation = CHECK_BOOLEAN_AS_NUMBER;
        check->watched = argument;
        check->next_check = statement->row_checks;
        statement->row_checks = check;
    } else if (has_path || (argument->kinds & KINDS_BOOLEAN) != 0) {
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
        if (letter == 'e' && goes_to_output(tree, call)) {
            check_written(statement, argument);
        } else if ((argument->kinds & ~sql_argument_safe_kinds(letter)) != 0 &&
                   !argument->collated) {
            add_check(tree, argument, CHECK_ARGUMENT)->letter = letter;
        }
    }
}

static bool has_index(const struct node *node, bool zero)
{
    return node_calls(node, "#subscript") && node->count == 2 &&
           node->children[1]->value.kind == KIND_INTEGER &&
           (zero ? node->children[1]->value.integer == 0 : node->children[1]->value.integer > 0);
}

static bool has_index_zero(const struct node *node)
{
    return has_index(node, true);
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
        (void)add_check(tree, call->children[1], CHECK_PATH);
    }
    if (has_index(call, false) && !contains(tree->query, has_index_zero)) {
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
    if (node->type == NODE_ARITHMETIC && node->operation == '/') {
        check_division(tree, ctx, node);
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
