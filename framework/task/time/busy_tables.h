/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells when the lookup tables of a task no longer matter to a repartition that the task writes.
 *
 * A new row of a table gives no result of its own, but it can end the wait of a record. So a task
 * whose table is busy cannot be idle while any record waits. Once none does, the readers of the
 * repartition can go on without the task (T11 in engine/time/watermark.h).
 */
#ifndef LEAT_TASK_BUSY_TABLES_H
#define LEAT_TASK_BUSY_TABLES_H

#include "task/task.h"

/** Returns whether the repartition follows a lookup table, and its *stream* is drained: all its
 *  other inputs are idle, and no node on their way holds a result back. A store that fails counts
 *  as holding one. With `idle_advance`, so does any node in another task that could hold one. */
bool task_stream_is_drained(struct task *task, uint32_t repartition);

#endif
