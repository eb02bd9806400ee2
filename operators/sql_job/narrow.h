/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drops the fields that a job has no use for, before a repartition or a store gets them.
 *
 * The columns keep their paths and their JSON, so state does not depend on whether this was done.
 */
#ifndef LEAT_SQL_JOB_NARROW_H
#define LEAT_SQL_JOB_NARROW_H

#include "select.h"

/** Leaves only the declared columns in the records of a source or an operator. Rows in a store need
 *  them all, since an edit of the query may read another one. Any other relation stays as it is. */
void narrow_to_declared(struct selection *selection, struct relation *relation);
/** Adds a node that leaves only the columns that the job uses, and the results in `more`, which may
 *  be NULL. Each column gets a lineage of its own. The result of a join or of groups has few other
 *  columns, and keeps them. */
void narrow_to_read(struct selection *selection, struct relation *relation, const char *more);
/** After row_fields_trim: gives those nodes their columns. */
void narrow_finish(struct job *job);
/** When the file is complete: turns a node of narrow_to_declared into the `carry` of its reader, if
 *  that gives the same records. It saves a call and a scan for each record. */
void narrow_merge(struct job *job);
/** Makes a field of a column that reads the record's timestamp, if there is one. */
void narrow_keep_timestamp(struct selection *selection, struct relation *relation);
/** For a node that stores no rows, this leaves only the fields that its groups and aggregates read,
 *  and `time`, which may be NULL. A job with dead letters keeps the declared columns. Returns
 *  the `carry` with which the node does that itself, or NULL if it needs none. */
const char *narrow_to_used(struct selection *selection, struct relation *relation,
                           struct columns computed, const struct column *time);

#endif
