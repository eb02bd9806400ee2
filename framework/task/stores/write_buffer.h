/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Supports operators that keep state writes in their own memory until the commit, so that many
 * writes become one. record/extensions/write_buffer.h is the operator's side.
 */
#ifndef LEAT_TASK_STORES_WRITE_BUFFER_H
#define LEAT_TASK_STORES_WRITE_BUFFER_H

#include "record/extensions/write_buffer.h"
#include "task/task.h"

extern const struct leat_write_buffers write_buffer_extension;

/** Tells each operator with a write buffer whether the running record or timer has succeeded, so
 *  that the operator keeps or drops the writes buffered for it. */
void write_buffers_settle(struct task *task, bool succeeded);
/** Makes each operator write its buffer to its stores. Call it between records, before a commit.
 *  After a failure the transaction must abort. */
enum status write_buffers_flush(struct task *task, struct error *error);

/** Notes how far the instance's buffer is. The mark lasts for the work item. NULL: it has none. */
void *write_buffer_mark(const struct instance *instance);
/** Undoes what the buffer has taken since then. False: only the whole work item can be undone. */
bool write_buffer_rewind(const struct instance *instance, const void *mark);

#endif
