/* SPDX-License-Identifier: Apache-2.0 */
/* Status: see answers.h. The page reads it, and so may others: docs/reference/metrics.md. */
#include "base/text.h"
#include "leat/version.h"
#include "serve/answers.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void put_text(struct buffer *out, const char *key, const char *text)
{
    buffer_format(out, "\"%s\":", key);
    text_print_json(out, bytes_of(text));
}

/* JSON knows no NAN. */
static void put_time(struct buffer *out, double ms)
{
    if (isnan(ms)) {
        buffer_append_text(out, "null");
    } else {
        buffer_format(out, "%.1f", ms);
    }
}

/* Every element but the first has a comma before it. */
static void comma(struct buffer *out, bool first)
{
    buffer_append(out, ",", first ? 0 : 1);
}

static void put_lag(struct buffer *out, bool unknown, int64_t lag, int64_t packs, int64_t ms)
{
    if (unknown) {
        buffer_append_text(out, ",\"lag\":null,\"lag_packs\":null");
    } else {
        buffer_format(out, ",\"lag\":%" PRId64 ",\"lag_packs\":%" PRId64, lag, packs);
    }
    buffer_format(out, ",\"lag_ms\":%" PRId64, ms);
}

static void put_job(struct buffer *out, const struct view *view)
{
    const struct job_lag_total *job = &view->job;
    if (!job->known) {
        buffer_append_text(out, ",\"job\":null");
        return;
    }
    buffer_format(out, ",\"job\":{\"partitions\":%" PRId64 ",\"partitions_here\":%" PRId64,
                  job->partition_count, view->partition_count);
    put_lag(out, false, job->lag, job->lag_packs, job->lag_ms);
    buffer_append_text(out, "}");
}

/* ---- Nodes ---- */

static void put_feeds(struct buffer *out, const struct config_feeds *feeds, bool *first)
{
    for (size_t i = 0; i < feeds->count; i++) {
        comma(out, *first);
        *first = false;
        text_print_json(out, bytes_of(feeds->names[i]));
    }
}

/* What it is, and what feeds it, as the file says. */
static void put_kind(struct buffer *out, const struct graph *graph, const struct graph_node *node)
{
    static const char *const kinds[] = {"source", "operator", "repartition", "sink"};
    const struct config *config = graph->config;
    bool first = true;
    put_text(out, "name", node->name);
    buffer_format(out, ",\"kind\":\"%s\",", kinds[node->kind]);
    const char *outlet = node->kind == GRAPH_SINK ? config->sinks[node->config_index].use : NULL;
    put_text(out, "use",
             node->kind == GRAPH_OPERATOR ? config->operators[node->config_index].use
             : outlet != NULL             ? outlet
                                          : graph->topics[node->topic].name);
    buffer_append_text(out, ",\"from\":[");
    if (node->kind == GRAPH_OPERATOR) {
        const struct config_operator *item = &config->operators[node->config_index];
        for (size_t i = 0; i < item->input_count; i++) {
            put_feeds(out, &item->inputs[i].from, &first);
        }
    } else if (node->kind == GRAPH_REPARTITION) {
        put_feeds(out, &config->repartitions[node->config_index].from, &first);
    } else if (node->kind == GRAPH_SINK) {
        put_feeds(out, &config->sinks[node->config_index].from, &first);
    }
    buffer_append_text(out, "],");
    if (node->sub_topology == GRAPH_NONE) {
        buffer_append_text(out, "\"sub_topology\":null");
    } else {
        put_text(out, "sub_topology", graph->sub_topologies[node->sub_topology].name);
    }
}

static void put_parts(struct buffer *out, const struct config_operator *node)
{
    buffer_append_text(out, ",\"parts\":[");
    for (size_t i = 0; i < node->step_count; i++) {
        const struct config_step *step = &node->steps[i];
        comma(out, i == 0);
        buffer_format(out, "{\"kind\":\"%s\",", step->kind);
        if (step->port != NULL) {
            put_text(out, "input", step->port);
            buffer_append_text(out, ",");
        }
        if (step->repartition != NULL) {
            put_text(out, "name", step->repartition->name);
            buffer_append_text(out, ",");
        }
        buffer_append_text(out, "\"expressions\":[");
        for (size_t e = 0; e < step->expression_count; e++) {
            comma(out, e == 0);
            text_print_json(out, bytes_of(step->expressions[e]));
        }
        buffer_append_text(out, "]}");
    }
    buffer_append_text(out, "]");
}

