/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Windows of time. A window first adds its bounds as columns without a path. If GROUP BY or a
 * ranking follows directly, its `aggregate` computes them. Otherwise an `sql` node does.
 *
 * A column has the meaning of a bound only if it tells its window. The start of CUMULATE does not.
 */
#ifndef LEAT_SQL_JOB_WINDOWS_H
#define LEAT_SQL_JOB_WINDOWS_H

#include "keys.h"
#include "relation.h"

enum { WINDOWS_CLOCK_CHANGE_MS = 3 * 3600 * 1000 }; /* No change of the clocks is larger. */

/** Returns how far the starts are apart, or 0 for months. */
int64_t windows_period_ms(const struct window_call *window);
/** Returns a length that no window exceeds. */
int64_t windows_longest_ms(const struct window_call *window);
bool windows_are_local(const struct window_call *window);
/** Gives the window the job's zone, unless it has its own. A short one gets an offset instead. */
void windows_settle_zone(struct job *job, struct window_call *window);
bool windows_overlap(const struct window_call *window);
bool windows_are_equal(const struct window_call *one, const struct window_call *other);
/** Whether both are bounds of equal windows, at one stage. */
bool windows_have_same(const struct meaning *one, const struct meaning *other);
/** Whether equal values of the two bounds mean equal ends of their windows. */
bool windows_end_together(const struct meaning *one, const struct meaning *other);
/** Continues a hash of lineage.h. */
uint32_t windows_hash(uint32_t hash, const struct window_call *window);
/** Returns the bound as a column that reads the fields `window_start` and `window_end`. */
struct column windows_read_bound(struct job *job, const struct column *before,
                                 enum window_stage stage);
/** Returns SQL for the start of the period of a time in ms, plus `shift` in ms or months. */
const char *windows_bound_sql(struct job *job, const struct window_call *window, const char *time,
                              const char *shift);
/** Returns SQL for the end, in ms, of the window of a bound that is not pending. */
const char *windows_end_sql(struct job *job, const struct column *bound);
/** Gives an `aggregate` the windows of a bound of its input, and may add a field to its key. The
 *  relation is that input, and gets the times and the filter of the results. */
void windows_set(struct job *job, struct relation *relation, struct entry *node,
                 const struct column *bound, struct key_fields key);
/** After a node that gives whole rows when their window closes, this updates their bounds. */
void windows_close_bounds(struct job *job, struct columns columns, const struct meaning *bound);

#endif
