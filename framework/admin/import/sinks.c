/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds how each database sink goes on after an import. A sink that reads a source does not depend
 * on the job's state, so it keeps its position. One downstream of operators keeps its own topic,
 * and writes whatever the job sends there.
 */
#include "admin/import/parts.h"

#include "admin/export/outputs.h"
#include "admin/online_check.h"
#include "outlet/progress.h"

#include <stdlib.h>
#include <string.h>

enum { ANSWER_MS = 5000 };

static size_t config_index(const struct graph *graph, const struct graph_outlet *outlet)
{
    return graph->nodes[outlet->node].config_index;
}

static bool has_position_in_database(const struct program *program,
                                     const struct graph_outlet *outlet)
{
    size_t index = config_index(program->graph, outlet);
    return outlet_keeps_positions(program_outlet(program, index),
                                  program->config->sinks[index].delivery);
}

/* ---- A sink that reads a source ---- */

static void add_offsets(const struct import *import, struct import_sink *sink,
                        const struct graph_topic *read, const struct exported_input *exported,
                        const struct log_note *notes)
{
    const char *topic = read->name;
    int32_t count = import_count(import, (uint32_t)(read - import->admin.program->graph->topics));
    sink->offsets =
        memory_resize(sink->offsets, (sink->offset_count + (size_t)exported->partition_count) *
                                         sizeof *sink->offsets);
    for (int32_t p = 0; p < exported->partition_count; p++) {
        struct broker_offset old = {topic, p, exported->offsets[p].offset};
        struct progress progress = {topic, p};
        (void)snprintf(old.metadata, sizeof old.metadata, "%s", exported->offsets[p].metadata);
        progress_read(&progress, &old);
        progress.note = notes[p];
        if (old.offset != BROKER_NO_OFFSET && p < count) {
            progress_write(&progress, import->admin.program->config->instance,
                           &sink->offsets[sink->offset_count++]);
        }
    }
}

static enum status plan_source_topic(const struct import *import, const struct graph_outlet *outlet,
                                     const struct graph_topic *topic, struct import_sink *sink,
                                     struct error *error)
{
    const struct admin *admin = &import->admin;
    const struct config_sink *config = graph_sink_config(admin->program->graph, outlet);
    const struct exported_input *exported = job_change_match_source(import, topic, config->name);
    struct broker_offset present = {topic->name, 0, BROKER_NO_OFFSET, ""};
    TRY_PATIENTLY(admin, broker_committed_unstable(admin->broker, config->group, &present, 1,
                                                   ANSWER_MS, error));
    if (present.offset != BROKER_NO_OFFSET) {
        sink->fate = sink->fate == SINK_BEGINS ? SINK_KEEPS_POSITION : sink->fate;
        return STATUS_OK;
    }
    if (exported == NULL || exported->offsets[0].offset == BROKER_NO_OFFSET) {
        return STATUS_OK;
    }
    AUTO(comparison_finish) struct comparison comparison = {0};
    TRY(sources_compare(import, topic->name, exported, &comparison, error));
    if (comparison.why.size > 0) {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "sink \"%s\" cannot keep its position, since topic %s %s; give the sink a "
                         "new name, and it begins where \"start\" of its source says",
                         config->name, topic->name, buffer_text(&comparison.why));
    }
    if (!has_position_in_database(admin->program, outlet)) {
        sink->fate = SINK_TAKES_POSITION;
        add_offsets(import, sink, topic, exported, comparison.notes);
        return STATUS_OK;
    }
    if (!import->same_application || strcmp(exported->topic, topic->name) != 0 ||
        !sink->is_shared) {
        return error_set(
            error, STATUS_FATAL, ERROR_MISMATCH,
            "sink \"%s\" cannot keep its position, which its database has for "
            "application \"%s\" and topic %s; keep these three, or give the sink a new "
            "name, and it begins where \"start\" of its source says",
            config->name, import->manifest.application, exported->topic);
    }
    sink->fate = SINK_KEEPS_POSITION;
    return STATUS_OK;
}

/* ---- A sink with a topic of its own ---- */

/* Sets the positions that a database has of the sink's former topic to the end of the present one.
   Without `writes`, it only reads them. */
