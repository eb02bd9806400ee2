/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/graph_holds.h"

#include "base/bytes.h"

/* A sorter without a duration keeps records only while a holder upstream or a table stops it. */
static bool is_holder(const struct graph_node *node)
{
    return graph_has_result_timers(node) || (node->kind == GRAPH_OPERATOR && graph_releases(node));
}

/* Whether what the holder keeps can get to `target`. Its timers write no late records, but its
   sorter may release some. */
static bool results_reach(const struct graph *graph, const struct graph_node *holder,
                          uint32_t target)
{
    uint32_t late = holder->waiting.order_ms > 0 ? 0 : holder->time_use.timers.first_late_output;
    for (uint32_t o = 0; o < (late > 0 ? late : holder->output_count); o++) {
        for (uint32_t e = 0; e < holder->outputs[o].edge_count; e++) {
            const struct graph_edge *edge = &holder->outputs[o].edges[e];
            if (!edge->lookup && (edge->node == target ||
                                  graph_reaches(graph, edge->node, target, GRAPH_AS_STREAM))) {
                return true;
            }
        }
    }
    return false;
}

static bool advances(const struct graph_follow *follow)
{
    return !follow->holds && !follow->table;
}

/* Whether a clock advances the node that does not advance the holder in its task. */
static bool has_further_clock(const struct graph_node *node, const struct graph_node *holder)
{
    for (uint32_t i = 0; i < node->follow_count; i++) {
        bool is_further = advances(&node->follows[i]);
        for (uint32_t k = 0; k < holder->follow_count; k++) {
            is_further &= holder->follows[k].clock != node->follows[i].clock;
        }
        if (is_further) {
            return true;
        }
    }
    return false;
}

static bool has_holder(const struct graph_node *node, uint32_t holder)
{
    bool has = false;
    for (uint32_t i = 0; i < node->holds.holder_count; i++) {
        has |= node->holds.holders[i] == holder;
    }
    return has;
}

/* Whether the holder stops a sorter that the node waits for in its task, through a lookup table.
   The clocks of that table go on meanwhile, so they would not hold the node back. */
static bool stops_table(const struct graph *graph, uint32_t index, uint32_t holder)
{
    bool stops = false;
    for (uint32_t n = 0; graph->nodes[index].waiting.table.for_holds && n < graph->node_count;
         n++) {
        stops |= graph->nodes[n].kind == GRAPH_OPERATOR && has_holder(&graph->nodes[n], holder) &&
                 graph_reaches(graph, n, index, GRAPH_IN_TASK);
    }
    return stops;
}

static bool takes_hold(const struct graph *graph, uint32_t index, uint32_t holder)
{
    const struct graph_node *node = &graph->nodes[index];
    if (!node->timed || !is_holder(&graph->nodes[holder]) ||
        !results_reach(graph, &graph->nodes[holder], index)) {
        return false;
    }
    return node->kind == GRAPH_REPARTITION || (!node->pulls && node->waiting.sorter &&
                                               graph_reaches(graph, holder, index, GRAPH_IN_TASK) &&
                                               has_further_clock(node, &graph->nodes[holder]));
}

static void add_source(struct graph_holds *holds, struct graph_source_clock source)
{
    for (uint32_t i = 0; i < holds->source_count; i++) {
        struct graph_source_clock *known = &holds->sources[i];
        if (known->topic == source.topic && known->clock == source.clock) {
            known->is_direct &= source.is_direct;
            return;
        }
    }
    holds->sources = memory_resize(holds->sources, (holds->source_count + 1) * sizeof source);
    holds->sources[holds->source_count++] = source;
}

/* The repartitions upstream of the node have their sources already. */
static void find_sources(const struct graph *graph, struct graph_node *node)
{
    for (uint32_t i = 0; i < node->follow_count; i++) {
        uint32_t topic = graph_followed_topic(graph, node, i);
        const struct graph_node *read = &graph->nodes[graph->topics[topic].node];
        node->holds.is_stopped |=
            read->holds.holder_count > 0 && graph_follow_stops(&node->follows[i]);
        if (advances(&node->follows[i]) && read->kind == GRAPH_SOURCE) {
            add_source(&node->holds,
                       (struct graph_source_clock){topic, node->follows[i].clock, true});
        }
        for (uint32_t k = 0; advances(&node->follows[i]) && k < read->holds.source_count; k++) {
            const struct graph_source_clock *source = &read->holds.sources[k];
            add_source(&node->holds, (struct graph_source_clock){source->topic, source->clock});
        }
    }
}

static void add_holder(struct graph *graph, struct graph_node *node, uint32_t holder)
{
    struct graph_holds *holds = &node->holds;
    holds->holders = memory_resize(holds->holders, (holds->holder_count + 1) * sizeof holder);
    holds->holders[holds->holder_count++] = holder;
    holds->is_stopped |= node->kind == GRAPH_OPERATOR;
    graph->sub_topologies[node->sub_topology].has_inner_holds |= node->kind == GRAPH_OPERATOR;
    struct graph_holds *own = &graph->nodes[holder].holds;
    own->is_published = true;
    for (uint32_t i = 0; i < own->source_count; i++) {
        graph->topics[own->sources[i].topic].keeps_holds = true;
    }
}

void graph_find_holders(struct graph *graph)
{
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        graph->topics[t].keeps_holds = false;
    }
    for (uint32_t i = 0; i < graph->node_count; i++) {
        struct graph_node *node = &graph->nodes[graph->order[i]];
        if (!node->timed) {
            continue;
        }
        find_sources(graph, node);
        for (uint32_t k = 0; k < i; k++) {
            if (takes_hold(graph, graph->order[i], graph->order[k]) ||
                stops_table(graph, graph->order[i], graph->order[k])) {
                add_holder(graph, node, graph->order[k]);
            }
        }
    }
}

bool graph_hold_stops(const struct graph *graph, uint32_t holder, uint32_t index)
{
    const struct graph_node *node = &graph->nodes[index];
    if (node->kind != GRAPH_OPERATOR || !node->holds.is_stopped) {
        return false;
    }
    bool stops = has_holder(node, holder);
    for (uint32_t i = 0; i < node->follow_count; i++) {
        const struct graph_topic *read = &graph->topics[graph_followed_topic(graph, node, i)];
        stops |=
            graph_follow_stops(&node->follows[i]) && has_holder(&graph->nodes[read->node], holder);
    }
    return stops;
}
