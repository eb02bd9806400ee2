/* SPDX-License-Identifier: Apache-2.0 */
#include "task/rewrites.h"

#include "base/try.h"
#include "record/extensions/notes.h"

#include <string.h>

/* A node that only annotates the rows of a sink has a store too. */
static bool may_get_row_again(const struct graph_node *node)
{
    return node->kind != GRAPH_OPERATOR || (node->flags & NODE_MIRRORS_SINK) != 0 ||
           !(node->has_store || node->has_timers || node->timed);
}

/* Marks the nodes through which rewritten rows go to `sink`, or with GRAPH_NONE to any sink. After
   a repartition nothing tells such rows from others, so each node there must be harmless. */
static void mark_paths(const struct graph *graph, uint32_t sink, bool *passes)
{
    AUTO_FREE bool *is_harmless = memory_allocate(graph->node_count * sizeof *is_harmless);
    for (uint32_t i = graph->node_count; i-- > 0;) {
        uint32_t index = graph->order[i];
        const struct graph_node *node = &graph->nodes[index];
        bool leads_on = node->kind == GRAPH_SINK && (sink == GRAPH_NONE || index == sink);
        is_harmless[index] = may_get_row_again(node);
        for (uint32_t o = 0; o < node->output_count; o++) {
            for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
                leads_on |= passes[node->outputs[o].edges[e].node];
                is_harmless[index] &= is_harmless[node->outputs[o].edges[e].node];
            }
        }
        passes[index] = leads_on && (node->kind == GRAPH_REPARTITION ? is_harmless[index]
                                                                     : may_get_row_again(node));
    }
}

/* Returns whether the node writes its rows again to `sink`, or with GRAPH_NONE to any sink. */
static bool rewrites(const struct program *program, uint32_t index, uint32_t sink)
{
    const struct graph *graph = program->graph;
    const struct graph_node *node = &graph->nodes[index];
    if (node->kind != GRAPH_OPERATOR || (node->flags & NODE_REWRITES_ROWS) == 0) {
        return false;
    }
    AUTO_FREE bool *passes = memory_allocate(graph->node_count * sizeof *passes);
    mark_paths(graph, sink, passes);
    for (uint32_t e = 0; e < node->outputs[0].edge_count; e++) {
        if (passes[node->outputs[0].edges[e].node]) {
            return true;
        }
    }
    return false;
}

bool rewrites_are_needed(const struct program *program, uint32_t node)
{
    return rewrites(program, node, GRAPH_NONE);
}

bool rewrites_reach_sink(const struct program *program, uint32_t sink)
{
    for (uint32_t n = 0; n < program->graph->node_count; n++) {
        if (rewrites(program, n, sink)) {
            return true;
        }
    }
    return false;
}

const bool *rewrites_find_paths(struct task *task)
{
    size_t size = task->program->graph->node_count * sizeof(bool);
    bool *passes = memset(arena_take(&task->arena, size), 0, size);
    mark_paths(task->program->graph, GRAPH_NONE, passes);
    return passes;
}
