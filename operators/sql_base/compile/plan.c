/* SPDX-License-Identifier: Apache-2.0 */
#include "plan.h"

#include "carry.h"
#include "constants.h"
#include "sql_base/evaluate.h"
#include "sql_base/list_index.h"

#include <string.h>

/* A function of SQLite takes 127 arguments, and the first of leat_eval is a number. */
enum { PARAMETER_LIMIT = 126 };

/* What the parent of a condition needs to know of it. */
enum question { ASKS_VALUE, ASKS_IF_TRUE, ASKS_IF_FALSE };

struct position {
    enum question question;
    /* The query may have rows without the record, or must know when a term can be tested. So Leat
       gets the fields and columns of `record` from SQLite. */
    bool reads_table;
    bool may_be_skipped; /* It is within a bound or an item that a comparison may not need. */
};

static bool is_condition_of(const struct node *node, int index)
{
    switch (node->type) {
    case NODE_IS_TRUTH:
    case NODE_NOT:
    case NODE_AND:
    case NODE_OR:
        return true;
    case NODE_CASE:
        return index % 2 == 0 && index + 1 < node->count;
    default:
        return node->type == NODE_CLAUSE && node->operation <= CLAUSE_HAVING;
    }
}

static enum question question_for(const struct node *node, int index, enum question own)
{
    if (node->type == NODE_AND || node->type == NODE_OR) {
        return own;
    }
    if (node->type == NODE_NOT) {
        return own == ASKS_VALUE ? own : own == ASKS_IF_TRUE ? ASKS_IF_FALSE : ASKS_IF_TRUE;
    }
    return node->type != NODE_IS_TRUTH && is_condition_of(node, index) ? ASKS_IF_TRUE : ASKS_VALUE;
}

/* An unknown function may be an aggregate. */
static bool has_aggregate(const struct node *node)
{
    bool found = node->type == NODE_CALL &&
                 (node->site.function == NULL || node_has_trait(node, FUNCTION_AGGREGATE));
    for (int i = 0; !found && i < node->count; i++) {
        found = has_aggregate(node->children[i]);
    }
    return found;
}

/* SQLite passes `json = x` to json_each as its argument. */
static bool is_table_argument(const struct node *node)
{
    return node->type == NODE_COLUMN && node->table != NULL &&
           node->table->operation == TABLE_EACH &&
           step_is(token_last_step(node->token), "json root");
}

/* No number and no time begins with a letter. */
static bool is_word(const struct node *node)
{
    const leat_bytes text = node->value.text;
    return node->type == NODE_LITERAL && node->value.kind == KIND_TEXT && text.size > 0 &&
           *(const unsigned char *)text.data > '9' && strcasestr(text.data, "true") == NULL &&
           strcasestr(text.data, "false") == NULL;
}

/* A word equals only the same text, without a mismatch, so SQLite can test its own value. */
static bool tests_for_words(const struct node *node)
{
    const struct node *tested = node->children[0];
    bool is_equality =
        node->type == NODE_COMPARE &&
        (node->operation == OUTCOME_EQUAL || node->operation == (OUTCOME_LESS | OUTCOME_GREATER));
    bool found = (is_equality || node->type == NODE_IN) &&
                 (node_calls(tested, "->> json_extract") ||
                  (tested->type == NODE_COLUMN && tested->table != NULL &&
                   tested->table->operation == TABLE_EACH));
    for (int i = 1; found && i < node->count; i++) {
        found = is_word(node->children[i]);
    }
    return found;
}

static bool compares_in_sqlite(const struct node *node)
{
    bool found = node->collated || node->parameter_count > PARAMETER_LIMIT;
    for (int i = 0; !found && i < node->count; i++) {
        found = node_is_row(node->children[i]) || is_table_argument(node->children[i]);
    }
    return found;
}

/* SQLite computes all parameters of a comparison beforehand. So a lazy form in an operand that may
 * be skipped stays with Leat, as long as none of its own parameters can fail. */
static bool stays_lazy(const struct node *node, struct position position)
{
    return position.may_be_skipped && !node->has_eager_parameter &&
           node->parameter_count <= PARAMETER_LIMIT;
}

static bool belongs_to_sqlite(const struct node *node, struct position position)
{
    switch (node->type) {
    case NODE_FIELD:
    case NODE_PART:
        return position.reads_table;
    case NODE_CALL:
        return node->site.function == NULL || node->site.function->compute == NULL ||
               (node_has_trait(node, FUNCTION_COMPARES) && compares_in_sqlite(node));
    case NODE_COMPARE:
    case NODE_BETWEEN:
    case NODE_IN:
    case NODE_MATCH:
        return compares_in_sqlite(node) || tests_for_words(node);
    case NODE_IS_NULL:
    case NODE_NOT:
        return node->children[0]->in_sqlite && !stays_lazy(node, position);
    case NODE_AND:
    case NODE_OR:
    case NODE_CASE:
    case NODE_CASE_OF:
    case NODE_COALESCE:
        return node->parameter_count > 0 && !stays_lazy(node, position);
    default:
        return node->type == NODE_COLUMN || node->type >= NODE_COLLATE;
    }
}

/* Of the parts of a record, only the value can fail when it is read (gaps.c). */
static bool is_plain_part(const struct node *node)
{
    return node->type == NODE_PART && node->operation != PART_VALUE;
}

