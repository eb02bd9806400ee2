/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The expressions on whose meaning Flink and DuckDB agree, while Leat's SQL has another one. With
 * SET dialect = 'standard' the compiler rewrites them, so that the nodes need only one dialect. A
 * job that sets no dialect gets a warning for each.
 */
#ifndef LEAT_SQL_JOB_DIALECT_H
#define LEAT_SQL_JOB_DIALECT_H

#include "scope.h"

/** Whether the option is SET dialect, which is no key of the topology file. */
bool dialect_is_option(const struct option *option);
void dialect_set(struct job *job, const struct option *option);

/** Whether the job's dialect gives the node itself another meaning than its spelling has in a
 *  node. */
bool dialect_rewrites(const struct scope *scope, const struct node *node);
/** Returns the SQL of such a node. For any other one it returns NULL, and may warn. */
const char *dialect_print(const struct scope *scope, const struct node *node);
/** Returns the type of a call if the dialect decides it, or else NULL. */
const struct type *dialect_type(const struct scope *scope, const struct node *call);
/** Whether it calls Flink's DAYOFWEEK, which only a job has, and which dialect_print rewrites. */
bool dialect_is_dayofweek(const struct scope *scope, const struct node *node);
/** Whether it is a call that reads the present time. */
bool dialect_reads_now(const struct scope *scope, const struct node *node);

#endif
