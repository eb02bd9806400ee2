/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plan lookups: a record that looks up a row waits until everything upstream of the table has
 * passed its time.
 *
 * A task takes its inputs in order of time, which is enough for a table that comes straight from a
 * source (engine/inputs.h). Otherwise the node gets a sorter, and the table's clocks hold its
 * watermark back (graph_time.c). The records keep their time, so the wait adds no delay.
 *
 * A node that holds its records by timers, as `wait` does, follows the table's time already. It
 * gets extra grace for the table's delay in place of a sorter.
 */
#include "base/bounds.h"
#include "topology/plan/flow.h"

bool flow_has_history(const struct planning *planning, uint32_t node)
{
    const struct declared *declared = planning_declared(planning, node);
    bool has = false;
    for (uint32_t i = 0; i < declared->input_count; i++) {
        has |= declared->inputs[i].grace_ms >= 0 && declared->inputs[i].grace_ms < INT64_MAX;
        has |= declared->time_use.broadcasts && !flow_is_sorted(planning, node, i) &&
               planning->nodes[node].inputs[i].timestamped;
    }
    return has;
}

/* Whether an operator expires state, and has not declared that it takes records of any age. Unlike
   flow_has_history, this also holds for a plugin that declares no inputs. */
static bool may_keep_history(const struct planning *planning, uint32_t node)
{
    const struct declared *declared = planning_declared(planning, node);
    bool limits_age = false;
    for (uint32_t i = 0; i < declared->input_count; i++) {
        limits_age |=
            flow_is_sorted(planning, node, i) && declared->inputs[i].grace_ms != INT64_MAX;
    }
    return declared->time_use.expires && limits_age;
}

unsigned flow_sides(const struct planning *planning, uint32_t from, uint32_t to)
{
    const struct graph *graph = planning->graph;
    unsigned sides = 0;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *node = &graph->nodes[i];
        bool reached = i == from || graph_reaches(graph, from, i, GRAPH_ANYWHERE);
        for (uint32_t o = 0; reached && o < node->output_count; o++) {
            for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
                const struct graph_edge *edge = &node->outputs[o].edges[e];
                if (edge->node == to) {
                    sides |=
                        flow_is_sorted(planning, to, edge->input) ? FLOW_TO_STREAM : FLOW_TO_TABLE;
                }
            }
        }
    }
    return sides;
}

/* Returns what the table of a join that expires rows may move, given one node upstream of the
   join's records. Results that wait at that node must reach the join before their rows expire. So
   either the node goes along with the join, or the table does not move the join. */
static enum graph_table_time table_time_after(const struct planning *planning, uint32_t node,
                                              uint32_t join)
{
    const struct graph_node *own = &planning->graph->nodes[node];
    if (may_keep_history(planning, join)) {
        bool is_window = (flow_output_flags(planning, node, 0) & LEAT_PORT_AT_CLOSE) != 0;
        bool goes_along = graph_reaches(planning->graph, node, join, GRAPH_IN_TASK);
        return is_window && !goes_along ? GRAPH_TABLE_MOVES_NOTHING : GRAPH_TABLE_MOVES_UPSTREAM;
    }
    /* A waiting join without a history can go along, since no record is late for it. */
    bool is_waiting_join =
        own->time_use.lookups != 0 && own->time_use.releases && !may_keep_history(planning, node);
    if (!own->waiting.sorter && (is_waiting_join || !graph_has_event_timers(own))) {
        return GRAPH_TABLE_MOVES_UPSTREAM;
    }
    bool holds_results = graph_releases(own) || own->waiting.table.while_idle ||
                         (graph_has_event_timers(own) && !own->time_use.expires);
    return holds_results ? GRAPH_TABLE_MOVES_NOTHING : GRAPH_TABLE_MOVES_NODE;
}

