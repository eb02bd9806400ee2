/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the readers that get checked rows from a node with `row`. The others get its records. */
#include "topology/plan/findings.h"

#include <string.h>

static bool takes_rows(const struct graph *graph, const struct config_row *row, uint32_t index)
{
    const struct graph_node *reader = &graph->nodes[graph->nodes[index].owner];
    bool takes = reader->kind == GRAPH_OPERATOR
                     ? !graph->config->operators[reader->config_index].routes
                     : reader->kind != GRAPH_SINK;
    for (size_t i = 0; takes && i < row->except_count; i++) {
        takes = strcmp(row->except[i], reader->name) != 0;
    }
    return takes;
}

static enum graph_rows_use find_use(const struct planning *planning,
                                    const struct graph_output *output)
{
    const struct graph *graph = planning->graph;
    enum graph_rows_use use = GRAPH_ROWS_PASS;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *node = &graph->nodes[i];
        for (uint32_t e = 0; node->has_store && use != GRAPH_ROWS_JOINED && e < output->edge_count;
             e++) {
            const struct graph_edge *edge = &output->edges[e];
            if (edge->takes_rows &&
                (edge->node == i || graph_reaches(graph, edge->node, i, GRAPH_ANYWHERE))) {
                use = planning->nodes[i].input_count > 1 ? GRAPH_ROWS_JOINED : GRAPH_ROWS_STORED;
            }
        }
    }
    return use;
}

/* The job is right if rows are only inserted, as in an outbox. */
static void warn_of_changes(struct planning *planning, uint32_t index)
{
    const struct config_source *source =
        &planning->graph->config->sources[planning->graph->nodes[index].config_index];
    if (source->formats.value.options.unwrap && source->row.key.count == 0) {
        findings_add(
            planning, PLAN_WARNING, index, "changes_without_key",
            "it has the changes of a table but no PRIMARY KEY, so each update counts as another "
            "row, and deleted rows stay; unless rows are only inserted, add PRIMARY KEY (...) with "
            "the columns of the table's key");
    }
}

void findings_on_declared_rows(struct planning *planning)
{
    struct graph *graph = planning->graph;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *owner = &graph->nodes[graph->nodes[i].owner];
        struct graph_output *output = graph->nodes[i].outputs;
        if ((owner->kind != GRAPH_SOURCE && owner->kind != GRAPH_OPERATOR) ||
            graph->nodes[i].output_count == 0 || output->inner) {
            continue;
        }
        const struct config_row *row = owner->kind == GRAPH_SOURCE
                                           ? &graph->config->sources[owner->config_index].row
                                           : &graph->config->operators[owner->config_index].row;
        for (uint32_t e = 0; row->columns.count > 0 && e < output->edge_count; e++) {
            output->edges[e].takes_rows = takes_rows(graph, row, output->edges[e].node);
            output->rows_of = output->edges[e].takes_rows ? owner : output->rows_of;
        }
        output->rows_use = row->key.count > 0 ? find_use(planning, output) : GRAPH_ROWS_PASS;
        if (output->rows_of != NULL && owner->kind == GRAPH_SOURCE) {
            warn_of_changes(planning, i);
        }
    }
}
