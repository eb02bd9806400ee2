/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the spelling of an expression says of its number, beyond the kind: that it has a fraction, a
 * fixed count of places, or the unit ms. PostgreSQL and DuckDB know the same from their types.
 */
#ifndef LEAT_SQL_MEANINGS_H
#define LEAT_SQL_MEANINGS_H

#include "sql_base/syntax/tree.h"

/** Infers the meaning of a node that has its kinds, after the meanings of its children. */
void meanings_infer(struct node *node);

#endif
