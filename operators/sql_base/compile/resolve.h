/* SPDX-License-Identifier: Apache-2.0 */
/* The pass that resolves all names (names.h) and infers all kinds (kinds.h). */
#ifndef LEAT_SQL_RESOLVE_H
#define LEAT_SQL_RESOLVE_H

#include "sql_base/database.h"
#include "sql_base/syntax/tree.h"

void resolve_statement(struct tree *tree, struct database *database);

#endif
