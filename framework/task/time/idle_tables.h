/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Idle tables: how long a lookup waits for a table whose source is idle (docs/protocol.md, S11).
 * Open windows and timers upstream of such a table may still add rows. So records wait from the
 * time of the first of these on, and a table without any holds no record back.
 */
#ifndef LEAT_TASK_IDLE_TABLES_H
#define LEAT_TASK_IDLE_TABLES_H

#include "task/task.h"

/** When the first result is due in those nodes of the task that lead to such a table. It is at
 *  least 0, and INT64_MAX if there is none. */
int64_t task_first_due_for_tables(struct task *task);
/** Lets the task's lookups pass their idle tables that far. Returns whether a watermark may move,
 *  which task_update_time then does. */
bool task_pass_idle_tables(struct task *task);

#endif
