/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the key `row` of sources and operators, by which the framework checks their records. */
#ifndef LEAT_SQL_JOB_DECLARED_ROWS_H
#define LEAT_SQL_JOB_DECLARED_ROWS_H

#include "relation.h"

/** Gives the node, which has its options, the columns and the key of the relation. */
void declared_rows_write(struct job *job, struct entry *node, const struct relation *relation);
/** Lets the node `reader` get the records of a source or operator unchecked. Ignores a view. */
void declared_rows_except(struct job *job, const struct definition *input, const char *reader);
/** Notes that a sink writes the records of a source or operator as they are. Ignores a view. */
void declared_rows_note_sink(struct job *job, const struct definition *input, const char *at);
/** Returns whether the WITH of a source has a zone, a unit or a format for its times. */
bool declared_rows_have_time_form(const struct job_statement *source);
/** Returns whether a source converts the times in one of its columns, whoever reads them. */
bool declared_rows_convert(const struct job *job, const struct job_statement *source,
                           const struct column *column);
/** Returns the node of a source or an operator, and NULL for a view. */
struct entry *declared_rows_node(const struct job *job, const struct definition *definition);
/** Lists the times that each source converts. All reads must have been marked. */
void declared_rows_write_times(struct job *job);
/** Replaces each source's option `exact` by the places of its numbers. All reads must have been
 *  marked. */
void declared_rows_write_places(struct job *job);
/** Lists each ROW and MAP that a query reads. Call it after row_fields_trim. */
void declared_rows_write_objects(struct job *job);

#endif