static void put_event_time(struct buffer *out, const struct view *view, uint32_t index)
{
    const struct graph_node *node = &view->program->graph->nodes[index];
    const int64_t *counts = view->report.nodes[index].counts;
    int64_t watermark_ms = metrics_watermark(view->metrics, index);
    if (node->kind != GRAPH_OPERATOR || !node->timed) {
        return;
    }
    buffer_format(
        out,
        ",\"late_forwarded\":%" PRId64 ",\"late_dropped\":%" PRId64 ",\"late_partial\":%" PRId64,
        counts[METER_LATE_FORWARDED], counts[METER_LATE_DROPPED], counts[METER_LATE_PARTIAL]);
    if (watermark_ms < 0) {
        buffer_append_text(out, ",\"watermark_ms\":null");
    } else {
        buffer_format(out, ",\"watermark_ms\":%" PRId64, watermark_ms);
    }
}

static void put_counts(struct buffer *out, const int64_t *counts)
{
    buffer_format(out,
                  ",\"records_in\":%" PRId64 ",\"records_out\":%" PRId64 ",\"unread\":%" PRId64
                  ",\"filtered\":%" PRId64 ",\"skipped\":%" PRId64 ",\"dead_letters\":%" PRId64,
                  counts[METER_IN], counts[METER_OUT], counts[METER_UNREAD], counts[METER_FILTERED],
                  counts[METER_SKIPPED], counts[METER_LETTERS]);
}

static void put_windows(struct buffer *out, const struct open_timers *timers)
{
    buffer_format(out, ",\"open_windows\":%" PRId64 ",\"more_windows\":%s", timers->event_time,
                  timers->incomplete ? "true" : "false");
    if (timers->next_ms == INT64_MAX) {
        buffer_append_text(out, ",\"next_close_ms\":null");
    } else {
        buffer_format(out, ",\"next_close_ms\":%" PRId64, timers->next_ms);
    }
}

static void put_nodes(struct buffer *out, const struct view *view)
{
    const struct graph *graph = view->program->graph;
    buffer_append_text(out, ",\"nodes\":[");
    for (uint32_t i = 0; i < graph->node_count; i++) { /* whoever feeds a node is before it */
        const struct view_node *node = &view->nodes[graph->order[i]];
        const struct graph_node *planned = &graph->nodes[graph->order[i]];
        if (graph_is_part(graph, graph->order[i])) {
            continue;
        }
        comma(out, i == 0);
        buffer_append_text(out, "{");
        put_kind(out, graph, planned);
        if (planned->kind == GRAPH_OPERATOR) {
            put_parts(out, &graph->config->operators[planned->config_index]);
        }
        if (node->threads > 0) {
            buffer_format(out, ",\"stopped_ms\":%" PRId64, node->stopped_ms);
        }
        put_counts(out, view->report.nodes[graph->order[i]].counts);
        buffer_format(out, ",\"busy\":%.3f", node->busy);
        if (node_has_waiting_results(planned)) {
            put_windows(out, &view->report.nodes[graph->order[i]].timers);
            buffer_append_text(out, node_has_own_timers(planned) ? ",\"own_timers\":true" : "");
        }
        put_event_time(out, view, graph->order[i]);
        if (node->reads) {
            put_lag(out, node->lag_unknown, node->lag, node->lag_packs, node->lag_ms);
        }
        buffer_append_text(out, "}");
    }
    buffer_append_text(out, "]");
}

/* ---- Tasks and workers ---- */

static int by_place(const void *a, const void *b)
{
    const struct view_task *left = a;
    const struct view_task *right = b;
    return left->sub_topology != right->sub_topology
               ? (left->sub_topology < right->sub_topology ? -1 : 1)
               : (left->partition > right->partition) - (left->partition < right->partition);
}

