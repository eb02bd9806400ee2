/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Supports operators that keep state writes in their own memory until the commit, so that many
 * writes become one. record/extensions/write_buffer.h is the operator's side.
 */
#ifndef LEAT_TASK_WRITE_BUFFER_H
#define LEAT_TASK_WRITE_BUFFER_H

#include "record/extensions/write_buffer.h"
#include "task/task.h"

extern const struct leat_write_buffers write_buffer_extension;

/** Tells the instances with a write buffer how the running record or timer has ended. */
void write_buffers_settle(struct task *task, bool succeeded);
/** Lets them write their buffers, between two records. After a failure the task must abort. */
enum status write_buffers_flush(struct task *task, struct error *error);

#endif
