/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prepares each expression as its node will. So the errors that only this finds, such as a wrong
 * pattern or time zone, get their place in the user's text, and quote no generated SQL.
 */
#ifndef LEAT_SQL_JOB_DRY_RUN_H
#define LEAT_SQL_JOB_DRY_RUN_H

#include "scope.h"

/** Refuses the expression, whose generated SQL is `sql`, if its node would. */
void dry_run_expression(const struct scope *scope, const struct node *node, const char *sql);
/** Takes NULL. */
void dry_run_finish(struct dry_run *dry_run);

#endif
