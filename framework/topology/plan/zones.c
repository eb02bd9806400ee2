/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plan zones: refuses a job in which local time meets windows that are aligned to UTC, or durations
 * that take each day for 24 hours.
 *
 * A source with `timestamp_zone` and a window with `time_zone` say that the job is about local
 * time. That zone goes downstream with the records, up to a window that names its own. The results
 * of *local days*, which are windows of whole days in a zone, have the day's end as their
 * timestamp. So a change of the clocks puts two of them 23 or 25 hours apart.
 */
#include "base/bounds.h"
#include "base/bytes.h"
#include "base/try.h"
#include "leat/json.h"
#include "topology/plan/descriptors.h"
#include "topology/plan/findings.h"
#include "topology/time_zone.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { HOUR_MS = 3600 * 1000, DAY_MS = 24 * HOUR_MS };

/* The least and the largest offset of a zone from UTC. */
struct zone_offsets {
    int64_t least_ms, most_ms;
};

/* What is known of the records that reach a node, or leave it. */
struct local_time {
    const char *zone; /* NULL: no node upstream names a zone other than UTC. */
    uint32_t named_by;
    struct zone_offsets offsets;
    bool has_days, has_others; /* Some timestamps are the ends of local days, and some are not. */
};

/* The year is fixed, so that the plan of a file does not depend on the day. */
static struct zone_offsets offsets_of(const char *name)
{
    const int64_t year_2025_ms = INT64_C(1735689600000);
    struct zone_offsets offsets = {INT64_MAX, INT64_MIN};
    leat_zone *zone = NULL;
    if (name == NULL || leat_zone_open(name, &zone) != NULL) {
        return (struct zone_offsets){0}; /* The check of the parameter reports a wrong name. */
    }
    for (int64_t day = 0; day < 365; day += 7) {
        int64_t ms = year_2025_ms + day * DAY_MS, offset_ms = leat_zone_to_local(zone, ms) - ms;
        offsets.least_ms = smaller(offsets.least_ms, offset_ms);
        offsets.most_ms = larger(offsets.most_ms, offset_ms);
    }
    leat_zone_close(zone);
    return offsets;
}

static struct local_time local_time_in(const char *zone, uint32_t node, bool days)
{
    struct zone_offsets offsets = offsets_of(zone);
    bool is_utc = offsets.least_ms == 0 && offsets.most_ms == 0;
    days = days && offsets.least_ms != offsets.most_ms;
    return (struct local_time){is_utc ? NULL : zone, node, offsets, days, !days};
}

/* Local days are kept in preference to other records, since more can go wrong with them. */
static void merge(struct local_time *into, struct local_time feed)
{
    bool has_others = into->has_others || feed.has_others;
    if (into->zone == NULL || (feed.has_days && !into->has_days)) {
        *into = feed;
    }
    into->has_others = has_others;
}

/* ---- Parameters ---- */

static bool is_given(const struct planning *planning, uint32_t node, const char *name)
{
    return config_find_param(planning_given(planning, node), name) != NULL;
}

/* Returns a duration that the file gives, or 0. Months are negative. */
static int64_t given_period(const struct planning *planning, uint32_t node, const char *name)
{
    const struct named_value *given = config_find_param(planning_given(planning, node), name);
    int64_t period = 0;
    if (given != NULL && given->value.kind == VALUE_INTEGER) {
        return given->value.integer;
    }
    bool is_text = given != NULL && given->value.kind == VALUE_STRING;
    return is_text && value_parse_period(given->value.text, &period) ? period : 0;
}

/* Returns NULL unless the operator has windows that a zone can align. */
static const char *time_zone_of(const struct planning *planning, uint32_t node)
{
    return descriptor_param(planning_given(planning, node), planning_declared(planning, node),
                            "time_zone", LEAT_PARAM_STRING);
}

