/* SPDX-License-Identifier: Apache-2.0 */
/* Metrics: see answers.h. Each series is there from the start, with 0. */
#include "leat/version.h"
#include "record/utf8.h"
#include "serve/answers.h"
#include "task/failures/crash_notes.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

struct page {
    const struct view *view;
    struct buffer *out;
    const char *name; /* of the present family */
};

static const char *const activities[ACTIVITIES] = {"operators", "commit", "restore", "idle"};

static void family(struct page *page, const char *name, const char *type, const char *help)
{
    page->name = name;
    buffer_format(page->out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* The begin of a line, up to the last label; `suffix` is of a histogram. */
static void series(const struct page *page, const char *suffix, const char *label,
                   const char *value)
{
    buffer_format(page->out, "%s%s{application=\"%s\"", page->name, suffix,
                  page->view->program->config->application);
    if (label != NULL) {
        buffer_format(page->out, ",%s=\"%s\"", label, value);
    }
}

static void integer(const struct page *page, const char *label, const char *value, int64_t number)
{
    series(page, "", label, value);
    buffer_format(page->out, "} %" PRId64 "\n", number);
}

static void seconds(const struct page *page, const char *label, const char *value, int64_t us)
{
    series(page, "", label, value);
    buffer_format(page->out, "} %.15g\n", (double)us / 1e6);
}

/* ---- Nodes ---- */

static void print_counters(struct page *page)
{
    static const struct {
        const char *name, *help;
    } meters[METER_COUNT] = {
        [METER_IN] = {"leat_records_in_total", "Records into a node; of a source: read; of a "
                                               "repartition or sink: written."},
        [METER_OUT] = {"leat_records_out_total", "Records out of a node; of a repartition: read."},
        [METER_SKIPPED] = {"leat_skipped_records_total", "Failed records that were skipped."},
        [METER_LETTERS] = {"leat_dead_letters_total",
                           "Failed records that went to the dead letter topic."},
        [METER_RETRIES] = {"leat_retries_total", "Further tries of failed records."},
        [METER_LATE_FORWARDED] = {"leat_late_forwarded_records_total",
                                  "Late records that another node took from the output late."},
        [METER_LATE_DROPPED] = {"leat_late_dropped_records_total",
                                "Late records that no node took."},
        [METER_LATE_PARTIAL] =
            {"leat_late_partial_records_total",
             "Records that were late for some of their hopping or cumulating windows."},
        [METER_FILTERED] = {"leat_filtered_records_total",
                            "Records that a condition, a join or distinct has dropped."},
        [METER_UNREAD] = {"leat_unread_records_total",
                          "Records for a further output that no node reads."},
    };
    const struct graph *graph = page->view->program->graph;
    for (int m = 0; m < METER_COUNT; m++) {
        family(page, meters[m].name, "counter", meters[m].help);
        for (uint32_t n = 0; n < graph->node_count; n++) {
            if (!graph_is_part(graph, n)) {
                integer(page, "node", graph->nodes[n].name, page->view->report.nodes[n].counts[m]);
            }
        }
    }
    family(page, "leat_crashes_total", "counter",
           "Crashes of a plugin, after each of which the process has started itself again.");
    for (uint32_t n = 0; n < graph->node_count; n++) {
        int64_t count = crash_notes_count(&graph->nodes[n]);
        if (graph->nodes[n].kind == GRAPH_OPERATOR ? !graph_is_part(graph, n) : count > 0) {
            integer(page, "node", graph->nodes[n].name, count);
        }
    }
    family(page, "leat_watermark_seconds", "gauge",
           "Watermark of a timed node in its slowest task here, as Unix time.");
    for (uint32_t n = 0; n < graph->node_count; n++) {
        int64_t ms = metrics_watermark(page->view->metrics, n);
        if (graph->nodes[n].timed && !graph_is_part(graph, n) && ms >= 0) {
            series(page, "", "node", graph->nodes[n].name);
            buffer_format(page->out, "} %" PRId64 ".%03" PRId64 "\n", ms / 1000, ms % 1000);
        }
    }
    family(page, "leat_operator_seconds_total", "counter",
           "Time of the workers inside a node, sampled.");
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (!graph_is_part(graph, n)) {
            seconds(page, "node", graph->nodes[n].name, page->view->nodes[n].spent_us);
        }
    }
}

static void print_windows(struct page *page)
{
    const struct graph *graph = page->view->program->graph;
    const struct node_figures *nodes = page->view->report.nodes;
    family(page, "leat_open_windows", "gauge",
           "Windows of a node that are open in the tasks here.");
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (node_has_waiting_results(&graph->nodes[n])) {
            integer(page, "node", graph->nodes[n].name, nodes[n].timers.event_time);
        }
    }
    family(page, "leat_next_close_seconds", "gauge",
           "Watermark at which the first open window of a node closes, as Unix time.");
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (node_has_waiting_results(&graph->nodes[n]) && nodes[n].timers.next_ms != INT64_MAX) {
            series(page, "", "node", graph->nodes[n].name);
            buffer_format(page->out, "} %.3f\n", (double)nodes[n].timers.next_ms / 1000);
        }
    }
}

