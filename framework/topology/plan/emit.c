/* SPDX-License-Identifier: Apache-2.0 */
/* Plan emit: decides how far "emit": "commit" and "change" can go with the same final rows. */
#include "base/wording.h"
#include "record/extensions/notes.h"
#include "record/sql_lexer.h"
#include "topology/plan/findings.h"

#include <string.h>

#define EMIT_COMMIT wording_either("emit \"commit\"", "emit = 'commit'")

static struct leat_words print_emit_update(const struct planning *planning, uint32_t index)
{
    const char *name = findings_name(planning, index);
    return wording_is_sql() ? wording_setting_on(name, "params.emit", "update")
                            : wording_format("emit to \"update\" on \"%s\"", name);
}

/* ---- Readers that need every update ---- */

typedef bool edge_test(const struct planning *planning, const struct graph_edge *edge);

/* Returns the first node downstream of `index` that such an edge leads to, or GRAPH_NONE. */
static uint32_t find_reader(const struct planning *planning, uint32_t index, edge_test *test)
{
    const struct graph *graph = planning->graph;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t from = graph->order[i];
        bool is_downstream = from == index || graph_reaches(graph, index, from, GRAPH_ANYWHERE);
        for (uint32_t o = 0; is_downstream && o < graph->nodes[from].output_count; o++) {
            const struct graph_output *output = &graph->nodes[from].outputs[o];
            for (uint32_t e = 0; e < output->edge_count; e++) {
                if (test(planning, &output->edges[e])) {
                    return output->edges[e].node;
                }
            }
        }
    }
    return GRAPH_NONE;
}

/* A held result would be late for such a reader, or come after the records that look it up. */
static bool goes_by_time(const struct planning *planning, const struct graph_edge *edge)
{
    const struct graph_node *node = &planning->graph->nodes[edge->node];
    return graph_has_event_timers(node) || node->waiting.sorter ||
           !flow_is_sorted(planning, edge->node, edge->input);
}

/* Such a node may pass an update that a later one replaces, as an alarm for a count of 100 does. */
static bool has_condition(const struct planning *planning, uint32_t index)
{
    const struct config_operator *node = planning_given(planning, index);
    bool has = node->where.count + node->having.count > 0 ||
               (planning->graph->nodes[index].flags & NODE_FILTERS) != 0;
    const struct named_value *select = config_find_param(node, "select");
    if (has || select == NULL || select->value.kind != VALUE_STRING) {
        return has;
    }
    struct sql_token token = leat_sql_next(select->value.text, SQL_SQLITE);
    while (token.kind != SQL_END && !leat_sql_is_one_of(token.text, token.size, "where")) {
        token = leat_sql_next(token.text + token.size, SQL_SQLITE);
    }
    return token.kind != SQL_END;
}

static bool takes_events(const struct planning *planning, const struct graph_edge *edge)
{
    return planning_is_operator(planning, edge->node) &&
           (planning->graph->nodes[edge->node].has_store || has_condition(planning, edge->node)) &&
           (flow_input_flags(planning, edge->node, edge->input) & LEAT_PORT_TABLE) == 0;
}

/* Returns a node after this one in its task that waits for a service or for retries, or GRAPH_NONE.
   It must do so between transactions, and not within a commit. A retry of a pure operator
   would only fail again. */
static uint32_t find_waiting_reader(const struct planning *planning, uint32_t index)
{
    const struct graph *graph = planning->graph;
    for (uint32_t to = 0; to < graph->node_count; to++) {
        const struct graph_node *node = &graph->nodes[to];
        if (to != index && node->kind == GRAPH_OPERATOR &&
            graph_reaches(graph, index, to, GRAPH_IN_TASK) &&
            ((node->flags & NODE_SENDS_REQUESTS) != 0 ||
             planning_declared(planning, to)->prepares ||
             (planning_given(planning, to)->retries > 0 && !graph_is_pure(node)))) {
            return to;
        }
    }
    return GRAPH_NONE;
}

