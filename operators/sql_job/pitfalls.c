/* SPDX-License-Identifier: Apache-2.0 */
#include "pitfalls.h"

#include "dialect.h"
#include "sql_base/functions/user.h"

/* A literal, or the result of a function such as regexp_extract, converts to a number instead. */
static bool is_declared_text(const struct scope *scope, const struct node *node)
{
    return (node->type == NODE_NAME || node->type == NODE_CAST ||
            scope_column(scope, node) != NULL) &&
           infer_type(scope, node)->kind == TYPE_TEXT;
}

static void refuse_text_beside_number(const struct scope *scope, const struct node *text,
                                      const struct node *number)
{
    if (is_declared_text(scope, text) && type_is_number(infer_type(scope, number))) {
        const struct sql_quotation name = sql_quote(text->text);
        refuse(scope->job->tree, text->text.data,
               "%s is TEXT, and is compared with a number; write %s::int or %s::decimal, or "
               "TRY_CAST if some rows have no number there",
               name.text, name.text, name.text);
    }
}

enum { READS_NOW = 1, READS_TIME_COLUMN = 2, READS_OTHER = 4 };

static unsigned find_reads(const struct scope *scope, const struct node *node)
{
    const struct column *column = scope_column(scope, node);
    if (column != NULL || node->type == NODE_NAME) {
        return column != NULL && column->meaning.is_time ? READS_TIME_COLUMN : READS_OTHER;
    }
    unsigned reads = dialect_reads_now(scope, node) ? READS_NOW : 0;
    for (int i = 0; i < node->count; i++) {
        reads |= find_reads(scope, node->children[i]);
    }
    return reads;
}

static bool may_read_now(const struct node *node)
{
    return node_calls(node, "now date time datetime julianday unixepoch strftime");
}

void pitfalls_refuse(const struct scope *scope, const struct node *node)
{
    struct tree *tree = scope->job->tree;
    if (node->type == NODE_CALL && sql_user_find(scope->job->functions, node->name, -1) != NULL) {
        return;
    }
    const struct node *comparison = node->type == NODE_CASE_OF ? node->children[0] : node;
    bool compares = (comparison->type >= NODE_COMPARE && comparison->type <= NODE_MATCH) ||
                    node_calls(node, "nullif greatest least min max");
    for (int i = 1; compares && i < comparison->count; i++) {
        refuse_text_beside_number(scope, comparison->children[0], comparison->children[i]);
        refuse_text_beside_number(scope, comparison->children[i], comparison->children[0]);
    }
    bool subtracts = (node->type == NODE_ARITHMETIC && node->operation == '-') ||
                     node_calls(node, "age date_diff datediff timestampdiff");
    if ((compares || subtracts) && node_contains(node, may_read_now) &&
        find_reads(scope, comparison) == (READS_NOW | READS_TIME_COLUMN)) {
        refuse(tree, node->text.data,
               "the present time is the row's own time and not that of the clock, so it always "
               "equals the time column; write a constant time, or a window such as HOP for recent "
               "rows");
    }
    const struct type *measured =
        node_calls(node, "length") ? infer_type(scope, node->children[0]) : NULL;
    if (measured != NULL && measured->element != NULL && !measured->is_map) {
        const struct sql_quotation name = sql_quote(node->children[0]->text);
        refuse(tree, node->text.data, "%s is an ARRAY; write cardinality(%s) to count its items",
               name.text, name.text);
    }
}