struct warning_counts {
    const struct graph *graph;
    int64_t *by_node;
};

static void count_warning(void *opaque, const char *node, const char *id, const char *text)
{
    (void)id;
    (void)text;
    const struct warning_counts *counts = opaque;
    uint32_t index = graph_find(counts->graph, node);
    if (index != GRAPH_NONE) {
        counts->by_node[index] += 1;
    }
}

static void print_warnings(struct page *page)
{
    const struct program *program = page->view->program;
    const struct graph *graph = program->graph;
    struct warning_counts counts = {graph, memory_allocate(graph->node_count * sizeof(int64_t))};
    warnings_each(program->warnings, count_warning, &counts);
    family(page, "leat_warnings_total", "counter",
           "Warnings that a node's results may be wrong or incomplete; each counts once.");
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (!graph_is_part(graph, n)) {
            integer(page, "node", graph->nodes[n].name, counts.by_node[n]);
        }
    }
    free(counts.by_node);
}

/* Of sinks that sink plugins write. */
static void print_stops(struct page *page)
{
    const struct graph *graph = page->view->program->graph;
    if (graph->outlet_count > 0) {
        family(page, "leat_stopped_seconds", "gauge",
               "For how long the database of a sink has taken nothing.");
    }
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        uint32_t node = graph->outlets[i].node;
        seconds(page, "node", graph->nodes[node].name, page->view->nodes[node].stopped_ms * 1000);
    }
    if (graph->outlet_count > 0) {
        family(page, "leat_retried_offset", "gauge",
               "Offset of a record that a sink has retried for 10 s or more.");
    }
    const struct metrics *metrics = page->view->metrics;
    for (const struct partition_metrics *row = NULL;
         (row = metrics_next_partition(metrics, row));) {
        int64_t offset = gauge_get(&row->retried);
        if (offset >= 0) {
            series(page, "", "node", graph->nodes[row->node].name);
            buffer_format(page->out, ",topic=\"%s\",partition=\"%" PRId32 "\"} %" PRId64 "\n",
                          row->topic, row->partition, offset);
        }
    }
}

/* A name may hold anything; a label takes UTF-8 without bare quotes, backslashes and newlines. */
static void print_name(struct buffer *out, const char *text)
{
    const uint8_t *at = (const uint8_t *)text;
    for (size_t left = strlen(text), size; left > 0; at += size, left -= size) {
        uint32_t point;
        size = leat_utf8_decode(at, left, &point);
        if (size == 0) {
            buffer_append_text(out, "\xef\xbf\xbd");
            size = 1;
        } else if (*at == '\n') {
            buffer_append_text(out, "\\n");
        } else {
            buffer_append(out, "\\", *at == '"' || *at == '\\');
            buffer_append(out, at, size);
        }
    }
}

static void print_count(void *opaque, const char *node, const char *name, int64_t sum)
{
    const struct page *page = opaque;
    series(page, "", "node", node);
    buffer_append_text(page->out, ",name=\"");
    print_name(page->out, name);
    buffer_format(page->out, "\"} %" PRId64 "\n", sum);
}

/* ---- Times ---- */

