/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plan quiet: finds the nodes whose results a quiet partition or source keeps back.
 *
 * A task sees only its own partitions, so its windows stay open while these are quiet. A node after
 * a repartition does not wait for an idle task, and later drops its results as late. No default
 * cures that without a loss: if the time of the others closed those windows, a partition that is
 * only delayed would lose records, and if the second node waited, a dead partition would stop it.
 */
#include "base/bounds.h"
#include "base/bytes.h"
#include "base/try.h"
#include "topology/by_advice.h"
#include "topology/plan/findings.h"

#include <stdlib.h>

enum { IDLE_MARGIN_MS = 4000 }; /* A pause takes 2 s to be seen, and 2 s to pass a repartition. */

static bool holds_results(const struct planning *planning, uint32_t index)
{
    const struct graph_node *node = &planning->graph->nodes[index];
    return planning_is_operator(planning, index) &&
           !planning_given(planning, index)->per_partition &&
           (graph_releases(node) || node->expires_rows);
}

static bool minds_late_records(const struct planning *planning, uint32_t index)
{
    if (!planning_is_operator(planning, index)) {
        return false;
    }
    const struct declared *declared = planning_declared(planning, index);
    bool minds = false;
    for (uint32_t i = 0; i < declared->input_count; i++) {
        minds |= flow_is_sorted(planning, index, i) && declared->inputs[i].grace_ms != INT64_MAX;
    }
    return minds && (graph_has_event_timers(&planning->graph->nodes[index]) ||
                     (declared->parts & LEAT_PARTS_SORTER));
}

static void append_fix(const struct planning *planning, uint32_t index, struct buffer *text)
{
    const struct declared *declared = planning_declared(planning, index);
    by_advice_append(planning->graph, index, declared->descriptor->inputs, declared->input_count,
                     text);
    buffer_append_text(text, " (an application that has state needs a reset for that)");
}

/* Whether a quiet partition only puts off tombstones that no node with state reads. */
static bool only_delays_expiry(const struct planning *planning, uint32_t index)
{
    const struct graph *graph = planning->graph;
    bool only = !graph_releases(&graph->nodes[index]);
    for (uint32_t i = 0; i < graph->node_count && only; i++) {
        only = !graph->nodes[i].has_store || graph->nodes[i].owner == index ||
               !graph_reaches(graph, index, i, GRAPH_ANYWHERE);
    }
    return only;
}

static void report_own_partition(struct planning *planning, uint32_t index, uint32_t follower)
{
    struct buffer fix = {0};
    append_fix(planning, index, &fix);
    if (follower == GRAPH_NONE) {
        findings_add(
            planning, PLAN_NOTE, index, "quiet_partition",
            "an idle partition keeps its results back while other partitions go on; set %s",
            buffer_text(&fix))
            ->passes_strict = only_delays_expiry(planning, index);
    } else {
        findings_add(
            planning, PLAN_WARNING, index, "quiet_partition",
            "%s keeps the windows of an idle partition open, and %s then drops them; set %s",
            findings_words(planning, index).text, findings_words(planning, follower).text,
            buffer_text(&fix))
            ->needs_partitions = true;
    }
    buffer_finish(&fix);
}

static void report_other_source(struct planning *planning, uint32_t index, uint32_t follower,
                                uint32_t source)
{
    const char *second = findings_name(planning, follower);
    int64_t grace_ms = planning->nodes[follower].sorted.delay_ms + IDLE_MARGIN_MS;
    const struct leat_words fix = wording_format(
        "%s, and give %s a %s of %s plus %s", wording_advise_job("idle_advance", "1m").text,
        wording_name(second).text, wording_either("\"grace\"", "params.grace"),
        wording_key("idle_advance"), findings_duration(grace_ms).text);
    findings_add(planning, PLAN_WARNING, index, "quiet_source",
                 "%s keeps its results back while its input is idle, but source \"%s\" moves the "
                 "time of %s on, which then drops them; %s",
                 findings_words(planning, index).text, findings_name(planning, source),
                 wording_name(second).text,
                 wording_is_view(second) ? "put one window on a UNION ALL of the sources, or join "
                                           "windows by equal bounds and let nothing else read them"
                                         : fix.text);
}

/* `of_sources` has the ways of each source. Sources are the first nodes. */
static bool reads_source(const struct planning *planning, uint32_t index,
                         uint8_t *const *of_sources)
{
    bool reads = false;
    for (size_t s = 0; s < planning->graph->config->source_count; s++) {
        reads |= (of_sources[s][index] & FLOW_IN_TASK) != 0;
    }
    return reads;
}

