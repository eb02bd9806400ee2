/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plan unstable: finds the tables whose updates depend on which partition is read first, and matter
 * to a reader. The node that makes such updates then needs order, like one that says so itself.
 */
#include "topology/plan/flow.h"

/* With "emit": "commit" on the node or upstream, the job asks only for the final rows. A sorter
   would not make the updates repeatable, and would prevent their merging. */
static bool has_merged_updates(const struct planning *planning, uint32_t index)
{
    for (uint32_t i = 0; i < planning->graph->node_count; i++) {
        if (planning_has_part_flag(planning, i, LEAT_PARTS_AT_COMMIT) &&
            (i == index || graph_reaches(planning->graph, i, index, GRAPH_ANYWHERE))) {
            return true;
        }
    }
    return false;
}

/* A lookup sees each update of a table, and not only the final rows. So does the reader of a sink,
   if the updates belong to windows or have an event time. */
static bool sees_updates(const struct planning *planning, uint32_t index, uint32_t input)
{
    const struct graph_node *node = &planning->graph->nodes[index];
    const struct flow *flow = &planning->nodes[index].inputs[input];
    bool are_merged = has_merged_updates(planning, flow->unstable_table_by);
    if (node->kind == GRAPH_SINK) {
        return !planning->graph->config->sinks[node->config_index].only_shows &&
               (flow->windowed || (flow->timestamped && !are_merged));
    }
    bool takes_events = (flow_input_flags(planning, index, input) & LEAT_PORT_TABLE) == 0 &&
                        (node->has_store || !are_merged);
    return planning_is_operator(planning, index) &&
           (takes_events || !flow_is_sorted(planning, index, input));
}

bool flow_stabilize_updates(struct planning *planning)
{
    bool more = false;
    for (uint32_t i = 0; i < planning->graph->node_count; i++) {
        for (uint32_t input = 0; input < planning->nodes[i].input_count; input++) {
            uint32_t maker = planning->nodes[i].inputs[input].unstable_table_by;
            if (maker != GRAPH_NONE && sees_updates(planning, i, input)) {
                more |= flow_require_order(planning, maker, i);
            }
        }
    }
    return more;
}
