/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/outlets.h"

#include "base/bytes.h"
#include "task/warnings/sink_rows.h"
#include "task/warnings/table_guard.h"

#include <stdlib.h>

static enum status run_writer(void *self, const atomic_int *stop, const atomic_bool *fed,
                              struct error *error)
{
    return writer_run(self, stop, fed, error);
}

void outlets_open(struct runtime_options *run, const struct program *program, struct broker *broker)
{
    const struct graph *graph = program->graph;
    enum continue_from from = run->continue_from;
    uint32_t workers = metrics_worker_count(run->metrics);
    uint32_t at = 0;
    run->sink_rows = sink_rows_create(graph);
    run->companion_count = metrics_thread_count(run->metrics) - workers;
    run->companions = memory_allocate(run->companion_count * sizeof *run->companions);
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
            .lists_topics = true,
            .continuation = run->continuation,
            .check_row = graph->outlets[i].is_guarded ? table_guard_check_outlet : NULL,
            .rows = run->sink_rows,
        };
        for (uint32_t w = 0; w < program->config->sinks[sink].workers; w++, at++) {
            struct writer *writer = NULL;
            options.index = w;
            options.recorder = metrics_recorder(run->metrics, workers + at);
            writer_create(&options, &writer);
            writer_note_earlier_results(writer);
            run->companions[at] = (struct companion){run_writer, writer};
        }
    }
    ensure(at == run->companion_count);
}

void outlets_close(struct runtime_options *run)
{
    for (size_t i = 0; i < run->companion_count; i++) {
        writer_destroy(run->companions[i].self);
    }
    free(run->companions);
    sink_rows_destroy(run->sink_rows);
}
