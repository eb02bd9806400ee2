/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The equality of ROW, MAP and ARRAY. One such value has many texts, and the function `canonical`
 * gives them all the same one. The compiler adds that function to keys and comparisons.
 */
#ifndef LEAT_SQL_JOB_NESTED_H
#define LEAT_SQL_JOB_NESTED_H

#include "scope.h"

/** Returns the SQL with the call of `canonical` for its type. */
const char *nested_canonical_sql(struct job *job, const char *sql, const struct type *type);
/** Returns the SQL of a value that becomes a key, or is counted once. `at` is its place. */
const char *nested_key_sql(struct job *job, const char *sql, const struct type *type,
                           const char *at);
/** Returns the type of the operands if the node is a comparison that needs them canonical. */
const struct type *nested_compared_type(const struct scope *scope, const struct node *comparison);

#endif
