/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pass that finds what a statement reads of a record: its uses (uses.h), the fields that must
 * not be gaps (gaps.c), and the names of which the node may have to warn (record_fields.h). It
 * refuses what the statement must not read.
 */
#ifndef LEAT_SQL_READS_H
#define LEAT_SQL_READS_H

#include "sql_base/statement.h"

/** The tree is resolved, and the columns have been read. */
void reads_find(struct statement *statement);

#endif