static void check_node(struct planning *planning, uint32_t index, uint8_t *const *of_sources)
{
    const struct graph *graph = planning->graph;
    uint32_t source_count = (uint32_t)graph->config->source_count;
    uint8_t *ways = flow_find_ways(planning, index, GRAPH_NONE);
    uint32_t first_follower = GRAPH_NONE;
    for (uint32_t i = 0; i < graph->node_count && graph_releases(&graph->nodes[index]); i++) {
        uint32_t follower = graph->order[i];
        if ((ways[follower] & FLOW_REPARTITIONED) == 0 || !minds_late_records(planning, follower)) {
            continue;
        }
        first_follower = first_follower == GRAPH_NONE ? follower : first_follower;
        for (uint32_t s = 0; s < source_count && graph->config->idle_advance_ms == 0; s++) {
            if (of_sources[s][follower] != 0 && of_sources[s][index] == 0) {
                report_other_source(planning, index, follower, s);
            }
        }
    }
    if (reads_source(planning, index, of_sources)) {
        report_own_partition(planning, index, first_follower);
    }
    free(ways);
}

/* Notes a periodic timer that goes by the time of one partition. */
static void note_schedule(struct planning *planning, uint32_t index, uint8_t *const *of_sources)
{
    const struct graph_time_use *use = &planning->graph->nodes[index].time_use;
    if (!use->schedules || !(use->declared || planning_declared(planning, index)->has_input) ||
        planning_given(planning, index)->per_partition ||
        !reads_source(planning, index, of_sources)) {
        return;
    }
    AUTO(buffer_finish) struct buffer fix = {0};
    append_fix(planning, index, &fix);
    findings_add(planning, PLAN_NOTE, index, "schedule",
                 "its schedule counts from the first record of each partition, so its results "
                 "depend on how the records are spread over partitions; set %s",
                 buffer_text(&fix))
        ->passes_strict = true;
}

/* Whether `follower` goes on without the results that the node keeps back. Within a task, a node
   with timers moves the time of those upstream along, and a sorter does not. */
static bool may_overtake(const struct planning *planning, uint32_t index, uint32_t follower,
                         uint8_t way)
{
    const struct graph_node *node = &planning->graph->nodes[follower];
    if (node->waiting.table.waits && !node->waiting.table.while_idle &&
        flow_has_history(planning, follower) &&
        (flow_sides(planning, index, follower) & FLOW_TO_TABLE) != 0) {
        return true;
    }
    return node->waiting.sorter && !node->waiting.only_for_table &&
           ((way & FLOW_REPARTITIONED) != 0 || (way != 0 && !graph_has_event_timers(node)));
}

/* Notes where a second source decides whether the node's results come in their turn. It has the id
   of the warning about lost results, so a node gets only one of the two. */
static void note_other_sources(struct planning *planning, uint32_t index,
                               uint8_t *const *of_sources)
{
    const struct graph *graph = planning->graph;
    uint8_t *ways = flow_find_ways(planning, index, GRAPH_NONE);
    for (uint32_t s = 0; s < graph->config->source_count && graph->config->idle_advance_ms == 0;
         s++) {
        for (uint32_t follower = 0; of_sources[s][index] == 0 && follower < graph->node_count;
             follower++) {
            if (of_sources[s][follower] != 0 &&
                may_overtake(planning, index, follower, ways[follower])) {
                size_t count = planning->plan->finding_count;
                struct plan_finding *note = findings_add(
                    planning, PLAN_NOTE, index, "quiet_source",
                    "its timers wait while its input is idle, so records of source \"%s\" can "
                    "reach %s before earlier results; %s to limit that wait",
                    findings_name(planning, s), findings_words(planning, follower).text,
                    wording_advise_job("idle_advance", "1m").text);
                note->passes_strict =
                    (note->passes_strict || planning->plan->finding_count > count) &&
                    graph->nodes[follower].waiting.only_for_timers;
            }
        }
    }
    free(ways);
}

/* Whether a node looks up rows by time, holds its records by timers, and has a table that `index`
   feeds from another task. It then goes on without the rows that `index` keeps back. */
static bool passes_rows(const struct planning *planning, uint32_t index, uint32_t join)
{
    const struct graph *graph = planning->graph;
    const struct graph_time_use *use = &graph->nodes[join].time_use;
    return use->lookups != 0 && use->releases && flow_has_history(planning, join) &&
           graph_reaches(graph, index, join, GRAPH_IN_TIME) &&
           !graph_reaches(graph, index, join, GRAPH_IN_TASK) &&
           flow_sides(planning, index, join) == FLOW_TO_TABLE;
}

