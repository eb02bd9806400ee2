/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes the relation of a list of columns. A column is a field of the value, the record's
 * timestamp, or *derived*: computed, or read by METADATA. One node adds the derived columns to the
 * value, so they are fields for all queries.
 */
#ifndef LEAT_SQL_JOB_DECLARED_COLUMNS_H
#define LEAT_SQL_JOB_DECLARED_COLUMNS_H

#include "relation.h"

struct relation declared_columns_compile(struct job *job, const struct job_statement *statement);
/** Returns the time column, or NULL. */
const struct column *declared_columns_find_time(const struct relation *relation);
/** Lets a source, which has its options, take its timestamps from the time column. */
void declared_columns_set_time(struct job *job, const struct job_statement *statement,
                               const struct relation *relation, struct entry *source);
/** Returns the relation for a query. The first call adds the node, if one is needed. */
struct relation declared_columns_derive(struct job *job, struct definition *definition);
/** Returns the relation of the records as they are, in which a derived column is its SQL. */
struct relation declared_columns_of_records(struct job *job, const struct definition *definition);

#endif
