/* SPDX-License-Identifier: Apache-2.0 */
#include "pitfalls.h"

#include "sql_base/checks.h"
#include "sql_base/functions/arguments.h"
#include "sql_base/functions/table.h"

#include <string.h>

static struct node *add_check(struct tree *tree, struct node *node, enum check check)
{
    struct node *wrapper = tree_wrap(tree, node, NODE_CHECK);
    wrapper->operation = (int)check;
    wrapper->site.text = wrapper->parent->text;
    return wrapper;
}

_Noreturn static void refuse(struct tree *tree, const struct node *node, const char *problem,
                             const char *fix)
{
    tree_refuse(tree, node->text.data,
                tree_format(tree, "in %s, %s", sql_quote(node->text).text, problem), fix);
}

/* ---- Spellings that mean something else in other engines ---- */

static bool is_number(const struct node *node)
{
    return node->kinds != 0 && (node->kinds & ~(unsigned)KINDS_NUMBER) == 0;
}

static bool is_text(const struct node *node)
{
    return node->is_text || node->type == NODE_COLLATE;
}

static void check_text_beside_number(struct tree *tree, const struct node *comparison)
{
    const struct node *first = comparison->children[0];
    for (int i = 1; i < comparison->count; i++) {
        const struct node *other = comparison->children[i];
        if ((is_text(first) && is_number(other)) || (is_text(other) && is_number(first))) {
            refuse(tree, comparison, "a text is compared with a number",
                   "cast it to INT or DECIMAL, or put the number in quotes");
        }
    }
}

static void check_field(struct tree *tree, const struct node *field)
{
    static const char *const columns_of_ksqldb[][2] = {
        {"ROWTIME", "timestamp"},        {"ROWKEY", "key"},
        {"ROWPARTITION", "partition"},   {"ROWOFFSET", "offset"},
        {"WINDOWSTART", "window_start"}, {"WINDOWEND", "window_end"}};
    if (field->token.kind != TOKEN_NAME) {
        return;
    }
    /* A name that needs no quotes is more likely meant as an array of one item. */
    struct step name = token_first_step(field->token);
    if (name.quote == ']' && token_read(name.at, true).size == name.size &&
        sqlite3_keyword_check(name.at, name.size) == 0) {
        refuse(tree, field, "the brackets only quote the name of a field",
               "leave them out, or write ARRAY[x] for an array");
    }
    for (size_t i = 0; i < sizeof columns_of_ksqldb / sizeof *columns_of_ksqldb; i++) {
        if (name.quote == 0 && strcmp(field->name, columns_of_ksqldb[i][0]) == 0) {
            tree_refuse(tree, field->text.data,
                        tree_format(tree, "%s is a column of ksqlDB", field->name),
                        tree_format(tree, "write %s, or value.%s for a field of that name",
                                    columns_of_ksqldb[i][1], field->name));
        }
    }
}

/* ---- Queries ---- */

static void check_several_rows(struct tree *tree, const struct node *node, const char *need)
{
    const struct node *select = node->type == NODE_SELECT ? node : node_above(node, NODE_SELECT);
    if (select != NULL && node_count(select, NODE_TABLE) == 1 &&
        node_child(select, NODE_TABLE)->operation == TABLE_RECORD) {
        tree_refuse(
            tree, node->text.data,
            tree_format(tree, "the query has %s, but SQL sees one record at a time", need),
            "use the operator aggregate for totals and ranks, sql_keyed with before for a key's "
            "earlier records, or distinct to drop duplicates");
    }
}

static bool may_mix(unsigned kinds)
{
    return (kinds & KINDS_NUMBER) != 0 && (kinds & KINDS_TEXT) != 0;
}

/* A call would take the collation from a column, and the bytes from a field alone. */
static bool may_be_wrapped(const struct node *node)
{
    return node != NULL && node->parent != NULL && !node->collated && !node->as_bytes &&
           !node_is_row(node);
}

static void check_sorted(struct tree *tree, struct node *node, enum check check)
{
    if (may_be_wrapped(node) && may_mix(node->kinds)) {
        add_check(tree, node, check)->partner = node;
    }
}

/* SQLite compares these two operands of `user`, or their items if they are rows. */
static void check_pair(struct tree *tree, const struct node *user, struct node *a, struct node *b,
                       enum check check)
{
    if (may_be_wrapped(a) && may_be_wrapped(b) && may_mix(a->kinds | b->kinds)) {
        struct node *owner = add_check(tree, a, check);
        owner->site.text = user->text;
        owner->partner = add_check(tree, b, check)->partner = owner;
    } else if (b != NULL && a->type == NODE_ROW && b->type == NODE_ROW) {
        for (int i = 0; i < a->count && i < b->count; i++) {
            check_pair(tree, user, a->children[i], b->children[i], check);
        }
    }
}

