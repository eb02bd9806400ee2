/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements `--close-windows`. When the input is complete, no record will move the watermark past
 * the last windows. So this moves the watermark of each node from one pending result to the next.
 * Upstream nodes go first, so that no result is late. A node is *closed* once it has no pending
 * result.
 *
 * Invariants
 *  - A node's watermark is moved only while its inputs are idle, and the nodes upstream of it in
 *    the task are closed.
 *  - The end of a node's input counts only once it is known for all tasks, so no result depends on
 *    which keys share a task.
 *  - A *step* is one move of a watermark, with the work that it makes due. That work keeps the ends
 *    that were known at the move, so a restart with `--close-windows` changes none of its results.
 */
#ifndef LEAT_TASK_CLOSING_H
#define LEAT_TASK_CLOSING_H

#include "task/time/ticks.h"

/** Sets whether the input is complete, so that windows are to be closed. */
void task_set_closing(struct task *task, bool closing);
/** Returns whether the node can be closed only after task_note_closed_upstream. */
bool task_needs_closed_upstream(const struct instance *instance);
/** Tells the node the largest watermark, in any task, of the nodes that graph_closes_before it.
 *  All of them must be closed. If graph_ends_at_sorter, its sorter must also have got its last
 *  record in every task, and `sorted_ms` is the largest sort time there, or NO_TIME. */
void task_note_closed_upstream(struct instance *instance, int64_t watermark, int64_t sorted_ms);
/** Returns whether the task is closing, and the node has had all its records before this time. */
bool task_input_ended_before(const struct instance *instance, int64_t time_ms);
/** Returns whether closing has gone beyond the last period of a tick of event time. It has only in
 *  the tasks that have later timers, so the tick is skipped. */
bool task_tick_is_past_end(const struct instance *instance, const struct tick *tick);
/** Returns the watermark of the node's next hold (holds.h) that closing passes, or INT64_MAX. It is
 *  INT64_MIN while that is not known, as before the input has ended or on a store error. */
int64_t task_next_to_close(struct instance *instance);
/** Moves the watermark of one node to its next pending result. It takes a node whose inputs are
 *  idle and whose upstream nodes are closed, and returns false if there is none. Call it only when
 *  no timer is due. */
bool task_close_next(struct task *task);
/** Gives a node the end that a commit within a step has stored. */
void task_keep_end(struct instance *instance, struct kept_end end);
/** Forgets the kept ends. Call it when the step has no work left, if the task `keeps_ends`. */
void task_end_closing_step(struct task *task);
/** Returns whether all nodes of the task upstream of `node` are closed. */
bool task_is_closed_upstream(struct task *task, uint32_t node);

#endif
