/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists what the state of each node depends on: its rows, keys, aggregates and stored columns, each
 * by its lineage (lineage.h). The host commits these, and so finds the state that an edit makes
 * stale.
 *
 * Each function follows one step of a SELECT, and also gives the results of that step their
 * lineage.
 */
#ifndef LEAT_SQL_JOB_DEPENDENCIES_H
#define LEAT_SQL_JOB_DEPENDENCIES_H

#include "join.h"

/** These two do nothing if their step has added no node. `input` is the relation before it. */
void dependencies_of_groups(struct selection *selection, const struct relation *input);
void dependencies_of_over(struct selection *selection);
void dependencies_of_distinct(struct selection *selection, const struct entry *node);
void dependencies_of_join(struct join *join, const struct entry *node);
/** Notes that a term of WHERE also applies before the join. */
void dependencies_filter_early(struct join *join, const struct node *term);

/** After all statements: gives the host the dependencies, and notes of the state without a
 *  bound. */
void dependencies_report(struct job *job);

#endif
