/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kept fields: the parameter `keep` of `sql` lists paths in the result, and each object on such a
 * path keeps only the listed fields. They form a tree below each column.
 *
 * Where a column is a field of the record, the scan that finds it finds the kept fields too. Any
 * other column is written whole, and then scanned.
 */
#ifndef LEAT_OPERATORS_KEPT_FIELDS_H
#define LEAT_OPERATORS_KEPT_FIELDS_H

#include "statement.h"

/** Gives the columns of a prepared statement their `kept`. LEAT_ERR_FATAL: a path is wrong. */
leat_status kept_fields_read(struct statement *statement, leat_context *ctx);
/** Call it before statement_finish, also after a failure. */
void kept_fields_free(struct statement *statement);

/** Writes the column straight from the record, and returns whether it could. */
bool kept_fields_copy(struct statement *statement, const struct kept_fields *kept);
/** Removes the other fields from the column, whose JSON is in the row from `start` on. */
void kept_fields_trim(struct statement *statement, struct kept_fields *kept, size_t start);

#endif
