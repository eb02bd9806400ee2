/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plan tables: finds where updates of rows would be taken for events, or lost. Such a node lacks
 * "table": true if its input is known to be a table, and is refused if only the user can know.
 */
#include "base/bytes.h"
#include "base/try.h"
#include "record/extensions/notes.h"
#include "topology/plan/descriptors.h"
#include "topology/plan/findings.h"

#include <stdlib.h>

/* Returns the flow of the node's first input as it is before `where` and `by`. */
static const struct flow *entry_of(const struct planning *planning, uint32_t index)
{
    const struct config *config = planning->graph->config;
    const struct config_operator *before = planning_given(planning, index)->inputs->before;
    size_t entry =
        before == NULL ? index : config->source_count + (size_t)(before - config->operators);
    return planning->nodes[entry].inputs;
}

static void ask_for_table(struct planning *planning, uint32_t index)
{
    planning->plan->nodes[index].lacks_table = planning->plan->is_incomplete = true;
}

/* ---- Nodes that add up ---- */

/* Names only those fixes that the node accepts, and that give each row a key of its own. */
static void advise_on_adding_up(const struct planning *planning, uint32_t index, uint32_t origin,
                                struct buffer *fix)
{
    const char *name = findings_name(planning, index), *from = findings_name(planning, origin);
    const struct flow *flow = entry_of(planning, index);
    bool takes_rows = !planning_has_part_flag(planning, index, LEAT_PARTS_NO_ROWS);
    bool of_windows = planning_has_part_flag(planning, origin, LEAT_PARTS_CLAUSES) &&
                      flow_updates_windows(planning, origin);
    if (!takes_rows) {
        buffer_append_text(fix, "this node cannot take a row out again, so ");
    }
    if (wording_is_view(name)) {
        buffer_format(fix,
                      takes_rows ? "declare the PRIMARY KEY of %s"
                                 : "let it read the stream from which %s gets its rows",
                      wording_origins(name).text);
    } else if (of_windows) {
        buffer_format(fix, "write %s", wording_setting_on(from, "params.emit", "close").text);
        if (takes_rows) {
            buffer_format(fix, " or %s there", wording_setting("params.window_key", "true").text);
        }
    } else if (takes_rows) {
        buffer_format(fix, "%s write %s",
                      flow->rekeyed ? "give each record the key of its row again, and"
                                    : "if each key names one row,",
                      wording_setting_on(name, "table", "true").text);
    } else {
        buffer_append_text(fix, "let it read the events from which the rows are made");
    }
    buffer_format(fix, ". To count each update, write %s",
                  wording_setting_on(name, "table", "false").text);
}

static void check_adding_up(struct planning *planning, uint32_t index, const struct flow *flow)
{
    uint32_t origin = flow->table_by != GRAPH_NONE ? flow->table_by : flow->joined_by;
    const struct config_operator *given = planning_given(planning, index);
    AUTO(buffer_finish) struct buffer fix = {0};
    if (planning_has_part_flag(planning, index, LEAT_PARTS_ASKS_TABLE)) {
        if (entry_of(planning, index)->rows == FLOW_ROWS && given->place->view == NULL &&
            !planning_has_part_flag(planning, index, LEAT_PARTS_NO_ROWS)) {
            ask_for_table(planning, index);
            return;
        }
        advise_on_adding_up(planning, index, origin, &fix);
    } else if (flow->rows == FLOW_AS_EVENTS || config_find_param(given, "table") != NULL) {
        return;
    } else if (descriptor_param(given, planning_declared(planning, index), "table",
                                LEAT_PARAM_BOOL) != NULL) {
        buffer_format(&fix, "write %s, or false to count each update",
                      wording_setting_on(given->name, "table", "true").text);
    } else {
        buffer_format(&fix,
                      "let it read the events from which the rows are made. To count each update, "
                      "put a node of sql with %s before it",
                      wording_setting("table", "false").text);
    }
    findings_add(planning, PLAN_ERROR, index, "adds_up_updates",
                 "it reads the updates of rows from %s, and every update would count again; %s",
                 findings_words(planning, origin).text, buffer_text(&fix));
}