static bool has_window(const struct planning *planning, uint32_t node, const char *kind)
{
    return time_zone_of(planning, node) != NULL &&
           descriptor_param_is(planning_given(planning, node), planning_declared(planning, node),
                               "window", LEAT_PARAM_ENUM, kind);
}

/* Returns how far the starts of tumbling, hopping or cumulating windows are apart, or else 0. */
static int64_t window_step(const struct planning *planning, uint32_t node)
{
    return has_window(planning, node, "tumbling") || has_window(planning, node, "cumulating")
               ? given_period(planning, node, "size")
           : has_window(planning, node, "hopping") ? given_period(planning, node, "advance")
                                                   : 0;
}

/* ---- Windows that are aligned to UTC ---- */

static void check_alignment(struct planning *planning, uint32_t node, int64_t step,
                            const struct local_time *local)
{
    const struct zone_offsets *offsets = &local->offsets;
    bool takes_zone =
        step < 0 || (step % DAY_MS == 0 && given_period(planning, node, "advance") % DAY_MS == 0);
    int64_t period = takes_zone ? DAY_MS : step;
    int64_t moved_ms = given_period(planning, node, "offset") % period;
    bool aligned =
        (moved_ms + offsets->least_ms) % period == 0 && (moved_ms + offsets->most_ms) % period == 0;
    bool of_source = planning->graph->nodes[local->named_by].kind == GRAPH_SOURCE;
    /* Other windows have a time of day only if they divide a day. That time does not matter to the
       results of whole days. */
    bool takes_offset = of_source && DAY_MS % period == 0 && !is_given(planning, node, "offset");
    if (aligned || !(takes_zone || takes_offset)) {
        return;
    }
    const char *named_by = findings_name(planning, local->named_by);
    findings_add(
        planning, PLAN_ERROR, node, "utc_windows",
        wording_either("its windows are aligned to UTC, but %s has the %s %s; give the file "
                       "\"time_zone\": \"%s\", or \"time_zone\": \"UTC\" if UTC is meant",
                       "its windows are aligned to UTC, but %s has the %s %s; write SET time_zone "
                       "= '%s', or SET time_zone = 'UTC' if UTC is meant"),
        (of_source ? wording_format("source \"%s\"", named_by) : wording_node(named_by)).text,
        of_source ? wording_key("timestamp_zone") : wording_key("time_zone"), local->zone,
        local->zone);
}

/* ---- Durations after local days ---- */

/* Whether the parameter is a distance between two records that decides a result. Others only say
   how long the node waits, or keeps a row at least. */
static bool is_exact_distance(const struct planning *planning, uint32_t node,
                              const leat_param *param)
{
    const struct graph_node *own = &planning->graph->nodes[node];
    if (param->type == LEAT_PARAM_PERIOD) {
        return strcmp(param->name, "size") == 0 && has_window(planning, node, "sliding");
    }
    return param->type == LEAT_PARAM_DURATION && strcmp(param->name, "grace") != 0 &&
           !own->time_use.unused && !own->expires_rows && own->time_use.lookups == 0;
}

static void report_fixed_hours(struct planning *planning, uint32_t node, const char *name,
                               int64_t days, const struct local_time *local)
{
    AUTO(buffer_finish) struct buffer fix = {0};
    bool is_view = wording_is_view(findings_name(planning, node));
    const char *before = is_view ? "INTERVAL '" : wording_either("\"", "'");
    const char *after = is_view ? "' HOUR" : wording_either("h\"", "h'");
    if (has_window(planning, node, "sliding")) {
        buffer_format(&fix, "use a \"hopping\" window with that %s", wording_key("time_zone"));
        if (!local->has_others) {
            buffer_format(&fix, ", or write %s%" PRId64 "%s", before, days * 24 - 12, after);
        }
    } else if (local->has_others) {
        buffer_format(&fix, "write %s%" PRId64 "%s, and compare the times with %s and %s", before,
                      days * 24 + 1, after, wording_key("window_start"), wording_key("window_end"));
    } else {
        buffer_format(&fix,
                      "write %s%" PRId64 "%s to include the day at that distance, or %s%" PRId64
                      "%s to leave it out",
                      before, days * 24 + 12, after, before, days * 24 - 12, after);
    }
    findings_add(
        planning, PLAN_ERROR, node, "fixed_hours",
        "its %s counts 24 hours for each day, but a local day of %s has 23 or 25 hours when the "
        "clocks change in its %s %s, so results can be off by a day; %s. Stored windows and a ttl "
        "then need a reset",
        is_view ? "interval" : wording_format(wording_either("\"%s\"", "params.%s"), name).text,
        findings_words(planning, local->named_by).text, wording_key("time_zone"), local->zone,
        buffer_text(&fix));
}

