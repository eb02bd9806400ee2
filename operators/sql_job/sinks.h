/* SPDX-License-Identifier: Apache-2.0 */
/* Fits the rows of a view to what its sinks write. */
#ifndef LEAT_SQL_JOB_SINKS_H
#define LEAT_SQL_JOB_SINKS_H

#include "relation.h"

/** Call it after the SET statements of sinks, and before those that may name a new node. */
void sinks_fit(struct job *job);

#endif