/* Returns a node without `table` that adds up the records of this output, or NULL. `adders` has the
   answer for all nodes downstream. */
static const struct graph_node *find_adder(const struct planning *planning,
                                           const struct graph_output *output,
                                           const struct graph_node *const *adders)
{
    for (uint32_t e = 0; e < output->edge_count; e++) {
        const struct graph_edge *edge = &output->edges[e];
        const struct graph_node *reader = &planning->graph->nodes[edge->node];
        uint32_t flags = flow_input_flags(planning, edge->node, edge->input);
        if ((flags & LEAT_PORT_ADDS_UP) != 0 &&
            planning_has_part_flag(planning, edge->node, LEAT_PARTS_ASKS_TABLE)) {
            return reader;
        }
        bool passes = (!reader->has_store || reader->time_use.lookups != 0) &&
                      flow_is_sorted(planning, edge->node, edge->input);
        if (passes && adders[edge->node] != NULL) {
            return adders[edge->node];
        }
    }
    return NULL;
}

/* Only a run knows whether the topic of a source is compacted (engine/setup/prepare.c). */
static void mark_added_sources(struct planning *planning)
{
    struct graph *graph = planning->graph;
    AUTO_FREE const struct graph_node **adders = (const struct graph_node **)memory_allocate(
        graph->node_count * sizeof(struct graph_node *));
    for (uint32_t i = graph->node_count; i > 0; i--) {
        uint32_t index = graph->order[i - 1];
        struct graph_node *node = &graph->nodes[index];
        for (uint32_t o = 0; o < node->output_count && adders[index] == NULL; o++) {
            adders[index] = find_adder(planning, &node->outputs[o], adders);
        }
        node->added_up_by = node->kind == GRAPH_SOURCE ? adders[index] : NULL;
    }
}

/* ---- Nodes that pass rows on ---- */

static bool is_open_sql(const struct planning *planning, uint32_t index)
{
    return planning_has_part_flag(planning, index, LEAT_PARTS_ASKS_TABLE) &&
           !planning->graph->nodes[index].has_store;
}

/* What the nodes downstream would make of a tombstone. */
struct readers {
    bool take_rows;     /* One of them deletes a row. */
    uint32_t of_events; /* This one takes it for one more event, or is GRAPH_NONE. */
};

/* Whether the node hands a tombstone on as it is, so that its own readers decide. */
static bool hands_on(const struct planning *planning, uint32_t index)
{
    const struct graph_node *node = &planning->graph->nodes[index];
    if (node->kind == GRAPH_REPARTITION || graph_is_part(planning->graph, index)) {
        return true;
    }
    if (node->kind != GRAPH_OPERATOR || node->has_store ||
        (flow_output_flags(planning, index, 0) & LEAT_PORT_KEEPS_KEY) == 0 ||
        planning_has_part_flag(planning, index, LEAT_PARTS_DROPS_ROWS)) {
        return false;
    }
    const struct config_operator *given = planning_given(planning, index);
    bool passes = is_open_sql(planning, index) || (node->flags & NODE_FILTERS) != 0 ||
                  node->passes_rows_to != NULL;
    return given->implies_table || (passes && config_find_param(given, "table") == NULL);
}

/* A node that adds up and does not state `table` gets it, or is refused. */
static bool takes_rows(const struct planning *planning, const struct graph_edge *edge)
{
    const struct graph_node *node = &planning->graph->nodes[edge->node];
    uint32_t flags = flow_input_flags(planning, edge->node, edge->input);
    return node->kind == GRAPH_SINK || (flags & LEAT_PORT_TABLE) != 0 ||
           (node->flags & NODE_MIRRORS_SINK) != 0 || planning_given(planning, edge->node)->routes ||
           ((flags & LEAT_PORT_ADDS_UP) != 0 &&
            planning_has_part_flag(planning, edge->node, LEAT_PARTS_ASKS_TABLE));
}

