/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements `--close-windows`. When the input is complete, no record will move the watermark past
 * the last windows. So this moves the watermark of each node from one pending result to the next.
 * Upstream nodes go first, so that no result is late.
 */
#ifndef LEAT_TASK_CLOSING_H
#define LEAT_TASK_CLOSING_H

#include "task/task.h"

/** Sets whether the input is complete, so that windows are to be closed. */
void task_set_closing(struct task *task, bool closing);
/** Returns when the node's next result is due: that of a timer, or a record that waits to be
 *  sorted. INT64_MAX: there is none. INT64_MIN: the store has failed. */
int64_t task_next_result(struct instance *instance);
/** Moves the watermark of one node to its next pending result. It takes a node whose inputs are
 *  idle and whose upstream nodes are closed, and returns false if there is none. Call it only when
 *  no timer is due. */
bool task_close_next(struct task *task);
/** Returns whether no node of the task upstream of this one has results to release. */
bool task_is_closed_upstream(struct task *task, uint32_t node);

#endif