enum graph_table_time flow_table_time(const struct planning *planning, uint32_t node)
{
    const struct graph *graph = planning->graph;
    const struct graph_node *own = &graph->nodes[node];
    /* A row would fire a plugin's timers before their records. One that declares a delay lets its
       records wait for rows, as a join with `wait` does, and needs the table's time for that. */
    if (own->time_use.lookups != 0 && graph_orders_timers(own) &&
        (own->time_use.broadcasts || own->output_count == 0 || own->outputs[0].delay_ms == 0)) {
        return GRAPH_TABLE_MOVES_NOTHING;
    }
    if (graph->nodes[node].time_use.lookups == 0 || !graph->nodes[node].time_use.expires) {
        return GRAPH_TABLE_MOVES_NODE;
    }
    enum graph_table_time least = GRAPH_TABLE_MOVES_UPSTREAM;
    for (uint32_t i = 0; i < graph->node_count && least != GRAPH_TABLE_MOVES_NOTHING; i++) {
        if (graph_reaches(graph, i, node, GRAPH_ANYWHERE) &&
            (flow_sides(planning, i, node) & FLOW_TO_STREAM) != 0) {
            enum graph_table_time allowed = table_time_after(planning, i, node);
            least = allowed == GRAPH_TABLE_MOVES_UPSTREAM ? least : allowed;
        }
    }
    return least;
}

bool flow_expires_rows(const struct planning *planning, uint32_t node)
{
    return graph_has_event_timers(&planning->graph->nodes[node]) &&
           !planning->graph->nodes[node].time_use.releases &&
           (flow_output_flags(planning, node, 0) & LEAT_PORT_TABLE) != 0 &&
           planning_declared(planning, node)->inputs[0].grace_ms == INT64_MAX;
}

bool flow_lags_behind_wait(const struct planning *planning, uint32_t node, uint32_t input)
{
    const struct graph_node *own = &planning->graph->nodes[node];
    int64_t wait_ms = own->output_count == 0 ? 0 : own->outputs[0].delay_ms;
    return !flow_is_sorted(planning, node, input) && own->time_use.releases &&
           !own->time_use.broadcasts && wait_ms > 0 &&
           planning->nodes[node].inputs[input].delay_ms >= wait_ms;
}

/* Whether a task reads records of the source first, and so ahead of their time. */
static bool is_read_first(const struct graph *graph, uint32_t source)
{
    bool first = false;
    for (uint32_t t = 0; graph->nodes[source].kind == GRAPH_SOURCE && t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        first |= topic->first && (topic->node == source ||
                                  graph_reaches(graph, source, topic->node, GRAPH_ANYWHERE));
    }
    return first;
}

/* A node that picks rows by time also waits if its records may be ahead of the table. One that
   takes the newest row never waits for an idle table, whose times may be years from its own. */
struct graph_table_wait flow_table_wait(const struct planning *planning, uint32_t index)
{
    const struct graph *graph = planning->graph;
    const struct graph_node *own = &graph->nodes[index];
    struct graph_table_wait wait = {0};
    bool follows_table = graph_has_event_timers(own) && !own->time_use.broadcasts &&
                         (own->time_use.releases || !own->time_use.expires);
    if (own->time_use.lookups == 0 || !own->has_store || follows_table) {
        return wait;
    }
    bool history = flow_has_history(planning, index);
    bool from_timers = false, from_windows = false, from_lagging_join = false;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *node = &graph->nodes[i];
        unsigned sides =
            graph_reaches(graph, i, index, GRAPH_ANYWHERE) ? flow_sides(planning, i, index) : 0;
        bool at_close = (flow_output_flags(planning, i, 0) & LEAT_PORT_AT_CLOSE) != 0;
        bool fires = node->time_use.releases || flow_expires_rows(planning, i);
        if (history ? (sides & FLOW_TO_TABLE) != 0 : sides == FLOW_TO_TABLE) {
            wait.waits |= fires || node->waiting.sorter;
            from_windows |= at_close;
            from_lagging_join |= node->waiting.table.while_idle && node->waiting.table.lag_ms > 0;
            wait.while_idle |=
                history && graph_releases(node) && graph->config->idle_advance_ms == 0;
        }
        if (history && (sides & FLOW_TO_STREAM) != 0) {
            fires |= graph_orders_timers(node) && !node->time_use.expires;
            wait.waits |= fires || is_read_first(graph, i);
            from_timers |= fires && !at_close;
        }
    }
    for (uint32_t i = 0; i < planning->nodes[index].input_count; i++) {
        if (!flow_is_sorted(planning, index, i)) {
            wait.lag_ms = larger(wait.lag_ms, planning->nodes[index].inputs[i].delay_ms);
        }
    }
    wait.delayed = wait.lag_ms > 0;
    if (wait.while_idle && (from_windows || from_lagging_join || wait.lag_ms > 0)) {
        wait.lag_ms += 1; /* Idle inputs release records at the watermark, but not such rows. */
    }
    wait.lag_ms += from_timers ? 1 : 0; /* A timer's result sorts just before its timestamp. */
    return wait;
}
