/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which part of a record each result column of the outermost SELECT becomes. */
#ifndef LEAT_SQL_COLUMNS_H
#define LEAT_SQL_COLUMNS_H

#include "sql_base/statement.h"

/** Returns the role of a column that AS or a table gives this name. */
enum column_role columns_role_of(const char *name);
/** Fills in the columns of a statement whose tree is resolved, and refuses their errors. */
void columns_read(struct statement *statement);

#endif
