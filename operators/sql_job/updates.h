/* SPDX-License-Identifier: Apache-2.0 */
/* The nodes that give the updates of a table: who reads them, and how often they are sent. */
#ifndef LEAT_SQL_JOB_UPDATES_H
#define LEAT_SQL_JOB_UPDATES_H

#include "relation.h"

/** After all statements: warns of each such source or operator that a query reads. */
void updates_warn_of_streams(struct job *job);
/** Whether the node takes "emit": "commit". */
bool updates_can_merge(const struct entry *node);
/** Whether the node has a `ttl`, or a variable that may give one. */
bool updates_expire(const struct entry *node);
/** After all statements: gives the job's `emit` to each such node that has none of its own. Without
 *  that setting, an aggregate gets "change" unless a reader downstream needs every update. */
void updates_apply_emit(struct job *job);
/** Writes "table": false on the queries of streams, so that the plan takes none for a table. */
void updates_mark_streams(struct job *job);
/** Whether the node adds up a stream, so that a SET may say that updates are meant to count. */
bool updates_can_count(const struct entry *node);

#endif
