/* SPDX-License-Identifier: Apache-2.0 */
/* Infers which kinds of values an expression may give, and finds its function or literal value. */
#ifndef LEAT_SQL_KINDS_H
#define LEAT_SQL_KINDS_H

#include "sql_base/database.h"
#include "sql_base/syntax/tree.h"

/** Infers these for a resolved node whose children have their kinds. */
void kinds_infer(struct tree *tree, const struct database *database, struct node *node);

#endif
