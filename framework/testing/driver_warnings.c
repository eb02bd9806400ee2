/* SPDX-License-Identifier: Apache-2.0 */
/* What a test can learn of the warnings of its nodes. */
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
        warnings_end(driver->program->warnings);
    }
}

const char *leat_driver_warning(leat_driver *driver, const char *node, const char *id)
{
    if (driver->program == NULL || graph_find(driver->program->graph, node) == GRAPH_NONE) {
        driver_misused(driver, "no node", node);
    }
    return warnings_find(driver->program->warnings, node, id);
}
