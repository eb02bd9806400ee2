/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds by their types the operations whose results depend on a time zone, and gives them the
 * job's. A job without one is refused at such a place if it mentions a zone elsewhere.
 *
 *   instant  a TIMESTAMP or a TIMESTAMPTZ
 *   local    a DATE, or the TIMESTAMP that AT TIME ZONE gives. No zone applies to it, until it
 *            meets an instant.
 */
#ifndef LEAT_SQL_JOB_CALENDAR_H
#define LEAT_SQL_JOB_CALENDAR_H

#include "scope.h"

/** Refuses an operation that lacks its zone. Returns whether it is computed in the job's. */
bool calendar_check(const struct scope *scope, const struct node *node);
/** Returns the SQL of an operand that must become an instant or get offsets, and else NULL. */
const char *calendar_print_operand(const struct scope *scope, const struct node *node,
                                   const struct node *operand);
/** Returns whether the SQL of the operation itself depends on the job's zone. */
bool calendar_rewrites(const struct scope *scope, const struct node *node);
/** Returns whether an interval may have days or months, whose length depends on the zone. */
bool calendar_may_count_days(struct tree *tree, const struct node *interval);

#endif
