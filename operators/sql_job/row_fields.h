/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drops the undeclared fields of a ROW before a join gets it, unless something may show them. Such
 * a ROW is *trimmed*. That is known only when the whole job is compiled, so each step notes on the
 * lineage what it reads, and the note goes upstream through all copies of the column.
 *
 * *Steps* name a part of a column, as ".a.b" does. The empty steps name the whole column.
 */
#ifndef LEAT_SQL_JOB_ROW_FIELDS_H
#define LEAT_SQL_JOB_ROW_FIELDS_H

#include "relation.h"

/** Notes that this part is read with all that is in it. The lineage may be NULL. */
void row_fields_note_use(struct job *job, struct lineage *lineage, const char *steps);
/** Notes that each of the columns is read whole. */
void row_fields_note_whole(struct job *job, struct columns columns);
/** Notes that the text of the row decides a tie. What UNNEST drops has no part in that. */
void row_fields_note_text(struct job *job, struct columns columns);
/** Notes what the readers of the views get. Call it when all nodes and settings are there. */
void row_fields_note_outputs(struct job *job);
/** Notes that a join gets the columns. */
void row_fields_note_join(struct columns columns);
/** Notes that an `sql` node writes the column under its name, and so could trim it. */
void row_fields_note_writer(struct job *job, struct entry *node, const struct column *column);
/** Gives these nodes their parameter `keep`. Call it after all notes. */
void row_fields_trim(struct job *job);
/** Adds the paths for `keep` that leave only what is read of a column, which is a field of the
 *  value. Call it after all notes, and before row_fields_trim. */
void row_fields_keep_used(struct job *job, const struct column *column, struct names *kept);

/** Whether this part is read, or with `or_within` anything in it. */
bool row_fields_are_used(const struct lineage *lineage, const char *steps, bool or_within);
/** Whether a node upstream drops the whole column (narrow.h). Call it when all nodes are there. */
bool row_fields_are_dropped(const struct job *job, struct lineage *lineage);
/** Whether a node upstream trims this part. Call it after row_fields_trim. */
bool row_fields_are_trimmed(struct job *job, struct lineage *lineage, const char *steps);

#endif
