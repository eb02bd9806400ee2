/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets a join go on while the source of its lookup table is idle. Windows and timers upstream of
 * the table may still add rows, so the join's watermark may advance only up to the first result
 * that they have pending. This file finds that time.
 */
#include "task/time/idle_tables.h"

#include "task/time/closing.h"
#include "task/time/timer.h"

/* Returns the watermark at which the operator gives its next result. The expiry of a row counts as
   a result, although task_next_result leaves it out. Returns 0 if the store fails, so that lookups
   wait. */
static int64_t first_due(struct instance *instance)
{
    struct error error; /* It is dropped, since firing the timer reports the same failure. */
    int64_t expiry_ms = INT64_MAX;
    if (instance->graph_node->expires_rows &&
        timer_first_result(instance, &expiry_ms, &error) != STATUS_OK) {
        return 0;
    }
    return larger(smaller(task_next_result(instance), timer_due_time(instance, expiry_ms)), 0);
}

/* Returns the earliest pending result among the nodes that feed `target`. For a join, only the
   nodes on the way into its lookup table count. For a repartition, all upstream nodes do. */
int64_t task_first_due_for(struct task *task, uint32_t target)
{
    const struct graph *graph = task->program->graph;
    enum graph_reach how =
        graph->nodes[target].kind == GRAPH_REPARTITION ? GRAPH_ANYWHERE : GRAPH_TO_IDLE_TABLE;
    int64_t due_ms = INT64_MAX;
    /* A record that is processed in steps, and is not finished, may still set any timer. */
    bool unknown = task->continuation_count > 0;
    for (size_t i = 0; i < task->instance_count; i++) {
        if (graph_reaches(graph, task->instances[i].node, target, how)) {
            due_ms = smaller(due_ms, unknown ? 0 : first_due(&task->instances[i]));
        }
    }
    return due_ms;
}

/* Passes the result of task_first_due_for to each node whose watermark is `limited` by a lookup
   table. */
bool task_pass_idle_tables(struct task *task)
{
    bool moves = false;
    for (size_t i = 0; i < task->instance_count; i++) {
        uint32_t node = task->instances[i].node;
        if (task->instances[i].graph_node->limited) {
            moves |= node_times_pass_idle_table(task->times, node, task_first_due_for(task, node));
        }
    }
    return moves;
}
