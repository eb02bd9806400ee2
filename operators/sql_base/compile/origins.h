/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Origins: where the value of each expression may come from, and whether it becomes part of a key.
 * carry.h rewrites the tree by these facts.
 *
 * A *slot* is one result column of a query, over all its SELECTs or rows of VALUES. The column of
 * the first SELECT holds what is known of it.
 */
#ifndef LEAT_SQL_ORIGINS_H
#define LEAT_SQL_ORIGINS_H

#include "sql_base/statement.h"

/** Gives each star a child for each of its columns, and sets `origins` and `in_key` of all nodes,
 *  and `origins` and `is_boxed` of all slots. */
void origins_find(struct statement *statement);

/** Returns whether only a box keeps the kinds of a value with these origins. */
static inline bool origins_need_box(unsigned origins)
{
    bool may_be_json = (origins & (ORIGIN_DOCUMENT | ORIGIN_JSON)) != 0;
    return (origins & ORIGINS_DIGITS) != 0 || (may_be_json && (origins & (origins - 1)) != 0);
}

/** Returns whether JSON that is a number stays JSON in this node. That of json_extract is a numeral
 *  instead, except in a key, which keeps the bytes that stored state has. */
static inline bool origins_give_json(const struct node *node)
{
    return (node->origins & ORIGIN_JSON) != 0 &&
           ((node->origins & ORIGIN_PATH) == 0 || node->in_key);
}

/** Returns whether the node may give the value of this child unchanged. */
bool origins_passes_on(const struct node *node, int index);
/** Returns whether it is `->>` or json_extract, for which SQLite could compute `->`. */
bool origins_reads_path(const struct node *node);
/** Returns the slot that a column or a subquery reads, or NULL. */
struct tree_column *origins_slot(const struct node *node);
/** Returns the expression that a SELECT, or a row of VALUES, has for a slot. It is NULL for a
 *  column of a star over `record` alone in the outermost query. */
struct node *origins_expression(const struct node *select, int index);
/** Calls `visit` for each expression of a slot. */
void origins_visit(const struct node *query, int index, void (*visit)(struct node *, void *),
                   void *argument);

#endif
