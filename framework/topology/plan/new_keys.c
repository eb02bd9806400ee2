/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the stateful nodes that lack a `by`. SQL such as `customer AS key` changes the key of a
 * record but leaves the record in its task, so several tasks may keep a part of one key's state.
 *
 * The job is right if the source is partitioned by the new key, or has one partition. So only
 * `check` warns, and a run leaves the decision to the key guard, which sees the keys.
 */
#include "base/try.h"
#include "record/extensions/notes.h"
#include "topology/by_advice.h"
#include "topology/plan/findings.h"

/* The compiler of a job in SQL adds the repartitions that its own nodes need. */
static bool sets_key(const struct planning *planning, uint32_t index, uint32_t output)
{
    return planning->graph->nodes[index].place->view == NULL &&
           (planning_declared(planning, index)->flags & NODE_COMPUTES_KEY) != 0 &&
           (flow_output_flags(planning, index, output) & LEAT_PORT_KEEPS_KEY) == 0;
}

static bool has_one_task(const struct graph *graph, const struct graph_node *node)
{
    const struct graph_sub_topology *sub = &graph->sub_topologies[node->sub_topology];
    bool has_one = false;
    for (uint32_t i = 0; i < sub->input_count; i++) {
        has_one |= graph->topics[sub->inputs[i]].partitions == 1;
    }
    return has_one;
}

/* Returns whether the node needs all records of a key in one task. A join with a broadcast input
   does not, nor does a node that finds its state by a field. */
static bool needs_whole_keys(const struct planning *planning, uint32_t index)
{
    const struct graph_node *node = &planning->graph->nodes[index];
    const struct declared *declared = planning_declared(planning, index);
    const struct config_operator *given = planning_given(planning, index);
    if (!planning_is_operator(planning, index) || !node->has_store || node->place->view != NULL ||
        given->per_partition || has_one_task(planning->graph, node)) {
        return false;
    }
    for (uint32_t i = 0; i < declared->input_count && !declared->time_use.broadcasts; i++) {
        if ((flow_input_flags(planning, index, i) & LEAT_PORT_ANY_KEY) != 0 ||
            by_advice_is_broadcast(planning->graph, index, i)) {
            return false;
        }
    }
    return (node->flags & NODE_STATE_BY_FIELD) == 0;
}

static void warn(struct planning *planning, uint32_t index, const char *setter)
{
    const struct declared *declared = planning_declared(planning, index);
    AUTO(buffer_finish) struct buffer fix = {0};
    by_advice_append(planning->graph, index, declared->descriptor->inputs, declared->input_count,
                     &fix);
    findings_doubt(findings_add(
        planning, PLAN_ADVICE, index, "new_key",
        "%s sets a new key and no repartition follows, so with several partitions each task gets "
        "only some records of a key; unless the input is partitioned by that key, write %s",
        wording_name(setter).text, buffer_text(&fix)));
}

void findings_on_new_keys(struct planning *planning)
{
    const struct graph *graph = planning->graph;
    /* For each node, the name of a node upstream in its task that sets the key, or NULL. */
    AUTO_FREE const char **setters =
        (const char **)memory_allocate(graph->node_count * sizeof *setters);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t index = graph->order[i];
        const struct graph_node *node = &graph->nodes[index];
        if (node->kind != GRAPH_OPERATOR) {
            continue;
        }
        if (setters[index] != NULL && needs_whole_keys(planning, index)) {
            warn(planning, index, setters[index]);
            setters[index] = NULL; /* The fix also serves the nodes downstream. */
        }
        for (uint32_t o = 0; o < node->output_count; o++) {
            const char *setter = sets_key(planning, index, o) ? node->name : setters[index];
            for (uint32_t e = 0; setter != NULL && e < node->outputs[o].edge_count; e++) {
                setters[node->outputs[o].edges[e].node] = setter;
            }
        }
    }
}