/* Warns where a second source takes a join with `wait` past the rows that the node keeps back. */
static void warn_of_passed_rows(struct planning *planning, uint32_t index,
                                uint8_t *const *of_sources)
{
    const struct graph *graph = planning->graph;
    for (uint32_t join = 0; join < graph->node_count; join++) {
        for (uint32_t s = 0; s < graph->config->source_count; s++) {
            if (of_sources[s][index] != 0 || of_sources[s][join] == 0 ||
                !passes_rows(planning, index, join)) {
                continue;
            }
            const char *name = findings_name(planning, join);
            findings_add(planning, PLAN_WARNING, index, "passed_rows",
                         "it keeps its rows back while its input is idle, but source \"%s\" takes "
                         "%s past them, which then joins older rows or none; %s %s",
                         findings_name(planning, s), wording_name(name).text,
                         wording_is_view(name)
                             ? "remove the interval in the WATERMARK of the table of"
                         : graph->nodes[join].time_use.shipped
                             ? wording_either("remove \"wait\" from", "remove params.wait from")
                             : wording_format("%s, and let records wait that much longer in",
                                              wording_advise_job("idle_advance", "1m").text)
                                   .text,
                         wording_name(name).text)
                ->passes_strict = true;
        }
    }
}

/* Returns a node downstream that a second source takes past the node's results, or GRAPH_NONE. */
static uint32_t find_overtaken(const struct planning *planning, uint32_t index,
                               uint8_t *const *of_sources)
{
    const struct graph *graph = planning->graph;
    AUTO_FREE uint8_t *ways = flow_find_ways(planning, index, GRAPH_NONE);
    for (uint32_t s = 0; s < graph->config->source_count && graph->config->idle_advance_ms == 0;
         s++) {
        for (uint32_t i = 0; of_sources[s][index] == 0 && i < graph->node_count; i++) {
            bool drops = (ways[i] & FLOW_REPARTITIONED) != 0 && minds_late_records(planning, i);
            if (of_sources[s][i] != 0 && (drops || may_overtake(planning, index, i, ways[i]))) {
                return i;
            }
        }
    }
    return GRAPH_NONE;
}

/* Notes the same two cases for a plugin that has not said whether its timers give results. One that
   declares no input has a note already. */
static void note_undeclared_timers(struct planning *planning, uint32_t index,
                                   uint8_t *const *of_sources)
{
    static const char otherwise[] =
        "If they give no results, let the operator say so with leat_declare_time";
    const struct graph_node *node = &planning->graph->nodes[index];
    if (!graph_orders_timers(node) || !graph_has_result_timers(node) ||
        holds_results(planning, index) || !planning_declared(planning, index)->has_input ||
        planning_given(planning, index)->per_partition) {
        return;
    }
    if (reads_source(planning, index, of_sources)) {
        AUTO(buffer_finish) struct buffer fix = {0};
        append_fix(planning, index, &fix);
        findings_add(
            planning, PLAN_NOTE, index, "idle_timers",
            "an idle partition keeps its timers back while other partitions go on; set %s. %s",
            buffer_text(&fix), otherwise)
            ->passes_strict = true;
    }
    uint32_t overtaken = find_overtaken(planning, index, of_sources);
    if (overtaken != GRAPH_NONE) {
        findings_add(planning, PLAN_NOTE, index, "passed_timers",
                     "its timers wait while its input is idle, so another source can take %s past "
                     "their results; %s to limit that wait. %s",
                     findings_words(planning, overtaken).text,
                     wording_advise_job("idle_advance", "1m").text, otherwise)
            ->passes_strict = true;
    }
}

/* Whether a join is never more than its lag behind a source. It has no other source then, and no
   idle partition can keep results back on the way. */
static bool keeps_up_with(const struct planning *planning, uint32_t join, uint32_t source,
                          uint8_t *const *of_sources)
{
    const struct graph *graph = planning->graph;
    bool keeps_up = !reads_source(planning, join, of_sources);
    for (uint32_t i = 0; i < graph->node_count && keeps_up; i++) {
        const struct graph_node *node = &graph->nodes[i];
        bool holds = graph_releases(node) || node->waiting.table.while_idle;
        bool may_stall = node->kind == GRAPH_SOURCE
                             ? i != source
                             : holds && reads_source(planning, i, of_sources);
        keeps_up = !may_stall || !graph_reaches(graph, i, join, GRAPH_ANYWHERE);
    }
    return keeps_up;
}

#define ENDS_WAIT " to end that wait, and records may then join older rows"

static struct leat_words name_for_order(const struct planning *planning, uint32_t index)
{
    return wording_is_sql() ? wording_setting_on(findings_name(planning, index), "order", "1h")
                            : findings_words(planning, index);
}

/* Lists the nodes that can drop the results of a join, given the ways of those results and of the
   other records. A node that the others do not reach may get their time from a later one. */
