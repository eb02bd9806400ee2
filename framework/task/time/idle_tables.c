/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/idle_tables.h"

#include "task/time/closing.h"
#include "task/time/timer.h"

/* Returns when the next result is due. That includes an expiry, which closing leaves out. */
static int64_t first_due(struct instance *instance)
{
    struct error error; /* The store fails again where that is handled. */
    int64_t expiry_ms = INT64_MAX;
    if (instance->graph_node->expires_rows &&
        timer_first_result(instance, &expiry_ms, &error) != STATUS_OK) {
        return 0;
    }
    return larger(smaller(task_next_result(instance), timer_due_time(instance, expiry_ms)), 0);
}

int64_t task_first_due_for_tables(struct task *task)
{
    int64_t due_ms = INT64_MAX;
    for (size_t i = 0; i < task->instance_count; i++) {
        if (task->instances[i].graph_node->limits) {
            due_ms = smaller(due_ms, first_due(&task->instances[i]));
        }
    }
    return due_ms;
}

bool task_pass_idle_tables(struct task *task)
{
    bool waits = false;
    for (size_t i = 0; i < task->instance_count && !waits; i++) {
        waits = task->instances[i].graph_node->limited;
    }
    return waits && node_times_pass_idle_tables(task->times, task_first_due_for_tables(task));
}