static void print_histogram(const struct page *page, const char *label, const char *value,
                            struct histogram_sum sums)
{
    int64_t count = 0;
    for (size_t b = 0; b < HISTOGRAM_BUCKETS; b++) {
        count += sums.buckets[b];
        series(page, "_bucket", label, value);
        if (b < HISTOGRAM_BUCKETS - 1) {
            buffer_format(page->out, ",le=\"%g\"", (double)histogram_bounds_ms[b] / 1000);
        } else {
            buffer_append_text(page->out, ",le=\"+Inf\"");
        }
        buffer_format(page->out, "} %" PRId64 "\n", count);
    }
    series(page, "_sum", label, value);
    buffer_format(page->out, "} %.6f\n", sums.sum_us / 1e6);
    series(page, "_count", label, value);
    buffer_format(page->out, "} %" PRId64 "\n", count);
}

static void print_times(struct page *page)
{
    const struct graph *graph = page->view->program->graph;
    family(page, "leat_worker_seconds_total", "counter", "Time of all workers, sampled.");
    for (int a = 0; a < ACTIVITIES; a++) {
        seconds(page, "activity", activities[a], page->view->spent_us[a]);
    }
    family(page, "leat_record_latency_seconds", "histogram",
           "From a record's timestamp to the commit of its results.");
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (page->view->nodes[n].reads) {
            print_histogram(page, "node", graph->nodes[n].name,
                            metrics_latency(page->view->metrics, n));
        }
    }
    family(page, "leat_commit_duration_seconds", "histogram",
           "From the first flush to the commit of the stores.");
    print_histogram(page, NULL, NULL, page->view->totals.commit_time);
}

/* ---- Tasks ---- */

static void print_lag(struct page *page)
{
    const struct graph *graph = page->view->program->graph;
    family(page, "leat_stalled_seconds", "gauge",
           "For how long input or a watermark has not advanced; 0 during the first minute.");
    seconds(page, NULL, NULL, page->view->stall.ms * 1000);
    family(page, "leat_registry_waiting", "gauge", "Partitions that wait for the schema registry.");
    integer(page, NULL, NULL, page->view->registry_waiting);
    family(
        page, "leat_lag_records", "gauge",
        "Records for the tasks here that are not committed; in a repartition, packs of records.");
    for (uint32_t n = 0; n < graph->node_count; n++) {
        const struct view_node *node = &page->view->nodes[n];
        if (node->reads && node->lag_unknown) {
            series(page, "", "node", graph->nodes[n].name);
            buffer_append_text(page->out, "} NaN\n");
        } else if (node->reads) {
            integer(page, "node", graph->nodes[n].name, node->lag);
        }
    }
    family(page, "leat_lag_seconds", "gauge", "How long the oldest of them may have waited.");
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (page->view->nodes[n].reads) {
            seconds(page, "node", graph->nodes[n].name, page->view->nodes[n].lag_ms * 1000);
        }
    }
}

static void print_sub_topologies(struct page *page)
{
    const struct graph *graph = page->view->program->graph;
    family(page, "leat_time_lag_seconds", "gauge",
           "How far the slowest task's watermark is behind its newest record.");
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        int64_t most_ms = 0;
        for (size_t i = 0; i < page->view->task_count; i++) {
            const struct view_task *task = &page->view->tasks[i];
            most_ms = task->sub_topology == s && task->time_lag_ms > most_ms ? task->time_lag_ms
                                                                             : most_ms;
        }
        seconds(page, "sub_topology", graph->sub_topologies[s].name, most_ms * 1000);
    }
    family(page, "leat_state_size_bytes", "gauge", "Size of the store files here.");
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        int64_t size = 0;
        for (size_t i = 0; i < page->view->task_count; i++) {
            const struct view_task *task = &page->view->tasks[i];
            size += task->sub_topology == s && task->size > 0 ? task->size : 0;
        }
        integer(page, "sub_topology", graph->sub_topologies[s].name, size);
    }
}

