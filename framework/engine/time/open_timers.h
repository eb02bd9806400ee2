/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Open timers: counts the open windows and timers of a worker's tasks for the metrics.
 *
 * A count reads a task's timers one by one. So during a run it stops at a limit, and the more it
 * has read, the later comes the next. Only the count at the end of --until-end has no limit.
 */
#ifndef LEAT_ENGINE_OPEN_TIMERS_H
#define LEAT_ENGINE_OPEN_TIMERS_H

#include "engine/assignment.h"

/** Counts in the running tasks, and sets `*next_us` to the time for the next call. */
enum status open_timers_refresh(const struct environment *env, const struct assignment *assignment,
                                int64_t *next_us, struct error *error);
/** Counts what the tasks leave when the run ends. `complete`: it has reached the end of its input,
 *  so the records that wait in sorters are counted too. */
enum status open_timers_count_last(const struct environment *env,
                                   const struct assignment *assignment, bool complete,
                                   struct error *error);

#endif