static enum status visit_positions(const struct import *import, struct outlet *database,
                                   uint32_t topic, bool writes, struct error *error)
{
    const char *name = import->admin.program->graph->topics[topic].name;
    for (int32_t p = 0; p < import_count(import, topic); p++) {
        leat_batch batch = {.from = {name, p}, .to = {name, p}};
        int64_t start = 0;
        TRY(outlet_position(database, &batch.from, error));
        if (writes && batch.from.offset >= 0) {
            TRY(broker_log_range(import->admin.broker, name, p, &start, &batch.to.offset, error));
            TRY(outlet_write(database, &batch, error));
        }
    }
    return STATUS_OK;
}

static enum status visit_database(const struct import *import, const struct graph_outlet *outlet,
                                  bool writes, struct error *error)
{
    const struct program *program = import->admin.program;
    const struct outlet_options options =
        online_check_sink_options(program, config_index(program->graph, outlet));
    struct outlet *database = NULL;
    enum status status = outlet_open(&options, &database, error);
    if (status == STATUS_OK) {
        status = visit_positions(import, database, outlet->topic, writes, error);
    } else if (error->code == ERROR_CONFIG) {
        status = error->status = STATUS_BAD_CONFIG;
    }
    outlet_close(database);
    return status;
}

/* A database knows a topic by its name alone. So its positions are of another log if the job has
   moved here, or if the topic was lost. */
static enum status plan_own_topic(const struct import *import, const struct graph_outlet *outlet,
                                  struct import_sink *sink, struct error *error)
{
    const struct program *program = import->admin.program;
    const char *topic = program->graph->topics[outlet->topic].name;
    int64_t end_sum = 0;
    TRY(admin_sum_ends(&import->admin, topic, &end_sum, error));
    sink->fate = SINK_GOES_ON;
    for (size_t i = 0; i < import->manifest.output_count; i++) {
        const struct exported_output *output = &import->manifest.outputs[i];
        if (output->sink != NULL && output->topic != NULL && strcmp(output->topic, topic) == 0 &&
            (!import->same_broker || (end_sum == 0 && output->end_sum > 0)) &&
            has_position_in_database(program, outlet)) {
            sink->fate = SINK_NEW_TOPIC;
        }
    }
    return sink->fate == SINK_NEW_TOPIC ? visit_database(import, outlet, false, error) : STATUS_OK;
}

enum status sinks_plan(struct import *import, struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    import->sinks =
        manifest_allocate(&import->manifest, graph->outlet_count, sizeof *import->sinks);
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        const struct graph_outlet *outlet = &graph->outlets[i];
        struct import_sink *sink = &import->sinks[i];
        uint32_t destination = export_hash_destination(graph_sink_config(graph, outlet));
        for (size_t o = 0; o < import->manifest.output_count; o++) {
            const struct exported_output *output = &import->manifest.outputs[o];
            sink->is_shared |= output->sink != NULL && output->destination == destination;
        }
        if (outlet->source == GRAPH_NONE) {
            TRY(plan_own_topic(import, outlet, sink, error));
            continue;
        }
        sink->fate = SINK_BEGINS;
        for (uint32_t t = outlet->topic; t < outlet->topic + outlet->topic_count; t++) {
            TRY(plan_source_topic(import, outlet, &graph->topics[t], sink, error));
        }
    }
    return STATUS_OK;
}

/* ---- Moving ---- */

static enum status move_sink(const struct import *import, uint32_t index, struct error *error)
{
    const struct admin *admin = &import->admin;
    const struct graph_outlet *outlet = &admin->program->graph->outlets[index];
    const struct import_sink *sink = &import->sinks[index];
    if (sink->offset_count > 0) {
        const char *group = graph_sink_config(admin->program->graph, outlet)->group;
        return broker_set_offsets(admin->broker, group, sink->offsets, sink->offset_count, error);
    }
    return sink->fate == SINK_NEW_TOPIC ? visit_database(import, outlet, true, error) : STATUS_OK;
}

enum status sinks_move(const struct import *import, struct error *error)
{
    for (uint32_t i = 0; i < import->admin.program->graph->outlet_count; i++) {
        TRY_PATIENTLY(&import->admin, move_sink(import, i, error));
    }
    return STATUS_OK;
}
