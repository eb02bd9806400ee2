/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pass that finds valid SQL whose result may not be what was meant. It warns at once of what is
 * plain without data, and puts a NODE_CHECK (checks.h) around a value that has to be seen first.
 */
#ifndef LEAT_SQL_WARNINGS_H
#define LEAT_SQL_WARNINGS_H

#include "sql_base/statement.h"

void sql_warnings_add(struct statement *statement, leat_context *ctx);

#endif
