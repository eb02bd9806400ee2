/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/report.h"

#include "base/bytes.h"
#include "base/log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct report *report_create(const struct graph *graph)
{
    struct report *report = memory_allocate(sizeof *report);
    report->graph = graph;
    meters_init(&report->meters, graph->node_count);
    report->delays = memory_allocate(graph->node_count * sizeof *report->delays);
    report->samples = memory_allocate(graph->node_count * sizeof *report->samples);
    ensure(pthread_mutex_init(&report->lock, NULL) == 0);
    return report;
}

void report_destroy(struct report *report)
{
    if (report == NULL) {
        return;
    }
    for (struct report_task *task = atomic_load(&report->tasks), *next; task != NULL; task = next) {
        next = task->next;
        free(task->inputs);
        free(task->nodes);
        free(task);
    }
    (void)pthread_mutex_destroy(&report->lock);
    meters_finish(&report->meters);
    free(report->delays);
    free(report->samples);
    free(report);
}

/* ---- Tasks ---- */

struct report_task *report_task(struct report *report, uint32_t sub_topology, int32_t partition)
{
    ensure(sub_topology < report->graph->sub_topology_count && partition >= 0);
    uint32_t inputs = report->graph->sub_topologies[sub_topology].input_count;
    struct report_task *first = atomic_load_explicit(&report->tasks, memory_order_relaxed);
    struct report_task *task = first;
    while (task != NULL && (task->sub_topology != sub_topology || task->partition != partition)) {
        task = task->next;
    }
    bool known = task != NULL;
    if (!known) {
        task = memory_allocate(sizeof *task);
        *task = (struct report_task){
            .sub_topology = sub_topology,
            .partition = partition,
            .inputs = memory_allocate(inputs * sizeof *task->inputs),
            .nodes = memory_allocate(report->graph->node_count * sizeof *task->nodes),
            .next = first,
        };
    }
    for (uint32_t i = 0; i < inputs; i++) {
        report_write(&task->inputs[i].committed, -1);
        report_write(&task->inputs[i].time_ms, -1);
    }
    for (uint32_t i = 0; i < report->graph->node_count; i++) {
        report_write(&task->nodes[i].watermark_ms, -1);
    }
    atomic_store_explicit(&task->state, REPORT_WAITING, memory_order_relaxed);
    if (!known) { /* it is complete before a reader can see it */
        atomic_store_explicit(&report->tasks, task, memory_order_release);
    }
    return task;
}

void report_open_timers(struct report *report, struct report_task *row, const int64_t *counts,
                        bool running)
{
    const struct graph_sub_topology *sub = &report->graph->sub_topologies[row->sub_topology];
    for (uint32_t i = 0; i < sub->node_count; i++) {
        row->nodes[sub->nodes[i]].open_timers = counts[sub->nodes[i]];
    }
    row->counted = running ? COUNTED_RUNNING : COUNTED_SUSPENDED;
}

/* ---- Transactions ---- */

/* When there is no more room, every second one goes, and from then on half as many are taken. */
void report_keep(struct samples *samples, int64_t timestamp_ms)
{
    samples->passed = 0;
    samples->every = samples->every == 0 ? 1 : samples->every;
    if (samples->count == REPORT_SAMPLES) {
        for (uint32_t i = 0; i < REPORT_SAMPLES / 2; i++) {
            samples->times_ms[i] = samples->times_ms[2 * i + 1];
        }
        samples->count = REPORT_SAMPLES / 2;
        samples->every *= 2;
    }
    samples->times_ms[samples->count++] = timestamp_ms;
}

void report_commit(struct report *report, int64_t wall_ms, int64_t took_us)
{
    ensure(took_us >= 0);
    meters_commit(&report->meters);
    histogram_add(&report->commits, took_us, 1);
    for (uint32_t node = 0; node < report->graph->node_count; node++) {
        struct samples *samples = &report->samples[node];
        for (uint32_t i = 0; i < samples->count; i++) {
            int64_t ms = samples->times_ms[i] < 0 ? 0 : wall_ms - samples->times_ms[i];
            histogram_add(&report->delays[node], ms < 0 ? 0 : ms * 1000, samples->every);
        }
        samples->count = samples->every = samples->passed = 0;
    }
}

void report_abort(struct report *report)
{
    meters_abort(&report->meters);
    for (uint32_t node = 0; node < report->graph->node_count; node++) {
        report->samples[node].count = report->samples[node].every = 0;
        report->samples[node].passed = 0;
    }
}

/* ---- Troubles ---- */

void report_trouble(struct report *report, enum trouble_kind kind, uint32_t node, int64_t wall_ms,
                    const char *text)
{
    ensure(kind < TROUBLE_KINDS && text != NULL);
    ensure(pthread_mutex_lock(&report->lock) == 0);
    struct trouble *found = NULL;
    struct trouble *oldest = &report->troubles[0];
    for (uint32_t i = 0; i < report->trouble_count; i++) {
        struct trouble *trouble = &report->troubles[i];
        oldest = trouble->time_ms < oldest->time_ms ? trouble : oldest;
        found = trouble->kind == kind && trouble->node == node ? trouble : found;
    }
    if (found == NULL) {
        found = report->trouble_count < TROUBLE_LIMIT ? &report->troubles[report->trouble_count++]
                                                      : oldest;
        *found = (struct trouble){.kind = kind, .node = node};
    }
    found->time_ms = wall_ms;
    found->count += 1;
    (void)snprintf(found->text, sizeof found->text, "%s", text);
    log_clean(found->text);
    ensure(pthread_mutex_unlock(&report->lock) == 0);
}
