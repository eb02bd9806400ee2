/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plan tables: finds where updates of rows are taken for events, or lost. The plan never sets
 * `table` by itself: to count changes can be meant, and the state would differ.
 */
#include "base/bytes.h"
#include "topology/plan/findings.h"

#include <stdlib.h>

/* Names only those fixes that the node accepts. After a lookup that has changed the key, the key
   names no row any more. The job may be right if its rows never change before a lookup, or if it
   asks for a peak. */
static void warn_of_adding_up(struct planning *planning, uint32_t index, const struct flow *flow)
{
    bool joined = flow->table_by == GRAPH_NONE;
    uint32_t origin = joined ? flow->joined_by : flow->table_by;
    const char *from = findings_name(planning, origin), *name = findings_name(planning, index);
    struct buffer fix = {0};
    bool takes_rows = (planning_declared(planning, index)->parts & LEAT_PARTS_NO_ROWS) == 0;
    if (wording_is_view(name) && takes_rows) {
        buffer_format(&fix, "unless that is meant, declare the PRIMARY KEY of %s",
                      wording_origins(name).text);
    } else if (wording_is_view(name)) {
        buffer_append_text(
            &fix, "this query cannot take a row out again, even with a PRIMARY KEY, so unless that "
                  "is meant, let it read the stream from which the rows are computed");
    } else if (!takes_rows) {
        buffer_format(&fix,
                      "no row can be taken out of its columns, window or ttl again, so write %s if "
                      "that is meant",
                      wording_setting_on(name, "table", "false").text);
    } else {
        if (joined && planning->nodes[origin].sorted.rekeyed) {
            buffer_append_text(&fix, "give the results the key of their row again, and ");
        }
        buffer_format(&fix, "write %s, or %s if that is meant",
                      wording_setting_on(name, "table", "true").text,
                      wording_setting("table", "false").text);
    }
    if (!joined && flow->windowed && graph_has_event_timers(&planning->graph->nodes[origin]) &&
        !planning->graph->nodes[origin].expires_rows) {
        buffer_format(&fix, ", or %s", wording_setting_on(from, "params.emit", "close").text);
    }
    findings_add(planning, PLAN_WARNING, index, "adds_up_updates",
                 "it reads the updates of rows from %s, and every update counts again; %s",
                 wording_name(from).text, buffer_text(&fix))
        ->passes_strict =
        joined || (planning_declared(planning, index)->parts & LEAT_PARTS_IDEMPOTENT) != 0;
    buffer_finish(&fix);
}

static void note_unstable(struct planning *planning, uint32_t reader, const struct flow *flow)
{
    const char *maker = findings_name(planning, flow->unstable_table_by);
    findings_add(
        planning, PLAN_NOTE, flow->unstable_table_by, "unstable_updates",
        "its updates depend on which partition is read first, and they matter to %s; write %s",
        findings_words(planning, reader).text, wording_setting_on(maker, "order", "time").text);
}

static void check_operator(struct planning *planning, uint32_t index)
{
    const struct flow_node *node = &planning->nodes[index];
    for (uint32_t i = 0; i < node->input_count; i++) {
        const struct flow *flow = &node->inputs[i];
        uint32_t flags = flow_input_flags(planning, index, i);
        if ((flags & LEAT_PORT_ADDS_UP) != 0 &&
            (flow->table_by != GRAPH_NONE || flow->joined_by != GRAPH_NONE)) {
            warn_of_adding_up(planning, index, flow);
        }
        /* A lookup sees each update of a table, and not only the final rows. */
        bool sees_updates = (flags & LEAT_PORT_TABLE) == 0 || !flow_is_sorted(planning, index, i);
        if (sees_updates && flow->unstable_table_by != GRAPH_NONE) {
            note_unstable(planning, index, flow);
        }
    }
}

/* With "emit": "commit" on the node or upstream, the job asks only for the final rows. A sorter
   would not make the updates repeatable, and would prevent their merging. */
