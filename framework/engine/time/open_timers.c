/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/time/open_timers.h"

#include "task/time/sorting.h"
#include "task/time/timer.h"

enum {
    MOST_TIMERS = 10000, /* of a task, in a count that has a limit */
    LEAST_PAUSE_US = 1000000,
    PAUSE_PER_TIMER_US = 50 /* Reading one takes far less than 1 % of this. */
};

static bool has_timers_to_count(const struct task *task)
{
    bool wanted = false;
    for (size_t i = 0; i < task->instance_count; i++) {
        wanted = wanted || late_warns_of_timers(task->instances[i].graph_node);
    }
    return wanted && task->store != NULL;
}

/* Counts up to `*budget` timers of a task, and takes those that it has read off the budget. */
static enum status count_task(struct assigned_task *assigned, enum timers_rank rank,
                              bool with_sorters, int64_t *budget, struct error *error)
{
    struct task *task = assigned->task;
    uint32_t node_count = task->program->graph->node_count;
    AUTO_FREE struct open_timers *counts = memory_allocate(node_count * sizeof *counts);
    for (uint32_t node = 0; node < node_count; node++) {
        counts[node].next_ms = INT64_MAX;
    }
    TRY(has_timers_to_count(task) ? task_count_timers(task, counts, budget, error) : STATUS_OK);
    for (size_t i = 0; with_sorters && i < task->instance_count; i++) {
        counts[task->instances[i].node].in_sorter = task_view_sorter(&task->instances[i]).count;
    }
    recorder_open_timers(assigned->metrics, counts, rank);
    return STATUS_OK;
}

enum status open_timers_refresh(const struct environment *env, const struct assignment *assignment,
                                int64_t *next_us, struct error *error)
{
    int64_t read = 0;
    *next_us = env->now_us + LEAST_PAUSE_US;
    FOR_EACH_TASK (assigned, assignment) {
        if (assigned->state == TASK_RUNNING) {
            int64_t budget = MOST_TIMERS;
            TRY(count_task(assigned, TIMERS_DURING_RUN, false, &budget, error));
            read += MOST_TIMERS - budget;
        }
    }
    *next_us += read * PAUSE_PER_TIMER_US;
    return STATUS_OK;
}

/* A task that was revoked at the very end still counts, unless its store was still behind. */
enum status open_timers_count_last(const struct environment *env,
                                   const struct assignment *assignment, bool complete,
                                   struct error *error)
{
    FOR_EACH_TASK (assigned, assignment) {
        bool runs = assigned->state == TASK_RUNNING;
        int64_t budget = complete ? INT64_MAX : MOST_TIMERS;
        bool has_operators = runs || assigned->state == TASK_SUSPENDED;
        bool with_sorters = complete && has_operators && !env->options.close_windows;
        if (runs || (complete && assigned->is_restored)) {
            TRY(count_task(assigned, runs ? TIMERS_LAST_RUNNING : TIMERS_LAST_SUSPENDED,
                           with_sorters, &budget, error));
        }
    }
    return STATUS_OK;
}
