/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scheduler: finds what is due in a task, and runs it. That is a stored timer (timer.h), a periodic
 * timer or *tick* (ticks.h), or the *release* of a record that has waited to be sorted (sorting.h).
 * Continuations (task/continuation.h) come before all of these.
 *
 * Work of event time runs in the order of sort keys (sort_key.h): by time, then by node from
 * upstream to downstream, and within a node releases, timers and ticks in turn. So a node has all
 * results of a time before its own timers of that time fire. Work of wall time follows.
 *
 * The exception are timers that *may lag* (record/extensions/timer_roles.h), on which no result
 * depends. The task counts their writes, and above a limit they are not due. All other work lowers
 * the count by more than it writes, so removal keeps up with any input.
 */
#ifndef LEAT_TASK_SCHEDULER_H
#define LEAT_TASK_SCHEDULER_H

#include "task/task.h"

/** A timer that has failed before and is not to be called again, and why. */
struct failed_timer {
    struct bytes timer; /* as task_last_timer gives it */
    const struct error *why;
    const struct failed_timer *next;
};

/** Moves the watermarks after the inputs were changed in `times`. Timers may be due then. */
void task_update_time(struct task *task);
/** Runs the earliest due timer or tick. STATUS_NOT_FOUND: none is due. Other statuses are as for
 *  task_run_record, and a timer that fails stays due. One that is in the list `failed_timers` (may
 *  be NULL) fails for the reason given there, and is not called. */
enum status task_run_timer(struct task *task, int64_t wall_ms,
                           const struct failed_timer *failed_timers, struct error *error);
/** Removes a timer that has failed and is skipped, so that it does not fire again. A released
 * record leaves its sorter; with `flags` (record/extensions/flags.h) it is processed once more. */
enum status task_drop_timer(struct task *task, uint32_t flags, struct error *error);
/** Returns whether timers that may lag are held back at present. There need not be any. */
bool task_removal_lags(const struct task *task);
/** Lets the next portion of these timers run. It is for a caller that has nothing else to do. */
void task_allow_removal(struct task *task);
/** Updates that count after a record or timer. It is for task/ only. */
void task_count_removal(struct task *task);
/** Returns whether a timer or tick is due (cheap). */
bool task_timer_due(struct task *task, int64_t wall_ms);
/** Returns a wall time before which no timer or tick of the wall clock is due, or INT64_MAX. */
int64_t task_next_wall(struct task *task, int64_t wall_ms);
/** Returns whether a record, a timer or a tick of event time may be waiting for a watermark. */
bool task_waits_for_time(const struct task *task);
/** Returns whether a record or timer that has run is still to give results with its time and sort
 *  key. */
bool task_is_unfinished(struct task *task);
/** Returns whether a timer for wall time 0 is still to fire. */
bool task_has_timer_at_once(struct task *task);
/** Raises each node's fired time, the watermark that a commit publishes, up to the first timer that
 *  has yet to run. */
void task_note_fired(struct task *task);
/** Returns whether no timer is due, and no node of the task up to this one has results to
 *  release. */
bool task_is_closed(struct task *task, uint32_t node, int64_t wall_ms);

/** What task_run_timer has run. It lasts until the next work item begins. */
struct last_timer {
    struct bytes identity; /* The same in each attempt. It is null after a record. */
    bool is_tick;
    bool is_release; /* It is the release of a record, or a continuation. */
};
struct last_timer task_last_timer(const struct task *task);

#endif
