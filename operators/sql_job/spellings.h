/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the host what the user has written for generated SQL that a node's message may quote. */
#ifndef LEAT_SQL_JOB_SPELLINGS_H
#define LEAT_SQL_JOB_SPELLINGS_H

#include "scope.h"

/** Tells an expression that has been printed, and its parts. The host reads a column by itself. */
void spellings_tell(const struct scope *scope, const struct node *node);

#endif