static struct readers find_readers(const struct planning *planning, uint32_t index)
{
    const struct graph *graph = planning->graph;
    struct readers found = {.of_events = GRAPH_NONE};
    AUTO_FREE bool *passes = memory_allocate(graph->node_count * sizeof *passes);
    passes[index] = true;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *node = &graph->nodes[graph->order[i]];
        for (uint32_t o = 0; passes[graph->order[i]] && o < node->output_count; o++) {
            for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
                const struct graph_edge *edge = &node->outputs[o].edges[e];
                const struct graph_node *reader = &graph->nodes[edge->node];
                if (hands_on(planning, edge->node)) {
                    passes[edge->node] = true;
                } else if (!takes_rows(planning, edge)) {
                    found.of_events = edge->node;
                } else if (reader->kind != GRAPH_SINK ||
                           !graph->config->sinks[reader->config_index].only_shows) {
                    found.take_rows = true;
                }
            }
        }
    }
    return found;
}

/* Returns why "table": true may not be meant for a node of sql, or NULL. */
static const char *doubt_about_sql(const struct planning *planning, uint32_t index)
{
    const struct graph_node *node = &planning->graph->nodes[index];
    enum flow_rows rows = entry_of(planning, index)->rows;
    if (planning_has_part_flag(planning, index, LEAT_PARTS_NO_ROWS)) {
        return "tests for tombstones itself";
    }
    if (node->output_count > 1 && node->outputs[1].edge_count > 0 &&
        (node->outputs[1].to_table || rows >= FLOW_MERGED_ROWS)) {
        return "sends no tombstones to its output \"rest\", which a second node with the opposite "
               "condition would";
    }
    return rows == FLOW_MERGED_ROWS
               ? "also those of other topics or nodes, which may share their keys"
               : NULL;
}

/* `subject` says how the node is concerned with a table. If only readers of events follow, its
   condition is one of events too, as that of an alarm. */
static void settle_sql(struct planning *planning, uint32_t index, const char *subject)
{
    const struct config_operator *given = planning_given(planning, index);
    const struct leat_words as_events = wording_setting_on(given->name, "table", "false");
    bool has_new_key = (flow_output_flags(planning, index, 0) & LEAT_PORT_KEEPS_KEY) == 0;
    bool has_new_by = entry_of(planning, index)->rows >= FLOW_MERGED_ROWS &&
                      planning->nodes[index].inputs->rows == FLOW_NO_ROWS;
    if (has_new_key || has_new_by) {
        findings_add(planning, PLAN_ERROR, index, "drops_rows",
                     "it %s and sets a new key, so old rows would stay under their keys; group the "
                     "rows by an aggregate with %s, or write %s to take each update as an event",
                     subject, wording_key("by"), as_events.text);
        return;
    }
    const char *doubt = doubt_about_sql(planning, index);
    const struct readers readers = find_readers(planning, index);
    bool deletes = given->where.count > 0 || given->having.count > 0 ||
                   planning_has_part_flag(planning, index, LEAT_PARTS_MAY_DELETE);
    if (readers.of_events != GRAPH_NONE && !readers.take_rows && (deletes || doubt != NULL)) {
        planning->graph->nodes[index].passes_rows_to = NULL;
        return;
    }
    if (doubt != NULL) {
        findings_add(planning, PLAN_ERROR, index, "drops_rows",
                     "it %s, but %s; write %s to take each update as an event, or true to pass "
                     "tombstones, and to delete the rows that no longer pass",
                     subject, doubt, as_events.text);
    } else if (readers.of_events != GRAPH_NONE && deletes) {
        findings_add(planning, PLAN_ERROR, index, "drops_rows",
                     "it %s, and %s would take the tombstone of a row that does not pass for an "
                     "event; let that node read a copy of this one with %s, or write %s to send no "
                     "reader such tombstones",
                     subject, findings_words(planning, readers.of_events).text,
                     wording_setting("table", "false").text, as_events.text);
    } else {
        ask_for_table(planning, index);
    }
}

