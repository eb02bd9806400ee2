/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/busy_tables.h"

#include "task/time/closing.h"
#include "task/time/scheduler.h"
#include "task/time/timer.h"

/* A timer of stream time may give a result, unless its operator has declared otherwise. */
static bool holds_results(struct instance *instance)
{
    const struct graph_node *node = instance->graph_node;
    bool undeclared =
        graph_has_event_timers(node) && !node->time_use.releases && !node->time_use.expires;
    struct error ignored; /* Firing the timer reports the same failure. */
    int64_t timer_ms = INT64_MAX;
    if ((undeclared || node->expires_rows) &&
        timer_first_result(instance, &timer_ms, &ignored) != STATUS_OK) {
        return true;
    }
    return timer_ms != INT64_MAX || task_next_result(instance) != INT64_MAX;
}

bool task_stream_is_drained(struct task *task, uint32_t repartition)
{
    if (!node_times_idle_but_for_tables(task->times, repartition) || task_is_unfinished(task)) {
        return false;
    }
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        if (graph_reaches(task->program->graph, instance->node, repartition, GRAPH_AS_STREAM) &&
            holds_results(instance)) {
            return false;
        }
    }
    return true;
}
