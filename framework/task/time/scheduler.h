/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scheduler: finds what is due in a task, and runs it. That is a stored timer (timer.h), a periodic
 * timer or *tick* (ticks.h), or the *release* of a record that has waited to be sorted (sorting.h).
 * A *continuation*, the rest of a record's suspended processing (task/continuation.h), comes before
 * all of these. The functions that run, drop or describe a "timer" handle all four.
 *
 * Work of event time runs in the order of sort keys (sort_key.h): by time, then by node from
 * upstream to downstream, and within a node releases, timers and ticks in turn. So a node has all
 * results of a time before its own timers of that time fire. Work of wall time follows.
 *
 * The exception is a *removal*: a timer that only removes expired state. No result depends on it,
 * so it *may lag* (record/extensions/timer_roles.h). The task counts the store writes of removals,
 * and pauses removals at a limit. All other work lowers the count by more than it writes, so
 * removals keep up with any input.
 *
 * Invariants
 *  - No timer or tick of event time fires before its node's watermark has reached it.
 *  - No timer, tick or release runs while a continuation waits, or within another one.
 */
#ifndef LEAT_TASK_SCHEDULER_H
#define LEAT_TASK_SCHEDULER_H

#include "task/task.h"

/** A timer that has failed before and is not to be called again, and why. */
struct failed_timer {
    struct bytes timer; /* This is the `identity` from task_last_timer, or its schedule. */
    const struct error *why;
    const struct failed_timer *next;
};

/** Recomputes the watermarks after the inputs in task->times have changed. Timers may become
 *  due. */
void task_update_time(struct task *task);
/** Runs the first due work, or returns STATUS_NOT_FOUND if there is none. Other statuses are as for
 *  task_run_record, and a timer that fails stays due. A timer in the list `failed_timers` (may be
 *  NULL) fails for the reason given there, without a call of its operator. */
enum status task_run_timer(struct task *task, int64_t wall_ms,
                           const struct failed_timer *failed_timers, struct error *error);
/** Skips the timer that has just failed, so that it does not fire again. A tick moves on to its
 *  next time. A released record or a continuation is removed; if `flags` is not 0, it is processed
 *  once more with these record flags (record/extensions/flags.h). */
enum status task_drop_timer(struct task *task, uint32_t flags, struct error *error);
/** Returns whether removals are paused, whether or not any are waiting. */
bool task_removal_lags(const struct task *task);
/** Resets the count of the removals' writes, so that removals resume. Call it when idle. */
void task_allow_removal(struct task *task);
/** Updates the count of the removals' writes after a record or timer. Only task/ may call this. */
void task_count_removal(struct task *task);
/** Returns whether task_run_timer has work to do. The call is cheap. */
bool task_timer_due(struct task *task, int64_t wall_ms);
/** Returns a wall time before which no timer or tick of the wall clock is due, or INT64_MAX. */
int64_t task_next_wall(struct task *task, int64_t wall_ms);
/** Returns whether a record, a timer or a tick of event time may be waiting for a watermark. */
bool task_waits_for_time(const struct task *task);
/** Returns whether a record or timer that has run may give more results with its time and sort
 *  key, through a continuation or a timer for wall time 0. */
bool task_is_unfinished(struct task *task);
/** Returns whether a timer for wall time 0, which means "at once", is still to fire. */
bool task_has_timer_at_once(struct task *task);
/** Raises each node's fired time, the watermark that a commit publishes, up to the first timer that
 *  has yet to run. */
void task_note_fired(struct task *task);
/** Returns whether no work is due, and neither `node` nor a node upstream of it in the task has
 *  pending results, such as open windows (closing.h). */
bool task_is_closed(struct task *task, uint32_t node, int64_t wall_ms);

/** Call this before `on_error` is applied to a timer. Returns STATUS_FATAL for the second tick in a
 *  row that exceeds `limits`. An undone tick leaves its work to the next, so all would fail. */
enum status task_check_failed_tick(const struct task *task, struct error *error);

/** Describes what task_run_timer has run. It is valid until the next record or timer begins. */
struct last_timer {
    struct bytes identity; /* This is the same in each retry, and null after an input record. */
    bool is_tick;
    bool is_release; /* It is the release of a record, or a continuation. */
};
struct last_timer task_last_timer(const struct task *task);

#endif