static void put_tasks(struct buffer *out, const struct view *view)
{
    static const char *const states[] = {NULL, "waiting", "restoring", "running"};
    const struct graph *graph = view->program->graph;
    qsort(view->tasks, view->task_count, sizeof *view->tasks, by_place);
    buffer_append_text(out, ",\"tasks\":[");
    for (size_t i = 0; i < view->task_count; i++) {
        const struct view_task *task = &view->tasks[i];
        comma(out, i == 0);
        buffer_append_text(out, "{");
        put_text(out, "sub_topology", graph->sub_topologies[task->sub_topology].name);
        buffer_format(out,
                      ",\"partition\":%" PRId32 ",\"worker\":%" PRIu32
                      ",\"state\":\"%s\",\"records_in\":%" PRId64,
                      task->partition, task->worker, states[task->state], task->records);
        put_lag(out, task->lag_unknown, task->lag, task->lag_packs, task->lag_ms);
        if (task->size < 0) {
            buffer_append_text(out, ",\"state_size\":null");
        } else {
            buffer_format(out, ",\"state_size\":%" PRId64, task->size);
        }
        if (task->state == PHASE_RESTORING) {
            buffer_format(out, ",\"restored\":%" PRId64 ",\"restore_total\":%" PRId64,
                          task->restored, task->restore_total);
        }
        buffer_append_text(out, "}");
    }
    buffer_append_text(out, "],\"workers\":[");
    for (uint32_t w = 0; w < view->worker_count; w++) {
        const double *parts = view->workers[w].parts;
        comma(out, w == 0);
        buffer_format(out, "{\"operators\":%.3f,\"commit\":%.3f,\"restore\":%.3f}",
                      parts[ACTIVITY_OPERATORS], parts[ACTIVITY_COMMIT], parts[ACTIVITY_RESTORE]);
    }
    buffer_append_text(out, "]");
}

static int copies_by_place(const void *a, const void *b)
{
    const struct view_copy *left = a;
    const struct view_copy *right = b;
    return left->sub_topology != right->sub_topology
               ? (left->sub_topology < right->sub_topology ? -1 : 1)
               : (left->partition > right->partition) - (left->partition < right->partition);
}

static void put_standbys(struct buffer *out, const struct view *view)
{
    qsort(view->copies, view->copy_count, sizeof *view->copies, copies_by_place);
    buffer_append_text(out, ",\"standbys\":[");
    for (size_t i = 0; i < view->copy_count; i++) {
        const struct view_copy *copy = &view->copies[i];
        comma(out, i == 0);
        buffer_append_text(out, "{");
        put_text(out, "sub_topology",
                 view->program->graph->sub_topologies[copy->sub_topology].name);
        buffer_format(out, ",\"partition\":%" PRId32, copy->partition);
        if (copy->age_ms < 0) {
            buffer_append_text(out, ",\"age_ms\":null}");
        } else {
            buffer_format(out, ",\"age_ms\":%" PRId64 "}", copy->age_ms);
        }
    }
    buffer_append_text(out, "]");
}

/* ---- Errors ---- */

static void put_errors(struct buffer *out, const struct view *view)
{
    static const char *const kinds[RECENT_KINDS] = {"skipped", "dead letter", "retried", "aborted",
                                                    "restored"};
    const struct graph_node *nodes = view->program->graph->nodes;
    struct recent_error all[RECENT_LIMIT];
    size_t count = metrics_errors(view->metrics, all);
    buffer_append_text(out, ",\"errors\":[");
    for (size_t i = 0; i < count; i++) {
        comma(out, i == 0);
        buffer_format(out, "{\"time_ms\":%" PRId64 ",", all[i].time_ms);
        put_text(out, "node",
                 all[i].node == GRAPH_NONE ? "" : nodes[nodes[all[i].node].owner].name);
        buffer_format(out, ",\"what\":\"%s\",\"count\":%" PRId64 ",", kinds[all[i].kind],
                      all[i].count);
        if (view->withholds) {
            (void)snprintf(all[i].text, sizeof all[i].text, "%s%s" VIEW_WITHHELD, all[i].place,
                           *all[i].place == 0 ? "" : ": ");
        }
        put_text(out, "text", all[i].text);
        buffer_append_text(out, "}");
    }
    buffer_append_text(out, "]");
}

/* ---- Warnings ---- */

static void put_warning(void *opaque, const char *node, const char *id, const char *text)
{
    struct buffer *out = opaque;
    comma(out, out->data[out->size - 1] == '[');
    buffer_append_text(out, "{");
    put_text(out, "node", node);
    buffer_append_text(out, ",");
    put_text(out, "id", id);
    buffer_append_text(out, ",");
    put_text(out, "text", text);
    buffer_append_text(out, "}");
}