static void refuse_filter(struct planning *planning, uint32_t index, const char *subject)
{
    findings_add(planning, PLAN_ERROR, index, "drops_rows",
                 "it %s, but drops tombstones, so deleted rows would stay, and so would rows that "
                 "no longer pass; replace it by %s on the node that reads it, or by a node of sql "
                 "with WHERE. With %s, that takes each update as an event",
                 subject, wording_key("where"), wording_setting("table", "false").text);
}

/* A `filter` of the updates that the job computes is one of events, such as an alarm. */
static void check_passing(struct planning *planning, uint32_t index)
{
    const struct flow *flow = entry_of(planning, index);
    if (flow->rows < FLOW_MERGED_ROWS) {
        return;
    }
    const struct leat_words subject =
        wording_format("reads the rows of %s", findings_words(planning, flow->table_by).text);
    if (planning_has_part_flag(planning, index, LEAT_PARTS_DROPS_ROWS) &&
        planning->graph->nodes[flow->table_by].kind == GRAPH_SOURCE) {
        refuse_filter(planning, index, subject.text);
    }
    if (!is_open_sql(planning, index)) {
        return;
    }
    bool changes_nothing = !planning_has_part_flag(planning, index, LEAT_PARTS_ENDS_TOMBSTONES) &&
                           (flow_output_flags(planning, index, 0) & LEAT_PORT_KEEPS_KEY) != 0;
    if (flow->rows == FLOW_ROWS || !changes_nothing) {
        settle_sql(planning, index, subject.text);
    }
}

static void check_operator(struct planning *planning, uint32_t index)
{
    const struct flow_node *node = &planning->nodes[index];
    for (uint32_t i = 0; i < node->input_count; i++) {
        const struct flow *flow = &node->inputs[i];
        if ((flow_input_flags(planning, index, i) & LEAT_PORT_ADDS_UP) != 0 &&
            (flow->table_by != GRAPH_NONE || flow->joined_by != GRAPH_NONE)) {
            check_adding_up(planning, index, flow);
        }
    }
    if (planning_has_part_flag(planning, index, LEAT_PARTS_DROPS_ROWS | LEAT_PARTS_ASKS_TABLE)) {
        check_passing(planning, index);
    }
}

/* ---- Sinks ---- */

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

/* A history of the rows may be what is wanted, so this is no error. */
void plan_note_appending_sink(struct plan *plan, struct graph *graph, uint32_t sink)
{
    struct planning planning = {.graph = graph, .plan = plan};
    uint32_t table = plan->nodes[sink].table_by;
    if (table != GRAPH_NONE) {
        findings_add(&planning, PLAN_WARNING, sink, "appends_updates",
                     "it writes each update of a row from %s as a new row and deletes none, so "
                     "its rows list the updates and are not the table; let readers take the newest "
                     "row of each key, or write the table into a database",
                     findings_words(&planning, table).text);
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
        const struct leat_words subject =
            wording_format("passes rows to the table of %s", wording_name(reader).text);
        if (planning_has_part_flag(planning, index, LEAT_PARTS_DROPS_ROWS)) {
            refuse_filter(planning, index, subject.text);
        } else if (is_open_sql(planning, index)) {
            settle_sql(planning, index, subject.text);
        }
    }
    free(readers);
    free(gets_rows);
}

void findings_on_tables(struct planning *planning)
{
    follow_rows(planning);
    mark_added_sources(planning);
    for (uint32_t i = 0; i < planning->graph->node_count; i++) {
        check_inputs(planning, i);
    }
    for (uint32_t i = 0; i < planning->graph->outlet_count; i++) {
        keep_table_of_sink(planning, &planning->graph->outlets[i]);
    }
}
