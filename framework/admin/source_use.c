/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/source_use.h"

#include "base/bytes.h"
#include "base/try.h"

/* How the source reaches a node: through nodes that keep nothing of it, or through a state. */
enum { AS_RECORDS = 1, AS_COMPUTED = 2 };

struct walk {
    const struct program *program;
    uint8_t *reached; /* by node */
    bool table, stream;
    bool other_table; /* A table that is no lookup table has the records. */
    struct source_use use;
};

static bool is_lookup(const struct program *program, const struct graph_edge *edge)
{
    const struct plugin *plugin = program->plugins[program->graph->nodes[edge->node].config_index];
    return edge->lookup || plugin->inputs[edge->input].first;
}

/* The plan describes no inputs of parts. Of those, only the part `rows` stores a table. */
static bool stores_rows(const struct program *program, const struct graph_edge *edge)
{
    const struct graph_node *reader = &program->graph->nodes[edge->node];
    if (graph_is_part(program->graph, edge->node)) {
        return program->config->operators[reader->config_index].part == CONFIG_PART_ROWS;
    }
    return reader->has_store && program->plan->nodes[edge->node].inputs[edge->input].is_table_port;
}

/* A shipped operator with a lookup table stores only that table. A user's plugin may store
   anything. */
static bool keeps_state_of_stream(const struct graph_node *node)
{
    bool only_looks_up = node->time_use.shipped && node->time_use.lookups != 0;
    return (node->has_store || node->has_timers) && !only_looks_up;
}

static void follow_to_operator(struct walk *walk, const struct graph_edge *edge, uint8_t ways)
{
    const struct graph *graph = walk->program->graph;
    const struct graph_node *reader = &graph->nodes[edge->node];
    const char *name = graph->nodes[reader->owner].name;
    uint8_t as_rows = is_lookup(walk->program, edge)     ? ways
                      : stores_rows(walk->program, edge) ? ways & AS_RECORDS
                                                         : 0;
    walk->table |= as_rows != 0;
    walk->other_table |= as_rows != 0 && !is_lookup(walk->program, edge);
    walk->use.passes_rows |=
        (ways & AS_RECORDS) != 0 && !graph_is_part(graph, edge->node) && !reader->has_store &&
        walk->program->plan->nodes[edge->node].inputs[edge->input].is_table_port;
    if ((as_rows & AS_RECORDS) != 0) {
        walk->use.table_node = walk->use.table_node == NULL ? name : walk->use.table_node;
        walk->use.needs_history |=
            !graph_is_part(graph, edge->node) && walk->program->plan->nodes[edge->node].has_history;
    }
    ways &= (uint8_t)~as_rows;
    if (ways != 0 && keeps_state_of_stream(reader)) {
        walk->use.state_node = walk->use.state_node == NULL ? name : walk->use.state_node;
        ways = AS_COMPUTED;
    }
    walk->reached[edge->node] |= ways;
}

/* A node without readers is the end of a stream, unless it is a sink that reads the source with a
   group of its own. */
static void follow_outputs(struct walk *walk, uint32_t index)
{
    const struct graph *graph = walk->program->graph;
    const struct graph_node *node = &graph->nodes[index];
    bool is_read = false;
    for (uint32_t o = 0; o < node->output_count; o++) {
        for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
            const struct graph_edge *edge = &node->outputs[o].edges[e];
            is_read = true;
            /* The `by` of a table input reads only the key, so a key's last record suffices. */
            walk->use.changes_key |= node->kind == GRAPH_OPERATOR && !node->outputs[o].keeps_key &&
                                     !graph->nodes[node->owner].has_store;
            if (graph->nodes[edge->node].kind == GRAPH_OPERATOR) {
                follow_to_operator(walk, edge, walk->reached[index]);
            } else {
                walk->reached[edge->node] |= walk->reached[index];
            }
        }
    }
    walk->stream |= !is_read && node->sub_topology != GRAPH_NONE;
}

struct source_use source_use_find(const struct program *program, uint32_t source)
{
    const struct graph *graph = program->graph;
    ensure(graph->nodes[source].kind == GRAPH_SOURCE);
    AUTO_FREE uint8_t *reached = memory_allocate(graph->node_count);
    struct walk walk = {.program = program, .reached = reached};
    reached[source] = AS_RECORDS;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        if (reached[graph->order[i]] != 0) {
            follow_outputs(&walk, graph->order[i]);
        }
    }
    walk.use.only_tables = walk.table && !walk.stream;
    walk.use.only_lookups =
        walk.use.only_tables && !walk.other_table && walk.use.state_node == NULL;
    return walk.use;
}