/* What an id has after its kind, as in "digits:price", may come from a record too. */
static void put_withheld_warning(void *opaque, const char *node, const char *id, const char *text)
{
    (void)text;
    char *kind = memory_format("%.*s", (int)strcspn(id, ": "), id);
    put_warning(opaque, node, kind, VIEW_WITHHELD);
    free(kind);
}

static void put_warnings(struct buffer *out, const struct view *view)
{
    buffer_append_text(out, ",\"warnings\":[");
    warnings_each(view->program->warnings, view->withholds ? put_withheld_warning : put_warning,
                  out);
    buffer_append_text(out, "]");
}

/* ---- History ---- */

static void put_history(struct buffer *out, const struct view *view)
{
    static const char *const names[] = {"records_in",     "records_out",    "lag",
                                        "latency_p50_ms", "latency_p99_ms", "commits",
                                        "aborts",         "records_read",   "records_written"};
    buffer_format(out, ",\"history\":{\"interval_ms\":%d", WATCH_INTERVAL_MS);
    for (size_t n = 0; n < sizeof names / sizeof *names; n++) {
        buffer_format(out, ",\"%s\":[", names[n]);
        for (size_t i = 0; i < view->point_count; i++) {
            const struct watch_point *point = &view->points[i];
            const double values[] = {point->records_in,
                                     point->records_out,
                                     point->lag_unknown ? NAN : (double)point->lag,
                                     point->p50_ms,
                                     point->p99_ms,
                                     (double)point->commits,
                                     (double)point->aborts,
                                     point->read,
                                     point->written};
            comma(out, i == 0);
            if (n == 3 || n == 4 || isnan(values[n])) {
                put_time(out, values[n]);
            } else {
                buffer_format(out, "%.0f", values[n]);
            }
        }
        buffer_append_text(out, "]");
    }
    buffer_append_text(out, "}");
}

void answer_status(const struct view *view, struct buffer *out)
{
    const struct config *config = view->program->config;
    int64_t skipped = 0;
    int64_t letters = 0;
    for (uint32_t n = 0; n < view->program->graph->node_count; n++) {
        skipped += view->report.nodes[n].counts[METER_SKIPPED];
        letters += view->report.nodes[n].counts[METER_LETTERS];
    }
    buffer_format(out, "{\"format\":1,\"time_ms\":%" PRId64 ",\"started_ms\":%" PRId64 ",",
                  view->wall_ms, view->process.started_ms);
    put_text(out, "application", config->application);
    buffer_append_text(out, ",");
    put_text(out, "instance", config->instance);
    buffer_format(out, ",\"version\":\"%s\",\"broker\":\"%s\",\"state\":\"%s\",", LEAT_VERSION,
                  config->broker.kind == CONFIG_BROKER_KAFKA ? "kafka" : "local",
                  view_state_name(view->state));
    put_text(out, "summary", view->summary);
    buffer_format(out,
                  ",\"tasks_total\":%" PRId32 ",\"skipped\":%" PRId64 ",\"dead_letters\":%" PRId64
                  ",\"commit_p99_ms\":",
                  view->process.task_total, skipped, letters);
    put_time(out, view->commit_p99_ms);
    buffer_format(out, ",\"registry_waiting\":%" PRId64 ",\"stalled_ms\":%" PRId64,
                  view->registry_waiting, view->stall.ms);
    buffer_format(out,
                  ",\"records_read\":%" PRId64 ",\"records_written\":%" PRId64 ",\"no_output\":",
                  view->report.read, view->report.written);
    if (view->no_output.size == 0) {
        buffer_append_text(out, "null");
    } else {
        text_print_json(out, (struct bytes){view->no_output.data, view->no_output.size});
    }
    buffer_format(out, ",\"bypass\":%s",
                  config->repartition_count == 0                 ? "null"
                  : view->totals.counters[COUNTER_BYPASSING] > 0 ? "true"
                                                                 : "false");
    put_job(out, view);
    put_nodes(out, view);
    put_tasks(out, view);
    put_standbys(out, view);
    put_errors(out, view);
    put_warnings(out, view);
    put_history(out, view);
    buffer_append_text(out, "}\n");
}
