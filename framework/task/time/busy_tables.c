/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/busy_tables.h"

#include "task/time/closing.h"
#include "task/time/scheduler.h"
#include "task/time/timer.h"

/* A timer of stream time may give a result, unless its operator has declared otherwise. */
static bool has_result_timers(const struct graph_node *node)
{
    return graph_has_event_timers(node) &&
           (node->time_use.releases || node->expires_rows || !node->time_use.expires);
}

/* Returns whether `idle_advance` can make another task send results along the stream. A busy table
   could hold them up here, while the readers of the repartition go on with the clock. */
static bool clock_feeds_stream(const struct graph *graph, uint32_t repartition)
{
    for (uint32_t via = 0; graph->config->idle_advance_ms > 0 && via < graph->node_count; via++) {
        if (graph->nodes[via].kind != GRAPH_REPARTITION ||
            !graph_reaches(graph, via, repartition, GRAPH_AS_STREAM)) {
            continue;
        }
        for (uint32_t from = 0; from < graph->node_count; from++) {
            const struct graph_node *node = &graph->nodes[from];
            if (graph_reaches(graph, from, via, GRAPH_AS_STREAM) &&
                (graph_releases(node) || has_result_timers(node))) {
                return true;
            }
        }
    }
    return false;
}

static bool holds_results(struct instance *instance)
{
    struct error ignored; /* Firing the timer reports the same failure. */
    int64_t timer_ms = INT64_MAX;
    if (has_result_timers(instance->graph_node) &&
        timer_first_result(instance, &timer_ms, &ignored) != STATUS_OK) {
        return true;
    }
    return timer_ms != INT64_MAX || task_next_result(instance) != INT64_MAX;
}

bool task_stream_is_drained(struct task *task, uint32_t repartition)
{
    if (!node_times_idle_but_for_tables(task->times, repartition) || task_is_unfinished(task) ||
        clock_feeds_stream(task->program->graph, repartition)) {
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
