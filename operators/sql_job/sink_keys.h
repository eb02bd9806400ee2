/* SPDX-License-Identifier: Apache-2.0 */
/* The key of a sink: the node of its PRIMARY KEY, and the columns that its table's key needs. */
#ifndef LEAT_SQL_JOB_SINK_KEYS_H
#define LEAT_SQL_JOB_SINK_KEYS_H

#include "relation.h"

/** Adds the node SINK_keyed, and returns its name. `input` is NULL for an output but the first. */
const char *sink_keys_add_node(struct job *job, const struct job_statement *sink,
                               const struct definition *input);
/** Returns the columns that show the whole key of the table that the view ranks, or none. */
struct names sink_keys_of_ranked(struct job *job, const struct relation *view);
/** Gives a sink with `upsert` its keys `row_key` and `ranked_key`. `view` may be NULL. */
void sink_keys_list(struct job *job, struct entry *sink, const struct relation *view);

#endif