static void print_tasks(struct page *page)
{
    static const char *const states[] = {NULL, "waiting", "restoring", "running"};
    int64_t counts[PHASE_RUNNING + 1] = {0};
    int64_t left = 0;
    const int64_t *counters = page->view->totals.counters;
    for (size_t i = 0; i < page->view->task_count; i++) {
        counts[page->view->tasks[i].state]++;
        left += page->view->tasks[i].restore_total - page->view->tasks[i].restored;
    }
    family(page, "leat_tasks", "gauge", "Tasks here.");
    for (int s = PHASE_WAITING; s <= PHASE_RUNNING; s++) {
        integer(page, "state", states[s], counts[s]);
    }
    integer(page, "state", "standby", (int64_t)page->view->copy_count);
    family(page, "leat_standby_age_seconds", "gauge",
           "Time since the oldest standby copy here last had all committed changes.");
    seconds(page, NULL, NULL, page->view->copy_age_ms * 1000);
    family(page, "leat_restore_remaining_records", "gauge", "Changelog records to be replayed.");
    integer(page, NULL, NULL, left);
    family(page, "leat_restored_records_total", "counter",
           "Changelog records that workers replayed.");
    integer(page, NULL, NULL, counters[COUNTER_RESTORED_RECORDS]);
    family(page, "leat_aborts_total", "counter", "Aborted transactions.");
    integer(page, NULL, NULL, counters[COUNTER_ABORTS]);
    family(page, "leat_rebalances_total", "counter", "Assignments by the group.");
    integer(page, NULL, NULL, counters[COUNTER_REBALANCES]);
    family(page, "leat_bypass", "gauge", "1 while records bypass their repartition topics.");
    integer(page, NULL, NULL, counters[COUNTER_BYPASSING]);
    family(page, "leat_bypass_spills_total", "counter",
           "Times that records had to go back to their repartition topics.");
    integer(page, NULL, NULL, counters[COUNTER_SPILLS]);
}

/* ---- The process ---- */

static void print_process(struct page *page)
{
    struct rusage used;
    ensure(getrusage(RUSAGE_SELF, &used) == 0);
    double cpu = (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
                 (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
    family(page, "process_cpu_seconds_total", "counter", "CPU time.");
    buffer_format(page->out, "%s %.2f\n", page->name, cpu);
    long pages = 0;
    FILE *memory = fopen("/proc/self/statm", "re");
    if (memory != NULL) {
        pages = fscanf(memory, "%*s %ld", &pages) == 1 ? pages : 0;
        (void)fclose(memory);
    }
    family(page, "process_resident_memory_bytes", "gauge",
           "Memory in use, with the mapped pages of the stores.");
    buffer_format(page->out, "%s %ld\n", page->name, pages * sysconf(_SC_PAGESIZE));
    int files = -3; /* ".", ".." and the one that reads them */
    DIR *open_files = opendir("/proc/self/fd");
    while (open_files != NULL && readdir(open_files) != NULL) {
        files++;
    }
    if (open_files != NULL) {
        (void)closedir(open_files);
    }
    family(page, "process_open_fds", "gauge", "Open files.");
    buffer_format(page->out, "%s %d\n", page->name, files < 0 ? 0 : files);
    family(page, "process_start_time_seconds", "gauge", "When the process started.");
    buffer_format(page->out, "%s %.3f\n", page->name,
                  (double)page->view->process.started_ms / 1000);
}

void answer_metrics(const struct view *view, struct buffer *out)
{
    const struct config *config = view->program->config;
    struct page page = {view, out, NULL};
    family(&page, "leat_info", "gauge", "What runs here.");
    series(&page, "", "instance_name", config->instance);
    buffer_format(out, ",version=\"%s\",broker=\"%s\"} 1\n", LEAT_VERSION,
                  config->broker.kind == CONFIG_BROKER_KAFKA ? "kafka" : "local");
    family(&page, "leat_ready", "gauge", "1 while /ready answers 200.");
    integer(&page, NULL, NULL, view_is_ready(view));
    family(&page, "leat_waiting_for_instances", "gauge",
           "Instances with another version of the file that this one waits for.");
    integer(&page, NULL, NULL, view->process.waiting_for);
    print_counters(&page);
    print_windows(&page);
    print_warnings(&page);
    family(&page, "leat_operator_total", "counter", "What operators count themselves.");
    metrics_each_count(view->metrics, true, print_count, &page);
    print_times(&page);
    print_lag(&page);
    print_stops(&page);
    print_sub_topologies(&page);
    print_tasks(&page);
    print_process(&page);
}
