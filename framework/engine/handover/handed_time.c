/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/handover/handed_time.h"

#include "engine/input.h"
#include "task/time/holds.h"
#include "task/time/scheduler.h"

/* Returns the time that the open transaction will publish at least for a repartition. A writer that
   has no part in it has published its fired time already. */
static int64_t time_of_writer(const struct assigned_task *writer, uint32_t node, bool is_drained)
{
    struct task *task = writer->task;
    if (writer->in_transaction && !is_drained && (task->combiner != NULL || task->held != NULL)) {
        return NO_TIME;
    }
    if (writer->in_transaction) {
        task_note_fired(task);
    }
    return node_times_fired(task->times, node);
}

/* A hold may lie before the fired time of its writer, and a fetch would bring the two together. So
   would the earliest timestamp from which a schedule counts, which is left to the fetch. */
static int64_t time_of_repartition(const struct graph *graph, const struct assignment *assignment,
                                   uint32_t node, bool are_drained)
{
    const struct graph_node *repartition = &graph->nodes[node];
    int64_t time = graph_schedule_wait(graph, node) >= 0 ? NO_TIME : INT64_MAX;
    for (const struct assigned_task *assigned = assignment_tasks(assignment);
         assigned != NULL && time != NO_TIME; assigned = assigned->next) {
        if (assigned->task->sub_index == repartition->sub_topology) {
            time = smaller(time, time_of_writer(assigned, node, are_drained));
        }
        if (repartition->holds.holder_count > 0) {
            time = smaller(time, task_first_hold(assigned->task, &repartition->holds, NO_TIME) - 1);
        }
    }
    return time;
}

/* All inputs get the same time. One that a fetch has found idle does not count for a watermark, but
   may have got records since, so no other input may pass it by a time that is newer than that. */
bool handed_time_pass(const struct environment *env, const struct assignment *assignment,
                      uint32_t sub_topology, bool are_drained)
{
    const struct graph *graph = env->graph;
    const struct graph_sub_topology *sub = &graph->sub_topologies[sub_topology];
    int64_t time = INT64_MAX;
    for (uint32_t i = 0; i < sub->input_count; i++) {
        const struct graph_topic *topic = &graph->topics[sub->inputs[i]];
        if (topic->timed) {
            time = smaller(time, time_of_repartition(graph, assignment, topic->node, are_drained));
        }
    }
    if (time == INT64_MAX || time == NO_TIME) {
        return false;
    }
    bool has_moved = false;
    FOR_EACH_TASK (reader, assignment) {
        struct task *task = reader->task;
        /* A task takes no watermark in the midst of a series of timers (process.h). */
        if (task->sub_index != sub_topology || task_timer_due(task, env_wall_ms(env))) {
            continue;
        }
        FOR_EACH_INPUT (input, reader) {
            if (graph->topics[input->index].timed &&
                node_times_clock(task->times, input->position) < time) {
                node_times_raise_input(task->times, input->position, time);
                has_moved = true;
            }
        }
    }
    return has_moved;
}
