/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the tables that the job itself makes, and then declares as streams. */
#ifndef LEAT_SQL_JOB_UPDATES_H
#define LEAT_SQL_JOB_UPDATES_H

#include "relation.h"

/** After all statements: warns of each such source or operator that a query reads. */
void updates_warn_of_streams(struct job *job);

#endif