static void append_dropping_nodes(const struct planning *planning, uint32_t join,
                                  const uint8_t *ways, const uint8_t *around, struct buffer *text)
{
    for (uint32_t i = 0; i < planning->graph->node_count; i++) {
        uint32_t index = planning->graph->order[i];
        bool passes =
            around[index] != 0 || planning->nodes[join].passing[index] != FLOW_PASSES_NOWHERE;
        if (passes && (ways[index] & FLOW_REPARTITIONED) != 0 &&
            minds_late_records(planning, index)) {
            buffer_format(text, "%s%s", text->size > 0 ? " and " : "",
                          name_for_order(planning, index).text);
        }
    }
}

/* `nodes` has what name_for_order gives for each node. */
static struct leat_words advise_on_table_wait(const char *nodes)
{
    return wording_format(
        wording_either(
            "give %s an \"order\" as long as the table can stay behind, or %s" ENDS_WAIT,
            "write %s with a time as long as the table can stay behind, or %s" ENDS_WAIT),
        nodes, wording_advise_job("idle_advance", "1m").text);
}

/* Warns where records can make those late that wait for an idle table. Only the nodes in the task
   of the join wait with it. The extra grace of the others covers its lag, but not a longer wait. */
static void warn_of_ways_around(struct planning *planning, uint32_t join,
                                uint8_t *const *of_sources)
{
    const struct graph *graph = planning->graph;
    AUTO_FREE uint8_t *ways = flow_find_ways(planning, join, GRAPH_NONE);
    for (uint32_t s = 0; s < graph->config->source_count; s++) {
        AUTO_FREE uint8_t *around = flow_find_ways(planning, s, join);
        bool keeps_up = keeps_up_with(planning, join, s, of_sources);
        for (uint32_t i = 0; i < graph->node_count && !keeps_up; i++) {
            if ((ways[i] & FLOW_REPARTITIONED) != 0 && around[i] != 0 &&
                minds_late_records(planning, i)) {
                AUTO(buffer_finish) struct buffer dropping = {0};
                append_dropping_nodes(planning, join, ways, around, &dropping);
                findings_add(planning, PLAN_WARNING, join, "quiet_table",
                             "its records wait while its table is idle, so other records of source "
                             "\"%s\" can reach %s first and make them late; %s",
                             findings_name(planning, s), findings_words(planning, i).text,
                             advise_on_table_wait(buffer_text(&dropping)).text);
            }
        }
    }
}

/* Notes where idle inputs let a sorter release the records that did not wait for an idle table.
   It has the id of the warning, so a join gets only one of the two. */
static void note_ways_around(struct planning *planning, uint32_t join, uint8_t *const *of_sources)
{
    const struct graph *graph = planning->graph;
    AUTO_FREE uint8_t *ways = flow_find_ways(planning, join, GRAPH_NONE);
    for (uint32_t s = 0; s < graph->config->source_count; s++) {
        AUTO_FREE uint8_t *around = flow_find_ways(planning, s, join);
        bool keeps_up = keeps_up_with(planning, join, s, of_sources);
        for (uint32_t i = 0; i < graph->node_count; i++) {
            const struct graph_waiting *waiting = &graph->nodes[i].waiting;
            bool repairs =
                keeps_up && waiting->order_ms >= larger(planning->nodes[i].sorted.delay_ms, 1);
            if ((ways[i] & FLOW_REPARTITIONED) != 0 && around[i] != 0 && waiting->sorter &&
                !waiting->only_for_timers && !repairs) {
                findings_add(planning, PLAN_NOTE, join, "quiet_table",
                             "its records wait while its table is idle, so later records of source "
                             "\"%s\" can reach %s first; %s",
                             findings_name(planning, s), findings_words(planning, i).text,
                             advise_on_table_wait(name_for_order(planning, i).text).text);
            }
        }
    }
}

void findings_on_quiet_partitions(struct planning *planning)
{
    size_t source_count = planning->graph->config->source_count;
    uint8_t **of_sources = memory_allocate(source_count * sizeof *of_sources);
    for (uint32_t s = 0; s < source_count; s++) {
        of_sources[s] = flow_find_ways(planning, s, GRAPH_NONE);
    }
    for (uint32_t i = 0; i < planning->graph->node_count; i++) {
        if (holds_results(planning, i)) {
            check_node(planning, i, of_sources);
            note_other_sources(planning, i, of_sources);
        }
        if (holds_results(planning, i) && planning->graph->config->idle_advance_ms == 0) {
            warn_of_passed_rows(planning, i, of_sources);
        }
        note_schedule(planning, i, of_sources);
        note_undeclared_timers(planning, i, of_sources);
        if (planning->graph->nodes[i].waiting.table.while_idle) {
            warn_of_ways_around(planning, i, of_sources);
            note_ways_around(planning, i, of_sources);
        }
    }
    for (size_t s = 0; s < source_count; s++) {
        free(of_sources[s]);
    }
    free((void *)of_sources);
}
