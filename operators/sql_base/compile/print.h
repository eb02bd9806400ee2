/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints a planned statement for SQLite. Each largest subtree that Leat computes becomes one call,
 * leat_eval(n, ...), whose further arguments are the parts of it that SQLite computes.
 */
#ifndef LEAT_SQL_PRINT_H
#define LEAT_SQL_PRINT_H

#include "sql_base/statement.h"

/** Prints and prepares the statement, or refuses it with SQLite's error in the user's terms. */
void print_and_prepare(struct statement *statement);

#endif
