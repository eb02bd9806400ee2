/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides how long a join waits for its lookup table while the table's source is idle. Open windows
 * and timers upstream of the table may still add rows to it. So the join's records wait from the
 * time of the first such result on, and do not wait if there is none. The section
 * "Order" of docs/internals/protocol.md has the rule, as S11.
 */
#ifndef LEAT_TASK_IDLE_TABLES_H
#define LEAT_TASK_IDLE_TABLES_H

#include "task/task.h"

/** Returns when the task's first result is due that can reach `target`: the lookup table of a join,
 *  or a repartition upstream of such a table. It is at least 0, and INT64_MAX if there is none.
 *  Only these results count, or a join that feeds another's table would wait for its own
 *  records. */
int64_t task_first_due_for(struct task *task, uint32_t target);
/** Returns whether the node is a valid `target` of task_first_due_for. */
static inline bool is_due_target(const struct graph_node *node)
{
    return node->kind == GRAPH_REPARTITION ? node->limits : node->waiting.table.while_idle;
}
/** Lets the task's lookups pass their idle tables that far. Returns whether a watermark may move,
 *  which task_update_time then does. */
bool task_pass_idle_tables(struct task *task);

#endif