static void check_terms(struct tree *tree, const struct node *clause)
{
    const struct node *select = clause->parent->type == NODE_QUERY
                                    ? node_child(clause->parent, NODE_SELECT)
                                    : clause->parent;
    for (int i = 0; i < clause->count; i++) {
        struct node *term = clause->children[i];
        bool is_position = term->type == NODE_LITERAL && term->value.kind == KIND_INTEGER;
        if (is_position && term->value.integer >= 1 &&
            term->value.integer <= select->columns.count) {
            term = select->columns.items[term->value.integer - 1].expression;
        } else if (term->type == NODE_COLUMN && term->table == NULL) {
            term = term->definition;
        }
        check_sorted(tree, term, clause->operation == CLAUSE_ORDER ? CHECK_ORDERED : CHECK_MATCHED);
    }
}

static void check_select(struct tree *tree, struct node *select)
{
    if (select->distinct || node_clause(select, CLAUSE_GROUP) != NULL) {
        check_several_rows(tree, select, select->distinct ? "SELECT DISTINCT" : "GROUP BY");
    }
    for (int i = 0; select->distinct && i < select->columns.count; i++) {
        check_sorted(tree, select->columns.items[i].expression, CHECK_MATCHED);
    }
}

static void check_comparison(struct tree *tree, struct node *node)
{
    check_text_beside_number(tree, node);
    bool orders = node->type == NODE_BETWEEN || ((node->operation & OUTCOME_LESS) == 0) !=
                                                    ((node->operation & OUTCOME_GREATER) == 0);
    for (int i = 1; node->children[0]->type == NODE_ROW && i < node->count; i++) {
        check_pair(tree, node, node->children[0], node->children[i],
                   orders ? CHECK_ORDERED : CHECK_MATCHED);
    }
}

/* ---- Calls ---- */

/* Leat cannot convert the arguments of a function that SQLite computes, so it checks them. */
static void check_arguments(struct tree *tree, struct node *call)
{
    for (int i = 0; i < call->count && call->children[i]->type != NODE_CLAUSE; i++) {
        struct node *argument = call->children[i];
        char letter = sql_function_argument(call->site.function, i);
        unsigned safe_kinds =
            sql_argument_safe_kinds(letter) & ~(letter == 't' ? KINDS_BOOLEAN : 0U);
        if ((argument->kinds & ~safe_kinds) != 0 && !argument->collated) {
            struct node *check = add_check(tree, argument, CHECK_ARGUMENT);
            check->letter = letter;
            check->site.function = call->site.function;
        }
    }
}

static void check_call(struct tree *tree, struct node *call)
{
    if (node_has_trait(call, FUNCTION_AGGREGATE)) {
        check_several_rows(tree, call,
                           call->is_window ? "a window function" : "an aggregate function");
        if (call->count > 0 && (call->distinct || node_calls(call, "min max"))) {
            check_sorted(tree, call->children[0],
                         node_calls(call, "min max") ? CHECK_ORDERED : CHECK_MATCHED);
        }
    } else if (node_calls(call, "nullif greatest least min max")) {
        check_text_beside_number(tree, call);
    } else if (node_calls(call, "length") && node_gives_array(call->children[0])) {
        refuse(tree, call, "the argument is an array", "write cardinality(x) to count its items");
    } else if (node_calls(call, "-> ->>") && call->children[1]->type == NODE_FIELD) {
        add_check(tree, call, CHECK_PATH)->site.text = call->text;
    }
    if (call->site.function->compute == NULL) {
        check_arguments(tree, call);
    }
}

static void check_node(struct tree *tree, struct node *node)
{
    for (int i = 0; i < node->count; i++) {
        check_node(tree, node->children[i]);
    }
    if (node->type == NODE_ARITHMETIC && node->operation == '+' && node->children[0]->is_text &&
        node->children[1]->is_text) {
        refuse(tree, node, "+ does not take texts", "write concat(a, b) to join them");
    } else if (node->type >= NODE_COMPARE && node->type <= NODE_MATCH) {
        check_comparison(tree, node);
    } else if (node->type == NODE_FIELD) {
        check_field(tree, node);
    } else if (node->type == NODE_CALL && node->site.function != NULL) {
        check_call(tree, node);
    } else if (node->type == NODE_SELECT) {
        check_select(tree, node);
    } else if (node->type == NODE_IN_QUERY && node_child(node->children[1], NODE_SELECT) != NULL) {
        check_pair(tree, node, node->children[0],
                   node_child(node->children[1], NODE_SELECT)->columns.items->expression,
                   CHECK_MATCHED);
    } else if (node->type == NODE_CLAUSE &&
               (node->operation == CLAUSE_GROUP || node->operation == CLAUSE_ORDER)) {
        check_terms(tree, node);
    }
}

void pitfalls_check(struct tree *tree)
{
    check_node(tree, tree->query);
}
