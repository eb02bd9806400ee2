/* SPDX-License-Identifier: Apache-2.0 */
#include "task/rewrites.h"

#include "base/try.h"
#include "record/extensions/notes.h"
#include "task/continuation.h"
#include "task/work.h"

/* How the rows of a node reach another one: as they are, or through a further table. */
enum { AS_ROWS = 1, THROUGH_TABLE = 2 };

static bool keeps_table(const struct graph_node *node)
{
    return node->kind == GRAPH_OPERATOR && (node->has_store || node->has_timers) &&
           (node->flags & NODE_MIRRORS_SINK) == 0;
}

static bool takes_row_again(const struct program *program, const struct graph_edge *edge)
{
    const struct graph_node *reader = &program->graph->nodes[edge->node];
    if (reader->kind == GRAPH_OPERATOR && reader->timed) {
        return false;
    }
    if (!keeps_table(reader)) {
        return true;
    }
    return graph_is_part(program->graph, edge->node)
               ? program->config->operators[reader->config_index].part == CONFIG_PART_ROWS
               : program->plan->nodes[edge->node].inputs[edge->input].is_table_port;
}

/* Fills `reached` by node. Returns false if a row that comes again would change a result. */
static bool follow_rows(const struct program *program, uint32_t from, uint8_t *reached)
{
    const struct graph *graph = program->graph;
    bool is_harmless = true;
    reached[from] = AS_ROWS;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t index = graph->order[i];
        const struct graph_node *node = &graph->nodes[index];
        uint32_t outputs = reached[index] == 0 ? 0 : index == from ? 1 : node->output_count;
        for (uint32_t o = 0; o < outputs; o++) {
            for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
                const struct graph_edge *edge = &node->outputs[o].edges[e];
                is_harmless = is_harmless && takes_row_again(program, edge);
                reached[edge->node] |= edge->lookup                             ? 0
                                       : keeps_table(&graph->nodes[edge->node]) ? THROUGH_TABLE
                                                                                : reached[index];
            }
        }
    }
    return is_harmless;
}

/* Returns whether the node writes its rows again to `sink`, or with GRAPH_NONE to any sink. */
static bool rewrites(const struct program *program, uint32_t node, uint32_t sink)
{
    const struct graph *graph = program->graph;
    AUTO_FREE uint8_t *reached = memory_allocate(graph->node_count);
    if (graph->nodes[node].kind != GRAPH_OPERATOR ||
        (graph->nodes[node].flags & NODE_REWRITES_ROWS) == 0 ||
        !follow_rows(program, node, reached)) {
        return false;
    }
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (graph->nodes[n].kind == GRAPH_SINK && (sink == GRAPH_NONE || n == sink) &&
            (reached[n] & AS_ROWS) != 0) {
            return true;
        }
    }
    return false;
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

enum status rewrites_begin(struct task *task, int64_t time_ms, struct error *error)
{
    static const char position = CONTINUATION_REWRITE;
    const leat_record record = {.timestamp_ms = time_ms};
    for (uint32_t i = 0; i < task->instance_count; i++) {
        uint32_t node = task->instances[i].node;
        if (rewrites(task->program, node, GRAPH_NONE) &&
            continuation_append(task, node, &record, (leat_bytes){&position, 1}) != STATUS_OK) {
            *error = task->work->failure;
            return error->status;
        }
    }
    return STATUS_OK;
}
