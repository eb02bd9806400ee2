/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pitfalls: valid SQL whose result cannot be what was meant. This pass refuses it where that is
 * plain without data, and puts a NODE_CHECK (checks.h) around a value that has to be seen first.
 */
#ifndef LEAT_SQL_PITFALLS_H
#define LEAT_SQL_PITFALLS_H

#include "sql_base/syntax/tree.h"

void pitfalls_check(struct tree *tree);

#endif
