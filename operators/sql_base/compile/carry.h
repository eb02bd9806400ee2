/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rule that a carried value keeps its kind and its digits (values/carried.h).
 *
 * A value is *written* by a result column, a state, a JSON builder, and wherever it becomes a text.
 * From there this pass follows CASE, coalesce and the like to the fields, states and items that may
 * give the value, and has these keep their digits. Where the value passes a subquery or a sorter,
 * it gets a box.
 *
 * A key keeps the bytes that stored state has. So a number is carried into one only as a text, and
 * a loss of digits fails the record.
 */
#ifndef LEAT_SQL_CARRY_H
#define LEAT_SQL_CARRY_H

#include "sql_base/statement.h"

/** Rewrites the tree. It runs after pitfalls.h has placed its checks. */
void carry_values(struct statement *statement);
/** Puts a NODE_CARRY above the node, and returns it. */
struct node *carry_wrap(struct tree *tree, struct node *node, enum carry_step step);

#endif
