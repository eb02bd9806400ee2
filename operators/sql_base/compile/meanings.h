/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the spelling of an expression says of its number, beyond the kind: that it has a fraction, a
 * fixed count of places, or the unit ms. PostgreSQL and DuckDB know the same from their types.
 */
#ifndef LEAT_SQL_MEANINGS_H
#define LEAT_SQL_MEANINGS_H

#include "sql_base/database.h"
#include "sql_base/syntax/tree.h"

/** Infers the meaning of a node that has its kinds, after the meanings of its children. */
void meanings_infer(const struct tree *tree, const struct database *database, struct node *node);
/** Returns the SQL of the column of `aggregate` that the node reads, or "". Takes a NULL group. */
const char *meanings_column_of(const struct group *group, const struct node *node);
/** Whether the SQL of a column of `aggregate` gives a mean or the like. */
bool meanings_is_mean(const char *column);

#endif
