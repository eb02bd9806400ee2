/* SPDX-License-Identifier: Apache-2.0 */
/* Pitfalls: valid expressions whose declared types show that their result cannot be meant. */
#ifndef LEAT_SQL_JOB_PITFALLS_H
#define LEAT_SQL_JOB_PITFALLS_H

#include "scope.h"

/** Refuses the node if it is such an expression itself. Its operands are not examined. */
void pitfalls_refuse(const struct scope *scope, const struct node *node);

#endif
