/* SPDX-License-Identifier: Apache-2.0 */
#include "nulls.h"

#include "carry.h"
#include "origins.h"
#include "sql_base/checks.h"

static bool lacks_else(const struct node *node)
{
    return node->type == NODE_CASE ? node->count % 2 == 0
                                   : node->type == NODE_CASE_OF && node->operation == node->count;
}

/* Returns whether the statement allows for a NULL from this node. */
static bool expects_null(const struct node *node)
{
    for (const struct node *user = node->parent; user != NULL; node = user, user = user->parent) {
        bool is_last = user->count > 0 && user->children[user->count - 1] == node;
        if ((user->type == NODE_COALESCE && !is_last) || user->type == NODE_IS_NULL ||
            user->type == NODE_IS_TRUTH || node_has_trait(user, FUNCTION_AGGREGATE) ||
            (user->type == NODE_COMPARE && (user->operation & OUTCOME_NULL_IS_VALUE) != 0) ||
            (user->type == NODE_CALL && user->kinds == KINDS_JSON && user->children[0] != node)) {
            return true;
        }
    }
    return false;
}

static bool reads_state(const struct node *node)
{
    return (node->type == NODE_PART && node->operation >= PART_STATE) ||
           (node->type == NODE_FIELD && node->operation > FIELD_OF_KEY);
}

/* Returns whether the node gives NULL if one of its operands is NULL. */
static bool computes(const struct node *node)
{
    return node->type == NODE_ARITHMETIC || node_calls(node, "||") ||
           (node_calls(node, "min max") && !node_has_trait(node, FUNCTION_AGGREGATE));
}

static bool computes_with_state(const struct node *node)
{
    return computes(node) && node_contains(node, reads_state);
}

/* A part of an object or array is lost as a whole state is. `is_part` says that a NULL from the
 * node becomes such a part. */
static void check_parts(struct tree *tree, struct node *node, bool is_part)
{
    if (is_part && computes_with_state(node)) {
        tree_wrap(tree, node, NODE_CHECK)->operation = CHECK_PART_OF_STATE;
        return;
    }
    bool builds = node->type == NODE_CALL && node->kinds == KINDS_JSON;
    for (int i = 0; i < node->count; i++) {
        bool passes_null = node->type == NODE_COALESCE
                               ? i + 1 == node->count
                               : origins_passes_on(node, i) || node->type == NODE_CAST ||
                                     node_calls(node, "round abs");
        check_parts(tree, node->children[i], builds || (is_part && passes_null));
    }
}

static void find_in(struct statement *statement, struct node *node, bool is_result)
{
    struct statement_nulls *nulls = &statement->nulls;
    for (int i = 0; i < node->count; i++) {
        bool passes = node->type >= NODE_QUERY || (origins_passes_on(node, i) && !computes(node));
        find_in(statement, node->children[i], is_result && passes);
    }
    bool is_of_record = node->type == NODE_FIELD && node->operation <= FIELD_OF_KEY;
    if (is_of_record && !expects_null(node)) {
        nulls->needs_field[node->field] = true;
    }
    nulls->reads_state |= reads_state(node);
    nulls->computes |= is_result && computes_with_state(node);
    nulls->copies |=
        is_result && node->type != NODE_PART &&
        (node_reads_field(node) || node_calls(node, "-> ->> json_extract #subscript item_at"));
    nulls->is_implied |= lacks_else(node) || node->type == NODE_SUBQUERY ||
                         node_calls(node, "nullif") || (node->cast != NULL && node->cast->tries);
    if (node->type == NODE_LITERAL && node->value.kind == KIND_NULL && !expects_null(node)) {
        (void)carry_wrap(statement->tree, node, CARRY_WRITTEN_NULL);
    }
}

void nulls_find(struct statement *statement)
{
    statement->nulls.needs_field = tree_allocate(statement->tree, FIELD_LIMIT * sizeof(bool));
    find_in(statement, statement->tree->query, true);
    check_parts(statement->tree, statement->tree->query, false);
}
