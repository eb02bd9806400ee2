/* SPDX-License-Identifier: Apache-2.0 */
/* What a test can learn of the warnings of its nodes. */
#include "base/try.h"
#include "task/time/timer.h"
#include "testing/driver.h"

void leat_driver_end(leat_driver *driver)
{
    for (uint32_t i = 0; driver->tasks != NULL && i < driver->program->graph->node_count; i++) {
        struct late_counts counts = {
            meters_read(&driver->meters, meter_slot(i, METER_LATE_DROPPED)),
            meters_read(&driver->meters, meter_slot(i, METER_LATE_PARTIAL))};
        late_warn(driver->program->late, i, counts, 0, true);
    }
    if (driver->program != NULL) {
        warnings_end(driver->program->warnings, true);
    }
}

void driver_warn_of_open_timers(leat_driver *driver)
{
    const struct graph *graph = driver->program->graph;
    for (uint32_t s = 0; driver->open && s < graph->sub_topology_count; s++) {
        struct task *task = driver->tasks[s];
        AUTO_FREE struct open_timers *counts = memory_allocate(graph->node_count * sizeof *counts);
        int64_t budget = INT64_MAX;
        struct error error;
        if (task->store == NULL || task_count_timers(task, counts, &budget, &error) != STATUS_OK) {
            continue;
        }
        for (uint32_t node = 0; node < graph->node_count; node++) {
            if (late_warns_of_timers(&graph->nodes[node]) &&
                !graph->nodes[node].time_use.releases) {
                late_warn_open(driver->program->late, &graph->nodes[node], counts[node].event_time,
                               0);
            }
        }
    }
}

const char *leat_driver_warning(leat_driver *driver, const char *node, const char *id)
{
    if (driver->program == NULL || graph_find(driver->program->graph, node) == GRAPH_NONE) {
        driver_misused(driver, "no node", node);
    }
    return warnings_find(driver->program->warnings, node, id);
}
