/* SPDX-License-Identifier: Apache-2.0 */
/* Writers: the sinks that outlets write, as a watch follows them and a view shows them. */
#include "serve/view.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- The watch: with its lock held ---- */

/* New rows stand in front of the list of their writer. */
static void take_new_places(struct watch *watch, struct watch_writer *writer, int64_t wall_ms)
{
    const struct writer_place *first = atomic_load(&writer->report->places);
    size_t count = 0;
    for (const struct writer_place *row = first; row != NULL; row = row->next) {
        count++;
    }
    const struct writer_place *row = first;
    for (size_t fresh = count - writer->places; fresh > 0; fresh--, row = row->next) {
        ensure(row != NULL); /* the list only grows */
        watch->places =
            memory_resize(watch->places, (watch->place_count + 1) * sizeof *watch->places);
        struct watch_place *place = memory_allocate(sizeof *place);
        watch->places[watch->place_count++] = place;
        *place = (struct watch_place){.node = writer->report->node,
                                      .row = row,
                                      .found_ms = wall_ms,
                                      .input = {.end = -1, .clear_ms = -1}};
    }
    writer->places = count;
}

void watch_find_places(struct watch *watch, int64_t wall_ms)
{
    for (size_t w = 0; w < watch->writer_count; w++) {
        take_new_places(watch, &watch->writers[w], wall_ms);
    }
}

void watch_sample_writers(struct watch *watch)
{
    for (size_t w = 0; w < watch->writer_count; w++) {
        watch->spent_us[watch->writers[w].report->node] = 0;
    }
    for (size_t w = 0; w < watch->writer_count; w++) {
        const struct writer_report *report = watch->writers[w].report;
        watch->spent_us[report->node] += report_read(&report->write_us);
    }
}

/* ---- The view ---- */

/* How long its database has taken nothing, and what it says. */
static void take_stop(struct view *view, struct writer_report *report)
{
    int64_t ms = view->wall_ms - report_read(&report->state_ms);
    struct view_node *node = &view->nodes[report->node];
    ms = ms < 1 ? 1 : ms;
    node->stopped_ms = ms > node->stopped_ms ? ms : node->stopped_ms;
    if (ms > view->stopped_ms) {
        view->stopped_ms = ms;
        ensure(pthread_mutex_lock(&report->lock) == 0);
        (void)snprintf(view->stopped_text, sizeof view->stopped_text, "%s",
                       report->troubles[report->stop].text);
        ensure(pthread_mutex_unlock(&report->lock) == 0);
    }
}

static void take_counts(struct view *view, const struct writer_report *report)
{
    const struct graph_node *sink = &view->board->program->graph->nodes[report->node];
    int64_t *counts = view->nodes[report->node].counts;
    int64_t written = report_read(&report->records);
    int64_t skipped = report_read(&report->skipped) + report_read(&report->lost);
    int64_t letters = report_read(&report->letters);
    if (sink->sub_topology == GRAPH_NONE) { /* else tasks have counted what goes there */
        counts[METER_IN] += written + skipped + letters;
    }
    counts[METER_OUT] += written;
    counts[METER_SKIPPED] += skipped;
    counts[METER_LETTERS] += letters;
    counts[METER_RETRIES] += report_read(&report->retries);
}

/* A source that no task reads has the figures of the sink that is first. */
static void take_sources(struct view *view)
{
    const struct graph *graph = view->board->program->graph;
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        const struct graph_outlet *outlet = &graph->outlets[i];
        if (outlet->source != GRAPH_NONE &&
            graph->nodes[outlet->source].sub_topology == GRAPH_NONE) {
            int64_t *counts = view->nodes[outlet->source].counts;
            int64_t read = view->nodes[outlet->node].counts[METER_IN];
            counts[METER_IN] = read > counts[METER_IN] ? read : counts[METER_IN];
            counts[METER_OUT] = counts[METER_IN];
        }
    }
}

void view_take_writers(struct view *view, const struct watch *watch)
{
    const struct graph *graph = view->board->program->graph;
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        view->nodes[graph->outlets[i].node].counts[METER_OUT] = 0; /* its topic is no output */
    }
    for (size_t w = 0; w < watch->writer_count; w++) {
        struct writer_report *report = watch->writers[w].report;
        enum writer_state state = (enum writer_state)atomic_load(&report->state);
        view->nodes[report->node].reads = true;
        view->nodes[report->node].threads += 1;
        view->member = view->member && state != WRITER_WAITING;
        take_counts(view, report);
        if (state == WRITER_TROUBLED) {
            take_stop(view, report);
        }
    }
    take_sources(view);
    for (size_t i = 0; i < watch->place_count; i++) {
        const struct watch_place *place = watch->places[i];
        if (atomic_load(&place->row->here)) {
            int64_t lag = watch_lag(&place->input, &place->row->position);
            view->place_count += 1;
            view_add_lag(view, place->node, lag,
                         view_lag_ms(view, lag, &place->input, report_read(&place->row->time_ms),
                                     place->found_ms));
        }
    }
}
