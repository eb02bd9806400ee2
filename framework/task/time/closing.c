/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements `--close-windows`. When the input is complete, no record will move the watermark past
 * the last windows. So each node's watermark is moved from one pending result to the next, and its
 * timers fire as usual. A node is *closed* once it has no pending result. Upstream nodes are closed
 * first, so that their results are not late downstream.
 */
#include "task/time/closing.h"

#include "task/time/sorting.h"
#include "task/time/timer.h"

int64_t task_next_result(struct instance *instance)
{
    struct error error;
    int64_t time_ms = INT64_MAX;
    if (instance->graph_node->time_use.releases &&
        timer_first_result(instance, &time_ms, &error) != STATUS_OK) {
        return INT64_MIN;
    }
    return smaller(task_next_release(instance), timer_due_time(instance, time_ms));
}

bool task_is_closed_upstream(struct task *task, uint32_t node)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *upstream = &task->instances[i];
        if (graph_reaches(task->program->graph, upstream->node, node, GRAPH_IN_TASK) &&
            task_next_result(upstream) != INT64_MAX) {
            return false;
        }
    }
    return true;
}

void task_set_closing(struct task *task, bool closing)
{
    task->closing = closing;
    for (size_t i = 0; i < task->instance_count; i++) {
        (void)node_times_set_tables_closed(task->times, task->instances[i].node, false);
    }
}

/* Raises the watermark of the node with the earliest pending result to that result's time. If a
   join still waits for a lookup table that is closed, the call only ends that wait. */
bool task_close_next(struct task *task)
{
    const struct instance *best = NULL;
    int64_t earliest = INT64_MAX;
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        bool ready = graph_releases(instance->graph_node) &&
                     node_times_idle(task->times, instance->node) &&
                     task_is_closed_upstream(task, instance->node);
        if (ready && instance->graph_node->waiting.table.while_idle &&
            node_times_set_tables_closed(task->times, instance->node, true)) {
            node_times_update(task->times);
            task_reschedule(task);
            return true;
        }
        int64_t time_ms = ready ? task_next_result(instance) : INT64_MAX;
        if (time_ms < earliest) {
            best = instance;
            earliest = time_ms;
        }
    }
    if (best == NULL) {
        return false;
    }
    node_times_close(task->times, best->node, earliest);
    task_reschedule(task);
    return true;
}