static void place(struct statement *statement, struct node *node, struct position position)
{
    for (int i = 0; i < node->count; i++) {
        node->parameter_count += node->children[i]->parameter_count;
        node->has_eager_parameter |= node->children[i]->has_eager_parameter;
    }
    /* A row of one value is that value in brackets, so the child gets a leat_eval of its own. */
    for (int i = 0;
         node->type < NODE_COLLATE && node->parameter_count > PARAMETER_LIMIT && i < node->count;
         i++) {
        if (node->children[i]->parameter_count > 1) {
            node->parameter_count -= node->children[i]->parameter_count - 1;
            place(statement, tree_wrap(statement->tree, node->children[i], NODE_ROW), position);
            node->has_eager_parameter = true;
        }
    }
    node->in_sqlite = belongs_to_sqlite(node, position);
    node->parameter_count = node->in_sqlite ? 1 : node->parameter_count;
    node->is_deferred = node->in_sqlite && node->type == NODE_FIELD && position.may_be_skipped;
    node->has_eager_parameter |= node->in_sqlite && !node->is_deferred && !is_plain_part(node);
    node->is_condition = position.question != ASKS_VALUE;
    node->stops_at_null =
        position.question == (node->type == NODE_AND ? ASKS_IF_TRUE : ASKS_IF_FALSE);
    evaluate_prepare(statement->tree, node);
    if (!node->in_sqlite && node->type != NODE_CARRY) {
        constants_fold(statement->tree, statement->database, node);
    }
    if (!node->in_sqlite && (node->type == NODE_IN || node->type == NODE_MATCH)) {
        list_index_build(statement->tree, &statement->database->context, node);
    }
}

/* A condition needs a NODE_TRUTH unless it is a boolean, or a number that SQLite tests. A boolean
 * of SQLite needs one among results of other kinds, since only its subtype tells it from a number.
 * */
static bool needs_truth(const struct node *node, int index, struct position position)
{
    const struct node *child = node->children[index];
    if (!is_condition_of(node, index)) {
        return node->type >= NODE_CASE && node->type <= NODE_COALESCE && child->in_sqlite &&
               child->kinds == KINDS_BOOLEAN && node->kinds != KINDS_BOOLEAN;
    }
    bool is_number = (child->kinds & ~(unsigned)KINDS_NUMBER) == 0;
    bool sqlite_tests = child->in_sqlite && child->is_condition && !stays_lazy(child, position);
    return child->kinds != KINDS_BOOLEAN && !(sqlite_tests && is_number);
}

/* SQLite tells whether a row has the record, and Leat then reads the value with its digits. */
static bool needs_restoring(const struct node *node)
{
    return (node->type == NODE_FIELD || node->type == NODE_PART) && node->in_sqlite &&
           node->carries != CARRIES_NOTHING && node->parent->type != NODE_CARRY;
}

static bool may_skip(const struct node *node, int index, struct position position)
{
    bool stops_early =
        node->type == NODE_BETWEEN || node->type == NODE_IN || node->type == NODE_MATCH;
    return node->type < NODE_COLLATE && (position.may_be_skipped || (stops_early && index >= 2));
}

static void plan(struct statement *statement, struct node *node, struct position position)
{
    if (node->type == NODE_SELECT || node->type == NODE_QUERY) {
        const struct node *select =
            node->type == NODE_SELECT ? node : node_child(node, NODE_SELECT);
        position.reads_table =
            position.reads_table || node_count(select, NODE_TABLE) > 1 || has_aggregate(node);
    }
    /* The table `record` tells whether a path leads to a column that the row lacks (gaps.c). */
    bool may_meet_gap = node_calls(node, "-> ->>") && node->site.function->compute != NULL;
    for (int i = 0; i < node->count; i++) {
        struct node *child = node->children[i];
        bool is_document = may_meet_gap && i == 0;
        const struct position inner = {question_for(node, i, position.question),
                                       position.reads_table || is_document,
                                       may_skip(node, i, position) && !is_document};
        plan(statement, child, inner);
        if (needs_restoring(child)) {
            enum carry_step step =
                child->carries == CARRIES_AS_JSON ? CARRY_TO_JSON : CARRY_RESTORE;
            place(statement, carry_wrap(statement->tree, child, step), inner);
        }
        if (needs_truth(node, i, position)) {
            struct node *truth = tree_wrap(statement->tree, child, NODE_TRUTH);
            truth->kinds = KINDS_BOOLEAN;
            place(statement, truth, inner);
        }
    }
    place(statement, node, position);
}

bool plan_statement(struct statement *statement)
{
    struct tree *tree = statement->tree;
    const struct node *select = tree->select, *table = node_child(select, NODE_TABLE);
    plan(statement, tree->query, (struct position){0});
    const struct node *where = node_clause(select, CLAUSE_WHERE);
    bool is_plain = tree->query->count == 1 && node_count(select, NODE_CLAUSE) == (where != NULL) &&
                    node_count(select, NODE_TABLE) <= 1 && !has_aggregate(select) &&
                    (table == NULL || (table->operation == TABLE_RECORD && table->count == 0));
    if (!is_plain || (where != NULL && where->children[0]->parameter_count > 0)) {
        return true;
    }
    statement->filter = where == NULL ? NULL : where->children[0];
    for (int i = 0; i < select->count; i++) {
        if (select->children[i]->count > 0 &&
            select->children[i]->children[0]->parameter_count > 0) {
            return true;
        }
    }
    return false;
}
