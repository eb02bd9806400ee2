/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warns if closing the windows has made `fill` write windows after the end of the input.
 *
 * One task may close its windows while another still reads later records. So each task reports the
 * end of its input and its empty windows, and they are compared when all have closed. Any thread
 * may call these functions.
 */
#ifndef LEAT_TASK_WARNINGS_INPUT_END_H
#define LEAT_TASK_WARNINGS_INPUT_END_H

#include "task/task.h"

/** Returns an array by node for `input_ends` of the program. Free it with free. */
struct input_end *input_end_create(const struct graph *graph);
/** Implements leat_report_empty_window (record/extensions/sightings.h). */
void input_end_report_empty_window(leat_context *context, int64_t start_ms);
/** Notes how far the inputs of a task are. Call it while the task closes its windows. */
void input_end_note(const struct task *task);
/** Call it when all tasks have closed their windows. */
void input_end_warn(const struct program *program);

#endif
