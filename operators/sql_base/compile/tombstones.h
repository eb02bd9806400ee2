/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out whether a statement passes a tombstone on. The plan refuses that for a statement which
 * computes `timestamp` upstream of a duration, so the answer is "yes" wherever there is a doubt.
 */
#ifndef LEAT_SQL_TOMBSTONES_H
#define LEAT_SQL_TOMBSTONES_H

#include "sql_base/statement.h"

/** Returns whether the WHERE of a prepared statement is never true for a tombstone. */
bool tombstones_are_dropped(const struct statement *statement);
/** Returns whether the statement looks for tombstones, other than to let them pass. */
bool tombstones_are_tested(const struct statement *statement);
/** Returns whether the statement may give no row for a record, and so a tombstone for a table. */
bool tombstones_may_be_made(const struct statement *statement);
/** Returns the flags of record/extensions/parts.h that tell the plan what a prepared SELECT does to
 *  tombstones. */
uint32_t tombstones_parts(const struct statement *statement);

#endif
