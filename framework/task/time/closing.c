/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements `--close-windows`. When the input is complete, no record will move the watermark past
 * the last windows. So each node's watermark is moved from one pending result to the next, and its
 * timers fire as usual. A node is *closed* once it has no pending result. Upstream nodes are closed
 * first, so that their results are not late downstream.
 */
#include "task/time/closing.h"

#include "task/time/sorting.h"
#include "task/time/ticks.h"
#include "task/time/timer.h"

/* Returns the time of the first timer or tick that closing fires, or INT64_MAX. With
   LEAT_TIME_RELEASES these are all timers, and the ticks up to the end of the last period. Other
   timers fire only if the input has reached their time, so that only extra grace keeps them. */
static int64_t first_timer_to_fire(struct instance *instance)
{
    const struct graph_node *node = instance->graph_node;
    const struct node_times *times = instance->task->times;
    bool to_end = graph_closes_to_end(node);
    struct error ignored; /* Firing the timer reports the same failure. */
    int64_t time_ms = INT64_MAX;
    if (to_end && (instance->phase == INSTANCE_CLOSED || !node_times_idle(times, instance->node))) {
        return INT64_MIN;
    }
    if ((node->time_use.releases || to_end) &&
        timer_first_result(instance, &time_ms, &ignored) != STATUS_OK) {
        return INT64_MIN;
    }
    if (!to_end) {
        return time_ms;
    }
    int64_t end_ms = node_times_of_inputs(times, instance->node);
    if (node->time_use.releases) {
        return smaller(time_ms, ticks_first_begun(instance->ticks, end_ms));
    }
    /* The release of the last record takes its task 1 ms further, so all tasks go that far. */
    time_ms = smaller(time_ms, ticks_first(instance));
    return time_ms <= end_ms + (node->waiting.order_ms > 0 && end_ms < INT64_MAX) ? time_ms
                                                                                  : INT64_MAX;
}

int64_t task_next_to_close(struct instance *instance)
{
    return smaller(task_next_release(instance),
                   timer_due_time(instance, first_timer_to_fire(instance)));
}

bool task_is_closed_upstream(struct task *task, uint32_t node)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *upstream = &task->instances[i];
        if (graph_reaches(task->program->graph, upstream->node, node, GRAPH_IN_TASK) &&
            task_next_to_close(upstream) != INT64_MAX) {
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
        bool ready = graph_closes(instance->graph_node) &&
                     node_times_idle(task->times, instance->node) &&
                     task_is_closed_upstream(task, instance->node);
        if (ready && instance->graph_node->waiting.table.while_idle &&
            node_times_set_tables_closed(task->times, instance->node, true)) {
            node_times_update(task->times);
            task_reschedule(task);
            return true;
        }
        int64_t time_ms = ready ? task_next_to_close(instance) : INT64_MAX;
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
