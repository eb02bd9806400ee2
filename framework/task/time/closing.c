/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/closing.h"

#include "task/time/sorting.h"
#include "task/time/timer.h"

#define NOT_KNOWN INT64_MIN

/* ---- Where the input of a plugin ends ---- */

bool task_needs_closed_upstream(const struct instance *instance)
{
    const struct graph *graph = instance->task->program->graph;
    bool closes_upstream = false;
    if (!instance->task->closing || !graph_closes_to_end(instance->graph_node)) {
        return false;
    }
    for (uint32_t n = 0; n < graph->node_count; n++) {
        closes_upstream |= graph_closes_before(graph, n, instance->node);
    }
    return (closes_upstream || graph_ends_at_sorter(instance->graph_node)) &&
           graph_follows_repartition(graph, instance->node);
}

void task_note_closed_upstream(struct instance *instance, int64_t watermark, int64_t sorted_ms)
{
    instance->closed_upstream_ms = watermark;
    instance->newest_sorted_ms = sorted_ms;
}

static bool knows_end(const struct instance *instance)
{
    if (instance->phase == INSTANCE_CLOSED) {
        return false;
    }
    return instance->kept_end.is_known ||
           (node_times_idle(instance->task->times, instance->node) &&
            (instance->closed_upstream_ms != NOT_KNOWN || !task_needs_closed_upstream(instance)));
}

/* Returns the time that closing has reached upstream of the node, as its timers see it. All tasks
   count, or its last timers would depend on which keys share a task. */
static int64_t closed_upstream_time(const struct instance *instance)
{
    ensure(knows_end(instance));
    const struct task *task = instance->task;
    int64_t watermark = larger(instance->closed_upstream_ms, NO_TIME);
    for (size_t i = 0; i < task->instance_count; i++) {
        if (graph_closes_before(task->program->graph, task->instances[i].node, instance->node)) {
            watermark =
                larger(watermark, node_times_watermark(task->times, task->instances[i].node));
        }
    }
    return larger(watermark - instance->graph_node->waiting.delay_ms,
                  instance->kept_end.is_known ? instance->kept_end.upstream_ms : NOT_KNOWN);
}

/* Returns the time of the node's inputs, or of the last record in the sorter of any task if that is
   later. A duration in `order` moves a record towards its timestamp, which may lie beyond all
   watermarks. The record is then released after the timers up to this time. */
static int64_t newest_input_time(const struct instance *instance)
{
    const struct graph_node *node = instance->graph_node;
    int64_t inputs_ms =
        larger(node_times_of_inputs(instance->task->times, instance->node),
               instance->kept_end.is_known ? instance->kept_end.inputs_ms : NOT_KNOWN);
    if (!graph_ends_at_sorter(node)) {
        return inputs_ms;
    }
    int64_t sorted_ms = larger(instance->newest_sorted_ms, task_view_sorter(instance).newest_ms);
    return larger(inputs_ms, sorted_ms - (node->waiting.extra_grace_ms - node->waiting.order_ms));
}

static int64_t end_of_input(const struct instance *instance)
{
    return larger(newest_input_time(instance), closed_upstream_time(instance));
}

/* The last result upstream is sorted 1 ms before the timer that has made it. */
static int64_t last_record_time(const struct instance *instance)
{
    return larger(newest_input_time(instance), closed_upstream_time(instance) - 1);
}

/* The node's timers also fire while a node upstream in its task is still being closed. */
bool task_input_ended_before(const struct instance *instance, int64_t time_ms)
{
    return instance->task->closing && knows_end(instance) && last_record_time(instance) < time_ms &&
           task_is_closed_upstream(instance->task, instance->node);
}

bool task_tick_is_past_end(const struct instance *instance, const struct tick *tick)
{
    return instance->task->closing && graph_closes_to_end(instance->graph_node) &&
           knows_end(instance) && !tick_has_begun(tick, last_record_time(instance));
}

/* ---- The end during a step ---- */

void task_keep_end(struct instance *instance, struct kept_end end)
{
    instance->kept_end = end;
    instance->task->keeps_ends |= end.is_known;
}

static void begin_step(struct task *task)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        if (graph_closes_to_end(instance->graph_node) && knows_end(instance)) {
            task_keep_end(instance, (struct kept_end){true, newest_input_time(instance),
                                                      closed_upstream_time(instance)});
        }
    }
}

/* The ticks of an operator that is not open yet may still be due. */
void task_end_closing_step(struct task *task)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        if (task->instances[i].phase == INSTANCE_CLOSED) {
            return;
        }
    }
    for (size_t i = 0; i < task->instance_count; i++) {
        task->instances[i].kept_end.is_known = false;
    }
    task->keeps_ends = false;
}

/* ---- Closing ---- */

/* Returns the time of the first timer or tick that closing fires, or INT64_MAX. With
   LEAT_TIME_RELEASES these are all timers, and the ticks up to the end of the last period. Other
   timers fire only up to the end of the input. */
static int64_t first_timer_to_fire(struct instance *instance)
{
    const struct graph_node *node = instance->graph_node;
    bool to_end = graph_closes_to_end(node);
    struct error ignored; /* Firing the timer reports the same failure. */
    int64_t time_ms = INT64_MAX;
    if (to_end && !knows_end(instance)) {
        return NOT_KNOWN;
    }
    if ((node->time_use.releases || to_end) &&
        timer_first_result(instance, &time_ms, &ignored) != STATUS_OK) {
        return NOT_KNOWN;
    }
    if (!to_end) {
        return time_ms;
    }
    if (node->time_use.releases) {
        return smaller(time_ms, ticks_first_begun(instance->ticks, last_record_time(instance)));
    }
    time_ms = smaller(time_ms, ticks_first(instance));
    return time_ms <= end_of_input(instance) ? time_ms : INT64_MAX;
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
        task_note_closed_upstream(&task->instances[i], NOT_KNOWN, NO_TIME);
        (void)node_times_set_tables_closed(task->times, task->instances[i].node, false);
    }
}

/* A record is due 1 ms after the timers of its time. If the node's timers stop at the end of the
   input, its last records leave the sorter without that step, which would fire later timers. */
static void close_up_to(struct instance *instance, int64_t watermark)
{
    ensure(watermark != INT64_MAX && node_times_idle(instance->task->times, instance->node));
    const struct graph_node *node = instance->graph_node;
    if (graph_closes_to_end(node) && !node->time_use.releases &&
        watermark == task_next_release(instance) &&
        watermark - 1 == timer_due_time(instance, end_of_input(instance)) &&
        task_view_sorter(instance).first_ms >= task_view_sorter(instance).newest_ms) {
        task_drain_sorter(instance);
        watermark -= 1;
    }
    node_times_close(instance->task->times, instance->node, watermark);
}

/* Raises the watermark of the node with the earliest pending result to that result's time. If a
   join still waits for a lookup table that is closed, the call only ends that wait. */
bool task_close_next(struct task *task)
{
    struct instance *best = NULL;
    int64_t earliest = INT64_MAX;
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        bool ready = graph_closes(instance->graph_node) &&
                     node_times_idle(task->times, instance->node) &&
                     task_is_closed_upstream(task, instance->node) &&
                     (!graph_closes_to_end(instance->graph_node) || knows_end(instance));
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
    close_up_to(best, earliest);
    begin_step(task);
    task_reschedule(task);
    return true;
}
