/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Closing: what `--close-windows` does when the input is complete. It moves the watermark of each
 * node from one pending result to the next. Upstream nodes go first, so that no result is late.
 */
#ifndef LEAT_TASK_CLOSING_H
#define LEAT_TASK_CLOSING_H

#include "task/task.h"

/** Says whether the input is complete, so that windows are to be closed. */
void task_set_closing(struct task *task, bool closing);
/** The due time of the next timer that releases results, or of the next record in the sorter.
 *  INT64_MAX: there is none. INT64_MIN: the store has failed. */
int64_t task_next_result(struct instance *instance);
/** Closing, when no timer is due: moves the watermark of one node that releases results to its next
 * timer. That node's inputs are idle, and its upstream nodes are closed. False: there is none. */
bool task_close_next(struct task *task);
/** Whether no node of the task upstream of this one has results to release. */
bool task_is_closed_upstream(struct task *task, uint32_t node);

#endif
