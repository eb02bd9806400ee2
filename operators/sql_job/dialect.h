/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The expressions that the compiler spells in another way for the nodes, by their types. Most of
 * them would now mean the same as written, but state is checked by the rewritten text.
 */
#ifndef LEAT_SQL_JOB_DIALECT_H
#define LEAT_SQL_JOB_DIALECT_H

#include "scope.h"
#include "sql_base/compile/changed_meanings.h"

/** Whether the option is SET dialect, which is no key of the topology file. */
bool dialect_is_option(const struct option *option);
void dialect_set(struct job *job, const struct option *option);

/** Whether the node itself is rewritten. */
bool dialect_rewrites(const struct scope *scope, const struct node *node);
/** Returns the SQL of such a node, and NULL for any other one. */
const char *dialect_print(const struct scope *scope, const struct node *node);
/** Tells the host of a construct that meant something else in 0.6.0. */
void dialect_tell(struct job *job, const char *at, enum changed_meaning change, const char *sql);
/** Returns the type of a call if its rewrite decides it, or else NULL. */
const struct type *dialect_type(const struct scope *scope, const struct node *call);
/** Whether it is a call that reads the present time. */
bool dialect_reads_now(const struct scope *scope, const struct node *node);

#endif
