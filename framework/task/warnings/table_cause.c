/* SPDX-License-Identifier: Apache-2.0 */
#include "task/warnings/table_cause.h"

#include "base/wording.h"
#include "topology/plan.h"

/* Up to this much, the stream itself may well be out of order. */
enum { USUAL_DISORDER_MS = 3600 * 1000 };

/* Returns the plan's warning of the node or of one upstream, and sets `*name` to that node's. */
static const char *find_warning(const struct graph *graph, struct warnings *warnings, uint32_t node,
                                const char **name)
{
    const char *warning = NULL;
    for (uint32_t i = 0; i < graph->node_count && warning == NULL; i++) {
        if (i == node || graph_reaches(graph, i, node, GRAPH_IN_TIME)) {
            *name = graph->nodes[i].name;
            warning = warnings_find(warnings, *name, PLAN_TABLE_TIME);
        }
    }
    return warning;
}

bool table_cause_is_likely(const struct graph *graph, struct warnings *warnings, uint32_t node,
                           int64_t behind_ms)
{
    const char *name = NULL;
    return behind_ms > USUAL_DISORDER_MS && find_warning(graph, warnings, node, &name) != NULL;
}

void table_cause_append(const struct graph *graph, struct warnings *warnings, uint32_t node,
                        struct buffer *text)
{
    const char *name = NULL, *warning = find_warning(graph, warnings, node, &name);
    if (warning != NULL) {
        buffer_format(text, "; the cause may be %s: %s", wording_node(name).text, warning);
    }
}
