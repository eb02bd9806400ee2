/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pass that decides who computes each node. Leat computes every operator and cast, and each
 * function that has an implementation. SQLite computes queries, its other functions, and
 * comparisons of rows or with a collation. A lazy form around any of those is SQLite's too, because
 * the values that Leat needs from SQLite are computed before Leat is called.
 */
#ifndef LEAT_SQL_PLAN_H
#define LEAT_SQL_PLAN_H

#include "sql_base/statement.h"

/** Also sets the statement's `filter`. Returns whether the statement needs SQLite. */
bool plan_statement(struct statement *statement);

#endif