/* Warns of a reader that needs every update, and returns whether results can be held. */
static bool check_readers(struct planning *planning, uint32_t index)
{
    uint32_t reader = find_reader(planning, index, goes_by_time);
    reader = reader != GRAPH_NONE ? reader : find_waiting_reader(planning, index);
    if (reader != GRAPH_NONE) {
        /* In SQL the setting is that of the whole job, and may serve other nodes. */
        bool is_sql = planning->graph->config->sql != NULL;
        findings_add(planning, PLAN_WARNING, index, "needs_every_update",
                     "%s has no effect here, since %s needs every update at its time; %s",
                     EMIT_COMMIT, findings_words(planning, reader).text,
                     is_sql
                         ? "to merge the updates for other readers, give them a view of their own"
                         : "remove \"emit\", or give that reader a node of its own");
        return false;
    }
    return true;
}

static void refuse_event_reader(struct planning *planning, uint32_t index)
{
    uint32_t reader = find_reader(planning, index, takes_events);
    if (reader != GRAPH_NONE) {
        findings_add(
            planning, PLAN_ERROR, index, "event_reader",
            "%s takes every update as an event, so with %s its results would depend on where "
            "transactions end; %s %s, or let that reader take a table",
            findings_words(planning, reader).text, EMIT_COMMIT, wording_either("set", "write"),
            print_emit_update(planning, index).text);
    }
}

/* The default of a duration is "0ms", and any duration above 0 has another digit. */
static bool has_ttl(const struct planning *planning, const struct graph_edge *edge)
{
    const struct config_operator *given = planning_given(planning, edge->node);
    const struct named_value *ttl = given == NULL ? NULL : config_find_param(given, "ttl");
    return ttl != NULL &&
           (ttl->value.kind == VALUE_STRING ? strpbrk(ttl->value.text, "123456789") != NULL
                                            : ttl->value.integer != 0);
}

static void refuse_expiring_reader(struct planning *planning, uint32_t index)
{
    uint32_t reader = find_reader(planning, index, has_ttl);
    if (reader != GRAPH_NONE) {
        findings_add(planning, PLAN_ERROR, index, "expiring_reader",
                     "each result renews the ttl of %s, so with %s a row would expire there "
                     "although its records go on; %s %s",
                     findings_words(planning, reader).text,
                     wording_either("emit \"change\"", "emit = 'change'"),
                     wording_either("set", "write"), print_emit_update(planning, index).text);
    }
}

/* ---- Results that fail ---- */

/* A dry run must have no effect outside the task. It must not read the rows of other keys either,
   since those lack their held updates. */
static bool allows_dry_run(const struct planning *planning, uint32_t index)
{
    const struct graph_node *node = &planning->graph->nodes[index];
    return node->kind != GRAPH_OPERATOR || graph_is_pure(node) ||
           planning_is_rows(planning, index) ||
           planning_has_part_flag(planning, index, LEAT_PARTS_ROWS);
}

static bool goes_on_after_failure(const struct planning *planning, uint32_t index)
{
    const struct config_operator *given = planning_given(planning, index);
    return (given == NULL ? planning->graph->config->on_error : given->on_error) !=
           CONFIG_ON_ERROR_FAIL;
}

/* Returns whether a failure after the node, in its task, leaves a record out. */
static bool may_lose_record(const struct planning *planning, uint32_t index)
{
    const struct graph *graph = planning->graph;
    bool may = false;
    for (uint32_t to = 0; to < graph->node_count; to++) {
        may |= to != index && graph_reaches(graph, index, to, GRAPH_IN_TASK) &&
               plan_can_fail(graph, &graph->nodes[to]) && goes_on_after_failure(planning, to);
    }
    return may;
}

