/* SPDX-License-Identifier: Apache-2.0 */
#include "changed_kinds.h"

#include "carry.h"
#include "origins.h"
#include "record/extensions/fields.h"

/* Returns whether the expression `state` of sql_keyed may give an object or an array. */
static bool stores_json(const struct tree *tree)
{
    bool found = (tree->select->columns.items->origins & ORIGIN_JSON) != 0;
    for (const struct node *node = tree->newest; node != NULL; node = node->older) {
        found |= node->type == NODE_PART && node->operation == PART_VALUE &&
                 node->carries >= CARRIES_DOCUMENTS;
    }
    return found;
}

static bool may_be_document(const struct database *database, const struct node *node)
{
    bool may_be_state = database->keyed && (node->origins & ORIGIN_DATA) != 0;
    return (node->origins & ORIGIN_DOCUMENT) != 0 && (!may_be_state || database->stores_json);
}

/* The parser has limited the depth of the tree. */
/* NOLINTBEGIN(misc-no-recursion) */
static bool may_compute_boolean(const struct node *node)
{
    bool found = node->kinds == KINDS_BOOLEAN && (node->origins & ORIGIN_DATA) == 0;
    for (int i = 0; i < node->count && !found; i++) {
        found = (node->type == NODE_CARRY || origins_passes_on(node, i)) &&
                may_compute_boolean(node->children[i]);
    }
    return found;
}

/* `is_written` says that the node's value becomes a part of JSON. */
static void declare_within(const struct statement *statement, const char *column,
                           const struct node *node, bool is_written)
{
    const struct database *database = statement->database;
    is_written |= node->type == NODE_CARRY && node->operation == CARRY_TO_JSON;
    if (is_written && may_be_document(database, node)) {
        leat_declare_field(database->row.ctx, LEAT_FIELD_NESTED, column,
                           sql_quote(node->text).text);
    } else if (is_written && (node->origins & ORIGIN_DATA) != 0 && may_compute_boolean(node)) {
        leat_declare_field(database->row.ctx, LEAT_FIELD_BOOLEAN, column,
                           sql_quote(node->text).text);
    }
    for (int i = 0; i < node->count; i++) {
        declare_within(statement, column, node->children[i], false);
    }
}
/* NOLINTEND(misc-no-recursion) */

void changed_kinds_declare(struct statement *statement)
{
    struct tree *tree = statement->tree;
    struct database *database = statement->database;
    bool is_expression = tree->form == TREE_EXPRESSION;
    bool is_state = is_expression && database->keyed && database->purpose == PURPOSE_COPY;
    database->stores_json |= is_state && stores_json(tree);
    for (int i = 0; database->row.ctx != NULL && !database->dry_run && i < statement->column_count;
         i++) {
        const struct result_column *column = &statement->columns[i];
        const struct node *node = origins_expression(tree->select, i);
        if (node != NULL && column->carries != CARRIES_NOTHING) {
            const char *place =
                is_expression ? tree->label : tree_format(tree, "the column \"%s\"", column->name);
            declare_within(statement, place, node,
                           column->carries >= CARRIES_DOCUMENTS && !is_state);
        }
    }
}