static bool has_merged_updates(const struct planning *planning, uint32_t index)
{
    for (uint32_t i = 0; i < planning->graph->node_count; i++) {
        const struct declared *declared = planning_declared(planning, i);
        if (declared != NULL && (declared->parts & LEAT_PARTS_AT_COMMIT) != 0 &&
            (i == index || graph_reaches(planning->graph, i, index, GRAPH_ANYWHERE))) {
            return true;
        }
    }
    return false;
}

#define KEEP_KEY "let the sink read a view that keeps the key of its table"

static void check_inputs(struct planning *planning, uint32_t index)
{
    const struct graph_node *node = &planning->graph->nodes[index];
    const struct flow *flow = planning->nodes[index].inputs;
    if (node->kind == GRAPH_SINK && planning->graph->config->sinks[node->config_index].only_shows) {
        return;
    }
    if (planning_is_operator(planning, index)) {
        check_operator(planning, index);
    } else if (node->kind == GRAPH_SINK && flow->unstable_table_by != GRAPH_NONE &&
               (flow->windowed ||
                (flow->timestamped && !has_merged_updates(planning, flow->unstable_table_by)))) {
        note_unstable(planning, index, flow);
    } else if (node->kind == GRAPH_SINK && flow->table_by != GRAPH_NONE &&
               flow_scatters_rows(flow)) {
        findings_add(
            planning, PLAN_NOTE, flow->table_by, "scattered_rows",
            "its rows have a new key and reach %s from several partitions, so an older update may "
            "come last; %s",
            findings_words(planning, index).text,
            wording_either("put an aggregate with \"by\" and latest(x) before the sink", KEEP_KEY));
    } else if (node->kind == GRAPH_SINK && flow->table_by != GRAPH_NONE && flow->merged) {
        findings_add(planning, PLAN_NOTE, flow->table_by, "merged_rows",
                     "rows reach %s from several topics or nodes, so if these share a key, an "
                     "older update may come last; %s",
                     findings_words(planning, index).text,
                     wording_either("put an aggregate with latest(x) before the sink", KEEP_KEY));
    }
}

static void keep_table_of_sink(struct planning *planning, const struct graph_outlet *sink)
{
    const struct flow *flow = sink->source == GRAPH_NONE ? planning->nodes[sink->node].inputs
                                                         : planning->nodes[sink->source].outputs;
    planning->plan->nodes[sink->node].table_by = flow->table_by;
}

/* A history of the rows may be what is wanted, so this passes --strict. */
void plan_note_appending_sink(struct plan *plan, struct graph *graph, uint32_t sink)
{
    struct planning planning = {.graph = graph, .plan = plan};
    uint32_t table = plan->nodes[sink].table_by;
    if (table != GRAPH_NONE) {
        findings_add(&planning, PLAN_WARNING, sink, "appends_updates",
                     "it writes each update of a row from %s as a new row and skips tombstones, so "
                     "its rows list the updates and are not the table; let readers take the newest "
                     "row of each key, or write the table into a database",
                     findings_words(&planning, table).text)
            ->passes_strict = true;
    }
}

/* ---- The way of a row: from a source or a table output to a table input, with its key ---- */

/* The node whose table input the edge leads to, at once or through the parts of that input. */
static uint32_t table_reader(const struct planning *planning, const struct graph_edge *edge)
{
    const struct graph *graph = planning->graph;
    while (graph_is_part(graph, edge->node) &&
           (graph->nodes[edge->node].kind == GRAPH_REPARTITION ||
            planning_given(planning, edge->node)->part != CONFIG_PART_AFTER)) {
        edge = graph->nodes[edge->node].outputs[0].edges;
    }
    bool table = !graph_is_part(graph, edge->node) &&
                 (flow_input_flags(planning, edge->node, edge->input) & LEAT_PORT_TABLE) != 0;
    return table ? edge->node : GRAPH_NONE;
}

