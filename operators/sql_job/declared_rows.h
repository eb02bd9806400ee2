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
/** Returns whether the times of a source are converted. */
bool declared_rows_convert_times(const struct job *job, const struct definition *input);
/** Returns the node of a source or an operator, and NULL for a view. */
struct entry *declared_rows_node(const struct job *job, const struct definition *definition);
/** Returns the node's timestamp_zone, or NULL for UTC. */
const struct entry *declared_rows_zone(const struct entry *node);
/** Leaves each TIMESTAMP beside the source's time column in local time. */
void declared_rows_keep_local(struct job *job, const struct definition *source);

#endif
