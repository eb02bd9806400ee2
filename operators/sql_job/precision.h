/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the operators keep the places of a number and the microseconds of a time. Parameters say so,
 * and not the SQL of a column, since state is checked by that text.
 */
#ifndef LEAT_SQL_JOB_PRECISION_H
#define LEAT_SQL_JOB_PRECISION_H

#include "scope.h"

/** As infer_type, but a computed DECIMAL has its places. */
const struct type *precision_type(const struct scope *scope, const struct node *node);
/** Returns whether a call of an aggregate function must keep more than the usual places. It gives
 *  `*result` its places, and warns if the function cannot keep them. */
bool precision_of_call(const struct scope *scope, const struct node *call, const char *node_name,
                       const struct type **result);
/** Lists a column of `aggregate` or `over` in the parameter `exact`. */
void precision_keep_places(struct job *job, struct entry *node, const char *column);

/** Returns whether the column is a time that may be finer than the record's timestamp. */
bool precision_has_microseconds(const struct column *column);
/** Returns the relation's time column if that is so, or NULL. */
const struct column *precision_find_time(const struct relation *relation);
/** These let a sorter, or an `aggregate`, order by the microseconds of a column. They take NULL. */
void precision_sort_by(struct job *job, struct entry *node, const struct column *time);
void precision_aggregate_by(struct job *job, struct entry *node, const struct column *time);
/** For a construct that goes by milliseconds: refuses a time that is declared with more places. If
 *  it is declared with none, a record that has more will fail. */
void precision_check_milliseconds(struct job *job, const struct relation *relation,
                                  const char *construct, const char *at);

#endif
