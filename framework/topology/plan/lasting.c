/* SPDX-License-Identifier: Apache-2.0 */
/* Plan lasting: finds the aggregates whose `lasting_key` may need a row before its first record. */
#include "topology/plan/findings.h"

/* A table's `where` gives a tombstone for a row that it drops, which reaches the next node too. */
static bool passes_each_record(const struct planning *planning, uint32_t index, uint32_t total)
{
    const struct graph *graph = planning->graph;
    const struct graph_node *node = &graph->nodes[index];
    if (node->kind == GRAPH_SOURCE) {
        return graph->config->sources[node->config_index].start == CONFIG_START_EARLIEST;
    }
    if (node->kind != GRAPH_OPERATOR) {
        return true;
    }
    const struct config_operator *given = planning_given(planning, node->owner);
    return (given->table || given->where.count == 0) &&
           (node->owner == total ||
            (given->having.count == 0 &&
             planning_has_part_flag(planning, node->owner, LEAT_PARTS_PASSES_ALL)));
}

void findings_on_lasting_keys(struct planning *planning)
{
    struct graph *graph = planning->graph;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        if (graph_is_part(graph, i) || !planning_has_part_flag(planning, i, LEAT_PARTS_LASTS)) {
            continue;
        }
        const struct config_operator *given = planning_given(planning, i);
        if (given->inputs[0].repartition == NULL) {
            continue;
        }
        struct graph_lasting *lasting = &graph->nodes[i].lasting;
        lasting->key = config_find_param(given, "lasting_key")->value.text;
        lasting->topic = graph->nodes[graph_find(graph, given->inputs[0].repartition->name)].topic;
        lasting->gets_each_record = true;
        for (uint32_t from = 0; from < graph->node_count; from++) {
            lasting->gets_each_record &= from == i ||
                                         !graph_reaches(graph, from, i, GRAPH_ANYWHERE) ||
                                         passes_each_record(planning, from, i);
        }
    }
}
