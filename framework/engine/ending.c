/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ending: when a run with `--until-end` may stop by itself.
 *
 * Invariant: every instance comes to the same decision, since it is about the whole group and about
 * committed offsets. First every timed node has come as far as its inputs, and with `--close-
 * windows` is closed, so that no timer writes any more. A source is done at the end that it had at
 * the start. A repartition is done at its present end, which is looked at after everything above it
 * was done.
 */
#include "engine/parts.h"

#include <stdlib.h>
#include <string.h>

enum { END_CHECK_MS = 20, CLOSE_SLICE_US = 100000, IDLE_POSITIONS_US = 1000000 };

/* Whether an END event has moved a position past markers, and nothing else will commit that. */
static bool has_moved(const struct grant *grant)
{
    for (size_t i = 0; grant->state == GRANT_RUNNING && i < grant->input_count; i++) {
        if (!grant->touched && grant->inputs[i].next > grant->inputs[i].committed) {
            return true;
        }
    }
    return false;
}

enum status ending_add_position(struct worker *worker, struct grant *grant, struct error *error)
{
    bool open = worker->outputs.transaction.state == TRANSACTION_OPEN;
    return (open || grant->task->sub->publishes) && has_moved(grant)
               ? transaction_touch(worker, grant, error)
               : STATUS_OK;
}

/* END events move positions past markers. They are committed, so that others see this end
   reached. */
enum status ending_commit_positions(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE);
    bool any = false;
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (has_moved(grant)) {
            enum status status = transaction_touch(worker, grant, error);
            if (status != STATUS_OK) {
                return status;
            }
            any = true;
        }
    }
    return any ? transaction_commit(worker, error) : STATUS_OK;
}

/* Whether the group has committed a topic up to its end: that seen at start, or the present one. */
static enum status topic_done(struct worker *worker, uint32_t index, bool *done,
                              struct error *error)
{
    ensure(worker->inputs.consumer != NULL && done != NULL);
    const char *topic = worker->graph->topics[index].name;
    const int64_t *targets = worker->options.topics[index].ends;
    int32_t partition_count = worker->options.topics[index].partition_count;
    enum status status = STATUS_OK;
    struct broker_offset *offsets = memory_allocate((size_t)partition_count * sizeof *offsets);
    int64_t *ends = memory_allocate((size_t)partition_count * sizeof *ends);
    for (int32_t p = 0; p < partition_count && status == STATUS_OK; p++) {
        int64_t start = 0;
        offsets[p] = (struct broker_offset){topic, p, BROKER_NO_OFFSET, ""};
        ends[p] = targets != NULL ? targets[p] : 0;
        if (targets == NULL) {
            status = broker_log_range(worker->options.broker, topic, p, &start, &ends[p], error);
        }
    }
    if (status == STATUS_OK) {
        status = consumer_committed(worker->inputs.consumer, offsets, (size_t)partition_count, 1000,
                                    error);
    }
    for (int32_t p = 0; p < partition_count && status == STATUS_OK; p++) {
        *done = *done && offsets[p].offset != BROKER_NO_OFFSET && offsets[p].offset >= ends[p];
    }
    free(offsets);
    free(ends);
    return status;
}

/* It returns in time for the next poll, so that the worker stays in its group. */
enum status ending_close_windows(struct worker *worker, struct grant *grant, struct error *error)
{
    int64_t until_us = worker->now.us + CLOSE_SLICE_US;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && worker->now.us < until_us && !now_stopping(&worker->now) &&
           task_close_next(grant->task)) {
        status = unit_run_timers(worker, grant, error);
    }
    return status;
}

/* For the warning about open windows. A task that was revoked at the very end still counts. */
static enum status count_open_timers(struct worker *worker, struct error *error)
{
    const struct graph *graph = worker->graph;
    int64_t *counts = memory_allocate(graph->node_count * sizeof *counts);
    enum status status = STATUS_OK;
    for (struct grant *grant = worker->grants; grant != NULL && status == STATUS_OK;
         grant = grant->next) {
        struct task *task = grant->task;
        bool wanted = false;
        memset(counts, 0, graph->node_count * sizeof *counts);
        for (size_t i = 0; i < task->instance_count; i++) {
            wanted = wanted || late_wants_timers(task->instances[i].graph_node);
        }
        if (wanted && task->store != NULL) {
            status = task_count_timers(task, counts, error);
            recorder_open_timers(grant->row, counts, grant->state == GRANT_RUNNING);
        }
    }
    free(counts);
    return status;
}

/* Sources come first, then repartitions from the top down: nothing above a finished topic adds to
 * it. */
static enum status check_end(struct worker *worker, struct error *error)
{
    ensure(!worker->done);
    const struct graph *graph = worker->graph;
    if (!worker->inputs.met || worker->outputs.transaction.state != TRANSACTION_IDLE ||
        worker->now.us - worker->end_checked_us < END_CHECK_MS * 1000) {
        return STATUS_OK;
    }
    bool done = true;
    enum status status = watermarks_done(worker->watermarks, &done, error);
    for (uint32_t i = 0; i < graph->topic_count && done && status == STATUS_OK; i++) {
        status =
            graph_is_input(&graph->topics[i]) ? topic_done(worker, i, &done, error) : STATUS_OK;
    }
    if (done && status == STATUS_OK && !worker->options.close_windows) {
        status = count_open_timers(worker, error);
    }
    now_tick(&worker->now);
    worker->end_checked_us = worker->now.us;
    worker->done = status == STATUS_OK && done;
    return status == STATUS_RETRY ? STATUS_OK : status;
}

enum status ending_step(struct worker *worker, struct error *error)
{
    ensure(!recovery_needed(worker));
    const struct transaction *transaction = &worker->outputs.transaction;
    if (transaction->state != TRANSACTION_IDLE) {
        return STATUS_OK;
    }
    enum status status = STATUS_OK;
    if (worker->options.until_end ||
        worker->now.us - transaction->committed_us > IDLE_POSITIONS_US) {
        status = ending_commit_positions(worker, error);
    }
    return status == STATUS_OK && worker->options.until_end ? check_end(worker, error) : status;
}
