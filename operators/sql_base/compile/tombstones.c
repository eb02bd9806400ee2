/* SPDX-License-Identifier: Apache-2.0 */
#include "tombstones.h"

#include "record/extensions/parts.h"
#include "sql_base/record_fields.h"

static bool is_wrapper(const struct node *node)
{
    return node->type == NODE_TRUTH || node->type == NODE_CHECK || node->type == NODE_CARRY;
}

/* Returns whether the node is NULL if the record's value is. */
static bool is_null(struct node *node)
{
    node = node_origin(node);
    if (node == NULL || node->type == NODE_PART || node->type == NODE_FIELD) {
        return node != NULL &&
               node->operation == (node->type == NODE_PART ? PART_VALUE : FIELD_OF_VALUE);
    }
    bool takes_all = node->type == NODE_ARITHMETIC || node_calls(node, "||") ||
                     (node->type == NODE_COMPARE && (node->operation & OUTCOME_NULL_IS_VALUE) == 0);
    bool takes_first =
        takes_all || is_wrapper(node) || node->type == NODE_CAST || node->type == NODE_NOT ||
        node->type == NODE_BETWEEN || node->type == NODE_IN ||
        node_calls(node, "-> ->> #like #ilike json json_extract json_set json_insert "
                         "json_replace json_remove json_patch");
    bool found = false;
    for (int i = 0; i < node->count && (takes_all || (takes_first && i == 0)); i++) {
        found |= is_null(node->children[i]);
    }
    return found;
}

/* Returns whether the condition is never true if the record's value is NULL. */
static bool fails(struct node *condition)
{
    if (condition->type == NODE_AND || condition->type == NODE_OR) {
        int count = 0;
        for (int i = 0; i < condition->count; i++) {
            count += fails(condition->children[i]);
        }
        return condition->type == NODE_AND ? count > 0 : count == condition->count;
    }
    if (is_wrapper(condition)) {
        return fails(condition->children[0]);
    }
    bool is_test = (condition->type == NODE_IS_NULL && condition->negated) ||
                   (condition->type == NODE_IS_TRUTH && !condition->negated);
    return is_null(is_test ? condition->children[0] : condition);
}

/* Returns whether the condition is always true if the record's value is NULL. */
static bool holds(struct node *condition)
{
    return is_wrapper(condition) ? holds(condition->children[0])
                                 : condition->type == NODE_IS_NULL && !condition->negated &&
                                       is_null(condition->children[0]);
}

/* Returns whether the node is never NULL if the record's value is. The children of a CASE are pairs
   of a condition and a result, and then any ELSE. */
static bool is_filled(struct node *node)
{
    node = node_origin(node);
    if (node == NULL || node_is_constant(node)) {
        return node != NULL && node->value.kind != KIND_NULL;
    }
    for (int i = 0; node->type == NODE_CASE && i < node->count; i += 2) {
        bool is_else = i + 1 == node->count;
        if (is_else || holds(node->children[i])) {
            return is_filled(node->children[is_else ? i : i + 1]);
        }
        if (!fails(node->children[i]) && !is_filled(node->children[i + 1])) {
            return false;
        }
    }
    return is_wrapper(node) || node->type == NODE_COALESCE
               ? is_filled(node->children[node->count - 1])
               : node_calls(node, "json_object json_array json_build_object json_build_array");
}

bool tombstones_are_dropped(const struct statement *statement)
{
    const struct node *where = node_clause(statement->tree->select, CLAUSE_WHERE);
    return (statement->filter != NULL && fails(statement->filter)) ||
           (where != NULL && where->count > 0 && fails(where->children[0]));
}

/* Returns whether the node asks if the record's value is NULL. */
static bool tests_value(const struct node *node)
{
    if (node->type != NODE_IS_NULL && node->type != NODE_COALESCE) {
        return false;
    }
    const struct node *operand = node_origin(node->children[0]);
    return operand != NULL && operand->type == NODE_PART && operand->operation == PART_VALUE;
}

/* The test in "value IS NULL OR ..." only lets tombstones pass. */
static bool tests_value_in_condition(const struct node *condition)
{
    if (condition->type != NODE_OR && !is_wrapper(condition)) {
        return node_contains(condition, tests_value);
    }
    bool tests = false;
    for (int i = 0; i < condition->count; i++) {
        struct node *child = condition->children[i];
        tests |= !(condition->type == NODE_OR && holds(child)) && tests_value_in_condition(child);
    }
    return tests;
}

bool tombstones_are_tested(const struct statement *statement)
{
    const struct node *select = statement->tree->select;
    const struct node *where = node_clause(select, CLAUSE_WHERE);
    bool tests = statement->filter != NULL && tests_value_in_condition(statement->filter);
    for (int i = 0; i < select->count; i++) {
        const struct node *child = select->children[i];
        tests |= child == where && where->count > 0 ? tests_value_in_condition(where->children[0])
                                                    : node_contains(child, tests_value);
    }
    return tests;
}

bool tombstones_may_be_made(const struct statement *statement)
{
    const struct node *where = node_clause(statement->tree->select, CLAUSE_WHERE);
    return statement->filter != NULL || (where != NULL && where->count > 0) ||
           !statement_maps_rows(statement);
}

uint32_t tombstones_parts(const struct statement *statement)
{
    bool drops = tombstones_are_dropped(statement);
    bool passes = statement->member_count == 0 && !drops;
    bool makes = false;
    for (int i = 0; i < statement->column_count; i++) {
        if (statement->columns[i].role == COLUMN_VALUE) {
            struct node *value = node_origin(statement->tree->select->columns.items[i].expression);
            passes &= !is_filled(value);
            makes = value != NULL && !is_filled(value) &&
                    (node_is_constant(value) || value->type == NODE_CASE);
        }
    }
    bool fills = !passes && !drops && tombstones_are_tested(statement);
    return (makes ? LEAT_PARTS_MAKES_TOMBSTONES : 0) | (fills ? LEAT_PARTS_FILLS_TOMBSTONES : 0) |
           (passes ? 0 : LEAT_PARTS_ENDS_TOMBSTONES) |
           (statement->assigns_time ? LEAT_PARTS_DATES_ROWS : 0);
}