static void check_durations(struct planning *planning, uint32_t node,
                            const struct local_time *local)
{
    const struct declared *declared = planning_declared(planning, node);
    int64_t change_ms = local->offsets.most_ms - local->offsets.least_ms;
    for (uint32_t i = 0; i < declared->param_count; i++) {
        const leat_param *param = &declared->descriptor->params[i];
        int64_t ms = given_period(planning, node, param->name);
        int64_t days = ms / DAY_MS + (ms % DAY_MS > DAY_MS / 2);
        if (days > 0 && days < INT64_MAX / DAY_MS && llabs(ms - days * DAY_MS) < change_ms &&
            is_exact_distance(planning, node, param)) {
            report_fixed_hours(planning, node, param->name, days, local);
        }
    }
}

/* ---- The way downstream ---- */

/* Checks an operator of the file, and returns what leaves its first output. */
static struct local_time check_node(struct planning *planning, uint32_t node, struct local_time in)
{
    int64_t step = window_step(planning, node);
    if (step == 0) {
        if (in.has_days) {
            check_durations(planning, node, &in);
        }
        return in;
    }
    if (is_given(planning, node, "time_zone") || planning->graph->config->time_zone != NULL) {
        const char *zone =
            is_given(planning, node, "time_zone")
                ? time_zone_of(planning, node)
                : time_zone_of_node(planning->graph->config, planning->graph, node).name;
        bool at_close = (flow_output_flags(planning, node, 0) & LEAT_PORT_AT_CLOSE) != 0;
        struct local_time own =
            local_time_in(zone, node,
                          step > 0 && step % DAY_MS == 0 &&
                              given_period(planning, node, "advance") % DAY_MS == 0);
        own.has_days = own.has_days && (at_close || in.has_days);
        own.has_others = !own.has_days;
        return own;
    }
    if (in.zone != NULL) {
        check_alignment(planning, node, step, &in);
    }
    in.has_days = false;
    in.has_others = true;
    return in;
}

void findings_on_zones(struct planning *planning)
{
    const struct graph *graph = planning->graph;
    AUTO_FREE struct local_time *inputs = memory_allocate(graph->node_count * sizeof *inputs);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t index = graph->order[i];
        const struct graph_node *node = &graph->nodes[index];
        struct local_time first = inputs[index];
        if (node->kind == GRAPH_SOURCE) {
            first = local_time_in(graph->config->sources[node->config_index].timestamp_zone, index,
                                  false);
        } else if (planning_is_operator(planning, index)) {
            first = check_node(planning, index, first);
        }
        for (uint32_t o = 0; o < node->output_count; o++) {
            struct local_time out = o == 0 ? first : inputs[index];
            if (findings_has_port(node->time_use.assigns, o)) {
                out.has_days = false;
                out.has_others = true;
            }
            for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
                const struct graph_edge *edge = &node->outputs[o].edges[e];
                if (!findings_has_port(graph->nodes[edge->node].time_use.lookups, edge->input)) {
                    merge(&inputs[edge->node], out);
                }
            }
        }
    }
}
