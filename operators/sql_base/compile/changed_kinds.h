/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the columns that release 0.4.0 wrote with another kind, so that `check` can name them. That
 * release wrote a record's value or a state as a string, and a computed boolean as 1 or 0.
 */
#ifndef LEAT_SQL_CHANGED_KINDS_H
#define LEAT_SQL_CHANGED_KINDS_H

#include "sql_base/statement.h"

/** Declares these columns to the plan. Call it after carry_values, and in `sql_keyed` first for the
 *  parameter `state`. */
void changed_kinds_declare(struct statement *statement);

#endif
