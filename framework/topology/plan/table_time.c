/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plan table time: refuses a table that moves the event time of a stream.
 *
 * Every input moves event time unless its operator declares LEAT_TIME_LOOKUP. Rows usually have the
 * time at which they were written, so one new row makes all records of a replay late.
 */
#include "base/bytes.h"
#include "base/try.h"
#include "topology/plan/findings.h"

#include <stdlib.h>

/* Rows that have event time, and are sorted together with the records, count as a stream. */
static bool is_table(const struct planning *planning, uint32_t node, uint32_t input)
{
    uint32_t flags = flow_input_flags(planning, node, input);
    bool is_stream =
        (flags & LEAT_PORT_NEEDS_ORDER) != 0 && planning->nodes[node].inputs[input].timestamped;
    return ((flags & LEAT_PORT_TABLE) != 0 && !is_stream) || !flow_is_sorted(planning, node, input);
}

/* Returns a bit for each input that is a table. */
static uint64_t table_inputs(const struct planning *planning, uint32_t node)
{
    uint64_t tables = 0;
    for (uint32_t i = 0; i < planning->nodes[node].input_count && i < GRAPH_TIME_PORTS; i++) {
        tables |= is_table(planning, node, i) ? UINT64_C(1) << i : 0;
    }
    return tables;
}

static bool has_stream(const struct planning *planning, uint32_t node)
{
    bool has = false;
    for (uint32_t i = 0; i < planning->nodes[node].input_count; i++) {
        has |= planning->nodes[node].inputs[i].feed_count > 0 && !is_table(planning, node, i);
    }
    return has;
}

/* Returns by node whether the time of `from` passes to it, and sets bit N of `*inputs` if it passes
   to input N of `to`. */
static bool *follow_time(const struct graph *graph, uint32_t from, uint32_t to, uint64_t *inputs)
{
    bool *reached = memory_allocate(graph->node_count * sizeof *reached);
    reached[from] = true;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *node = &graph->nodes[graph->order[i]];
        for (uint32_t o = 0; reached[graph->order[i]] && o < node->output_count; o++) {
            for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
                const struct graph_edge *edge = &node->outputs[o].edges[e];
                if (!findings_has_port(graph->nodes[edge->node].time_use.lookups, edge->input)) {
                    reached[edge->node] = true;
                    bool counts = edge->node == to && edge->input < GRAPH_TIME_PORTS;
                    *inputs |= counts ? UINT64_C(1) << edge->input : 0;
                }
            }
        }
    }
    return reached;
}

/* Returns the first node, from this one on, whose timers, sorter or grace go by event time. */
static uint32_t find_timed(const struct planning *planning, uint32_t from)
{
    const struct graph *graph = planning->graph;
    AUTO_FREE bool *reached = follow_time(graph, from, GRAPH_NONE, &(uint64_t){0});
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *node = &graph->nodes[graph->order[i]];
        if (reached[graph->order[i]] &&
            (graph_has_event_timers(node) || node->waiting.order_ms > 0 || node->waiting.sorter ||
             (node->kind == GRAPH_OPERATOR && flow_has_history(planning, graph->order[i])))) {
            return graph->order[i];
        }
    }
    return GRAPH_NONE;
}

static void report(struct planning *planning, uint32_t node, uint32_t input, uint32_t source,
                   uint32_t timed)
{
    findings_add(
        planning, PLAN_ERROR, node, "table_time",
        "its input \"%s\" is a table, but the rows of source \"%s\" move the event time of %s, so "
        "a new row can make older records late; let the operator call leat_declare_time(ctx, "
        "LEAT_TIME_LOOKUP, %u), which neither LEAT_PORT_TABLE nor \"first\" implies",
        planning_declared(planning, node)->descriptor->inputs[input].name,
        findings_name(planning, source), findings_words(planning, timed).text, input);
}

static void check_node(struct planning *planning, uint32_t node)
{
    const struct graph *graph = planning->graph;
    uint32_t timed = find_timed(planning, node);
    for (uint32_t source = 0; timed != GRAPH_NONE && source < graph->config->source_count;
         source++) {
        uint64_t inputs = 0;
        free(follow_time(graph, source, node, &inputs));
        /* A source that also feeds the stream moves its time anyway. */
        bool only_tables = (inputs & ~table_inputs(planning, node)) == 0;
        for (uint32_t i = 0; only_tables && i < planning->nodes[node].input_count; i++) {
            if (findings_has_port(inputs, i)) {
                report(planning, node, i, source, timed);
            }
        }
    }
}

void findings_on_table_time(struct planning *planning)
{
    for (uint32_t i = 0; i < planning->graph->node_count; i++) {
        if (planning_is_operator(planning, i) && planning->nodes[i].input_count > 1 &&
            has_stream(planning, i)) {
            check_node(planning, i);
        }
    }
}
