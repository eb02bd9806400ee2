/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/outlets.h"

#include "base/bytes.h"

#include <stdlib.h>

static enum status run_writer(void *self, const atomic_int *stop, const atomic_bool *fed,
                              struct error *error)
{
    return writer_run(self, stop, fed, error);
}

static void add_totals(const struct board_others *others, struct board_totals *totals)
{
    const struct outlets *outlets = (const struct outlets *)others;
    for (size_t i = 0; i < outlets->count; i++) {
        const struct writer_report *report = &outlets->reports[i];
        int64_t written = report_read(&report->records);
        int64_t skipped = report_read(&report->skipped) + report_read(&report->lost);
        int64_t letters = report_read(&report->letters);
        totals->records_in += written + skipped + letters;
        totals->records_out += written;
        totals->skipped += skipped;
        totals->letters += letters;
        totals->commits += report_read(&report->batches);
        for (size_t b = 0; b < HISTOGRAM_BUCKETS; b++) {
            totals->delays[b] += report_read(&report->delays.buckets[b]);
        }
    }
}

static const struct config_sink *sink_of(const struct graph *graph, uint32_t outlet)
{
    return &graph->config->sinks[graph->nodes[graph->outlets[outlet].node].config_index];
}

void outlets_init(struct outlets *outlets, const struct program *program)
{
    const struct graph *graph = program->graph;
    size_t count = 0;
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        count += sink_of(graph, i)->workers;
    }
    *outlets = (struct outlets){
        .others = {add_totals},
        .reports = memory_allocate(count * sizeof *outlets->reports),
        .companions = memory_allocate(count * sizeof *outlets->companions),
    };
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        for (uint32_t w = 0; w < sink_of(graph, i)->workers; w++) {
            writer_report_init(&outlets->reports[outlets->count++], graph->outlets[i].node);
        }
    }
    ensure(outlets->count == count);
}

void outlets_finish(struct outlets *outlets)
{
    for (size_t i = 0; i < outlets->count; i++) {
        writer_report_finish(&outlets->reports[i]);
    }
    free(outlets->reports);
    free(outlets->companions);
    *outlets = (struct outlets){0};
}

void outlets_open(struct outlets *outlets, const struct program *program, struct broker *broker,
                  enum continue_from from)
{
    const struct graph *graph = program->graph;
    size_t at = 0;
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        uint32_t sink = graph->nodes[graph->outlets[i].node].config_index;
        struct writer_options options = {
            .graph = graph,
            .outlet = &graph->outlets[i],
            .plugin = program_outlet(program, sink),
            .parameters = program_outlet_parameters(program, sink),
            .broker = broker,
            .warnings = program->warnings,
            .clock = clock_system(),
            .go_on = from == CONTINUE_OFFSETS ? WRITER_FROM_OFFSETS
                     : from == CONTINUE_EMPTY ? WRITER_FROM_START
                                              : WRITER_STOP,
        };
        for (uint32_t w = 0; w < program->config->sinks[sink].workers; w++, at++) {
            struct writer *writer = NULL;
            options.index = w;
            options.report = &outlets->reports[at];
            writer_create(&options, &writer);
            outlets->companions[at] = (struct companion){run_writer, writer};
        }
    }
    ensure(at == outlets->count);
}

void outlets_close(struct outlets *outlets)
{
    for (size_t i = 0; i < outlets->count; i++) {
        writer_destroy(outlets->companions[i].self);
        outlets->companions[i].self = NULL;
    }
}