/* Whether the records of the output are still the rows that the node got. */
static bool continues_way(const struct planning *planning, uint32_t index, uint32_t output)
{
    uint32_t flags = flow_output_flags(planning, index, output) &
                     (LEAT_PORT_KEEPS_KEY | LEAT_PORT_TABLE | LEAT_PORT_AT_CLOSE);
    return planning->graph->nodes[index].kind == GRAPH_REPARTITION || flags == LEAT_PORT_KEEPS_KEY;
}

/* Returns by node whether it gets rows through an input that is no table input. */
static bool *find_rows(const struct planning *planning)
{
    const struct graph *graph = planning->graph;
    bool *gets_rows = memory_allocate(graph->node_count * sizeof *gets_rows);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t index = graph->order[i];
        const struct graph_node *node = &graph->nodes[index];
        for (uint32_t o = 0; o < node->output_count; o++) {
            bool rows = node->kind == GRAPH_SOURCE ||
                        (flow_output_flags(planning, index, o) & LEAT_PORT_TABLE) != 0 ||
                        (gets_rows[index] && continues_way(planning, index, o));
            for (uint32_t e = 0; rows && e < node->outputs[o].edge_count; e++) {
                const struct graph_edge *edge = &node->outputs[o].edges[e];
                gets_rows[edge->node] |= table_reader(planning, edge) == GRAPH_NONE;
            }
        }
    }
    return gets_rows;
}

/* Marks the outputs that lead to a table input, and returns one such reader. `readers` has the
   answer for all nodes downstream. */
static uint32_t find_reader(struct planning *planning, uint32_t index, const uint32_t *readers)
{
    struct graph_node *node = &planning->graph->nodes[index];
    uint32_t found = GRAPH_NONE;
    for (uint32_t o = 0; o < node->output_count; o++) {
        struct graph_output *output = &node->outputs[o];
        for (uint32_t e = 0; e < output->edge_count && continues_way(planning, index, o); e++) {
            uint32_t reader = table_reader(planning, &output->edges[e]);
            reader = reader != GRAPH_NONE ? reader : readers[output->edges[e].node];
            output->to_table |= reader != GRAPH_NONE;
            found = found != GRAPH_NONE ? found : reader;
        }
    }
    return found;
}

static void follow_rows(struct planning *planning)
{
    struct graph *graph = planning->graph;
    bool *gets_rows = find_rows(planning);
    uint32_t *readers = memory_allocate(graph->node_count * sizeof *readers);
    for (uint32_t i = graph->node_count; i > 0; i--) {
        uint32_t index = graph->order[i - 1];
        readers[index] = find_reader(planning, index, readers);
        if (graph->nodes[index].kind != GRAPH_OPERATOR || !gets_rows[index] ||
            readers[index] == GRAPH_NONE) {
            continue;
        }
        const char *reader = findings_name(planning, readers[index]);
        graph->nodes[index].passes_rows_to = reader;
        if ((planning_declared(planning, index)->parts & LEAT_PARTS_DROPS_ROWS) != 0) {
            findings_add(planning, PLAN_WARNING, index, "drops_rows",
                         "it passes rows to the table of %s without their tombstones, so deleted "
                         "rows stay there, and so do rows that no longer pass; on sql write %s, or "
                         "false if that is meant; or put the condition into %s %s",
                         wording_name(reader).text, wording_setting("table", "true").text,
                         wording_either("\"where\" on", "the WHERE of"), wording_name(reader).text);
        }
    }
    free(readers);
    free(gets_rows);
}

void findings_on_tables(struct planning *planning)
{
    for (uint32_t i = 0; i < planning->graph->node_count; i++) {
        check_inputs(planning, i);
    }
    for (uint32_t i = 0; i < planning->graph->outlet_count; i++) {
        keep_table_of_sink(planning, &planning->graph->outlets[i]);
    }
    follow_rows(planning);
}
