/* SPDX-License-Identifier: Apache-2.0 */
/* What is known without a record: the values of constant expressions, and certain mismatches. */
#ifndef LEAT_SQL_CONSTANTS_H
#define LEAT_SQL_CONSTANTS_H

#include "sql_base/database.h"
#include "sql_base/syntax/tree.h"

/** Takes a node that Leat computes, and that is ready to be evaluated. Makes a constant of it if it
 *  is one. Refuses it if it would fail for any record. */
void constants_fold(struct tree *tree, struct database *database, struct node *node);

#endif
