/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides how long a join waits for its lookup table while the table's source is idle. Open windows
 * and timers upstream of the table may still add rows to it. So the join's records wait from the
 * time of the first such result on, and do not wait if there is none. The section
 * "Order" of docs/internals/protocol.md has the rule, as S11.
 *
 * A *lookup table* is the input of a join whose records are stored as rows, for the records of the
 * other input to look up.
 */
#ifndef LEAT_TASK_IDLE_TABLES_H
#define LEAT_TASK_IDLE_TABLES_H

#include "task/task.h"

/** Returns the due time of the task's earliest pending result that can reach `target`. The target
 *  is a join, of which only the lookup table counts, or a repartition upstream of such a table. The
 *  time is at least 0, and INT64_MAX if nothing is pending. Other results are ignored, or a join
 *  that feeds another join's table would wait for its own records. */
int64_t task_first_due_for(struct task *task, uint32_t target);
/** Returns whether the node is a valid `target` of task_first_due_for. */
static inline bool is_due_target(const struct graph_node *node)
{
    return node->kind == GRAPH_REPARTITION ? node->limits : node->waiting.table.while_idle;
}
/** Allows the watermark of each join to advance to just before the first result that is pending for
 *  its idle table. Returns whether a watermark may move. The caller then calls task_update_time. */
bool task_pass_idle_tables(struct task *task);

#endif