/* Such a reader skips one update, and keeps the one before. So it needs both. */
static bool skips_alone(const struct planning *planning, uint32_t holder, uint32_t reader)
{
    uint32_t owner = planning->graph->nodes[reader].owner;
    const struct config_operator *given = planning_given(planning, owner);
    return owner != holder && given != NULL && given->has_own_policy &&
           given->on_error == CONFIG_ON_ERROR_SKIP;
}

/* Returns whether a dry run finds each failure that leaves a record out, and warns if not. At the
   commit it would be too late to take the record back. The combining part never fails. */
static bool check_failures(struct planning *planning, uint32_t index)
{
    const struct graph *graph = planning->graph;
    for (uint32_t to = 0; to < graph->node_count; to++) {
        if (to == index || !graph_reaches(graph, index, to, GRAPH_IN_TASK) ||
            (allows_dry_run(planning, to) && !skips_alone(planning, index, to)) ||
            planning_given(planning, to)->part == CONFIG_PART_COMBINE ||
            !(goes_on_after_failure(planning, to) || may_lose_record(planning, to))) {
            continue;
        }
        findings_add(planning, PLAN_WARNING, index, "needs_every_update",
                     "%s has no effect here, since a record that fails in %s can be left out "
                     "only if that node gets every update; set %s from there on, or %s",
                     EMIT_COMMIT, findings_words(planning, to).text,
                     wording_either("on_error to \"fail\"", "on_error = 'fail'"),
                     print_emit_update(planning, index).text);
        return false;
    }
    return true;
}

static bool may_lose_own_result(const struct planning *planning, uint32_t index)
{
    return planning_has_part_flag(planning, index, LEAT_PARTS_RESULT_MAY_FAIL) &&
           (goes_on_after_failure(planning, index) ||
            planning->graph->config->on_error != CONFIG_ON_ERROR_FAIL);
}

/* A record that `on_error` leaves out must fail alone, so it cannot be merged with others. */
static bool may_merge(const struct planning *planning, uint32_t index)
{
    const struct graph_node *node = &planning->graph->nodes[index];
    return planning_has_part_flag(planning, index, LEAT_PARTS_MERGE) && !node->waiting.sorter &&
           !node->emit.checks && !may_lose_own_result(planning, index);
}

static void mark_mirrors(struct planning *planning, const struct graph_node *holder,
                         const struct graph_output *output)
{
    for (uint32_t e = 0; e < output->edge_count; e++) {
        uint32_t index = output->edges[e].node;
        struct graph_node *node = &planning->graph->nodes[index];
        if (planning->nodes[index].sorted.feed_count != 1) {
            continue;
        }
        if (planning_has_part_flag(planning, index, LEAT_PARTS_MAPS_ROWS)) {
            node->emit.mirrors = holder;
            mark_mirrors(planning, holder, node->outputs);
        } else if (node->kind == GRAPH_SINK && output != holder->outputs) {
            node->emit.mirrors = holder;
        }
    }
}

void findings_on_emit(struct planning *planning)
{
    for (uint32_t i = 0; i < planning->graph->node_count; i++) {
        struct graph_node *node = &planning->graph->nodes[i];
        node->emit.in_dry_run = allows_dry_run(planning, i);
        if (planning_has_part_flag(planning, i, LEAT_PARTS_ONLY_CHANGES)) {
            refuse_expiring_reader(planning, i);
        }
        if (planning_has_part_flag(planning, i, LEAT_PARTS_AT_COMMIT) &&
            check_readers(planning, i) && check_failures(planning, i)) {
            refuse_event_reader(planning, i);
            node->emit.holds = true;
            node->emit.checks = may_lose_record(planning, i);
            node->emit.merges = may_merge(planning, i);
            /* A table keeps a change whose `having` fails, so the sinks may lack its old row. */
            if (!planning_has_part_flag(planning, i, LEAT_PARTS_ROWS) ||
                !may_lose_own_result(planning, i)) {
                mark_mirrors(planning, node, node->outputs);
            }
        }
    }
}
