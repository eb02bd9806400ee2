/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds how each database sink goes on after an import. A sink that reads a source does not depend
 * on the job's state, so it keeps its position. One downstream of operators keeps its own topic,
 * and writes whatever the job sends there.
 */
#include "admin/import/parts.h"

#include "admin/export/outputs.h"
#include "admin/export/resume_positions.h"
#include "admin/import/places.h"
#include "admin/online_check.h"
#include "base/log.h"
#include "base/wording.h"
#include "outlet/progress.h"

#include <inttypes.h>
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

/* ---- Positions in a database ---- */

static void outlet_close_at(struct outlet **database)
{
    outlet_close(*database);
}

static enum status open_database(const struct import *import, const struct graph_outlet *outlet,
                                 struct outlet **database, struct error *error)
{
    const struct program *program = import->admin.program;
    const struct outlet_options options =
        online_check_sink_options(program, config_index(program->graph, outlet));
    enum status status = outlet_open(&options, database, error);
    if (status != STATUS_OK && error->code == ERROR_CONFIG) {
        status = error->status = STATUS_BAD_CONFIG;
    }
    return status;
}

/* Reads a position for each partition, which the caller frees. A database that does not answer and
   `may_be_away` gives none. Its writer will check them itself (W2). */
static enum status read_positions(const struct import *import, const struct graph_outlet *outlet,
                                  uint32_t topic, bool may_be_away, leat_position **positions,
                                  struct error *error)
{
    AUTO(outlet_close_at) struct outlet *database = NULL;
    enum status status = open_database(import, outlet, &database, error);
    *positions = memory_allocate((size_t)(import_count(import, topic) + 1) * sizeof **positions);
    for (int32_t p = 0; p < import_count(import, topic); p++) {
        leat_position *position = &(*positions)[p];
        *position = (leat_position){import->admin.program->graph->topics[topic].name, p};
        status = status == STATUS_OK ? outlet_position(database, position, error) : status;
        position->offset = status == STATUS_OK ? position->offset : BROKER_NO_OFFSET;
    }
    if (status != STATUS_OK && may_be_away) {
        log_warn("import", "the positions in a database are not checked: %s", error->text);
        return STATUS_OK;
    }
    return status;
}

/* ---- A sink that reads a source ---- */

/* One topic of such a sink. */
struct sink_input {
    const struct import *import;
    const struct graph_outlet *outlet;
    uint32_t index;
    const char *topic;
    const struct exported_input *exported;
    struct import_sink *sink;
};

static enum status refuse_position(const struct sink_input *input, const char *why,
                                   struct error *error)
{
    return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                     "sink \"%s\" cannot keep its position, since topic %s %s; give the sink a new "
                     "name, and it begins where %s of its source says",
                     graph_sink_config(input->import->admin.program->graph, input->outlet)->name,
                     input->topic, why, wording_key("start"));
}

static struct progress exported_progress(const struct exported_input *exported, int32_t partition)
{
    struct broker_offset old = {exported->topic, partition, BROKER_NO_OFFSET};
    struct progress progress = {exported->topic, partition};
    if (partition < exported->partition_count) {
        old.offset = exported->offsets[partition].offset;
        (void)snprintf(old.metadata, sizeof old.metadata, "%s",
                       exported->offsets[partition].metadata);
    }
    progress_read(&progress, &old);
    return progress;
}

/* An offset of --sources is the place of the tasks, so it applies if the sink had come as far. */
static int64_t given_offset(const struct sink_input *input, int32_t partition)
{
    const struct exported_input *tasks =
        manifest_find_input(&input->import->manifest, input->exported->topic);
    bool is_level = tasks == NULL || (partition < smaller(tasks->partition_count,
                                                          input->exported->partition_count) &&
                                      tasks->offsets[partition].note.last.offset ==
                                          input->exported->offsets[partition].note.last.offset);
    return is_level ? places_given(input->import, input->topic, partition) : BROKER_NO_OFFSET;
}

static enum status plan_group_offsets(const struct sink_input *input, struct error *error)
{
    struct import_sink *sink = input->sink;
    AUTO(places_finish) struct places places = {0};
    TRY(places_find(&places, input->import, input->topic, input->exported, error));
    if (places.count < input->exported->partition_count && places.why.size > 0) {
        return refuse_position(input, buffer_text(&places.why), error);
    }
    sink->fate = SINK_TAKES_POSITION;
    sink->offsets = memory_resize(sink->offsets, (sink->offset_count + (size_t)places.count + 1) *
                                                     sizeof *sink->offsets);
    for (int32_t p = 0; p < places.count; p++) {
        const struct partition_place *place = &places.items[p];
        struct progress progress = exported_progress(input->exported, p);
        bool has_place = place->kind < PLACE_DOUBTFUL;
        int64_t offset = has_place ? place->offset : given_offset(input, p);
        if (offset < place->start || offset > place->end) {
            return refuse_position(input, buffer_text(&places.why), error);
        }
        if (offset != progress.offset && progress.intent > 0) {
            return refuse_position(
                input, "has other offsets than the batch that was open at the export", error);
        }
        if (offset != progress.offset) {
            progress_reset(&progress, offset);
        }
        progress.topic = input->topic;
        progress.note = has_place ? place->note : (struct log_note){0};
        progress_write(&progress, input->import->admin.program->config->instance,
                       &sink->offsets[sink->offset_count++]);
    }
    return STATUS_OK;
}

/* The database may be ahead of the export, so its own hash finds the place. */
static enum status plan_move(const struct sink_input *input, leat_position from, bool has_run_here,
                             struct error *error)
{
    const struct import *import = input->import;
    enum place_kind kind = PLACE_PROVED;
    TRY(from.offset > 0 ? places_check_position(import, &from, &kind, error) : STATUS_OK);
    if (kind == PLACE_PROVED || (kind == PLACE_DOUBTFUL && (has_run_here || import->same_broker))) {
        return STATUS_OK;
    }
    leat_batch move = {.from = from, .to = from};
    AUTO(buffer_finish) struct buffer why = {0};
    AUTO(places_finish) struct places places = {0};
    int64_t offset = BROKER_NO_OFFSET;
    if (from.offset == exported_progress(input->exported, from.partition).position) {
        TRY(from.hash == 0 ? places_find(&places, import, input->topic, input->exported, error)
                           : STATUS_OK);
        bool has_place = places.items != NULL && from.partition < places.count &&
                         places.items[from.partition].kind < PLACE_DOUBTFUL;
        offset =
            has_place ? places.items[from.partition].offset : given_offset(input, from.partition);
    }
    if (offset >= 0) {
        move.to.offset = offset;
    } else {
        TRY(places_search_position(import, &move.to, &why, error));
    }
    if (why.size > 0 && has_run_here) {
        log_warn("import", "a sink may stop, since topic %s %s", input->topic, buffer_text(&why));
        return STATUS_OK;
    }
    TRY(why.size > 0 ? refuse_position(input, buffer_text(&why), error) : STATUS_OK);
    struct import_sink *sink = input->sink;
    sink->moves = memory_resize(sink->moves, (sink->move_count + 1) * sizeof move);
    sink->moves[sink->move_count++] = move;
    return STATUS_OK;
}

static enum status plan_database_positions(const struct sink_input *input, bool has_run_here,
                                           struct error *error)
{
    const struct import *import = input->import;
    if (!has_run_here &&
        (!import->same_application || strcmp(input->exported->topic, input->topic) != 0 ||
         !input->sink->is_shared)) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "sink \"%s\" cannot keep its position, which its database has for "
                         "application \"%s\" and topic %s; keep these three, or give the sink a "
                         "new name, and it begins where %s of its source says",
                         graph_sink_config(import->admin.program->graph, input->outlet)->name,
                         import->manifest.application, input->exported->topic,
                         wording_key("start"));
    }
    AUTO_FREE leat_position *positions = NULL;
    input->sink->fate = SINK_KEEPS_POSITION;
    TRY(read_positions(import, input->outlet, input->index, has_run_here || import->same_broker,
                       &positions, error));
    for (int32_t p = 0; p < import_count(import, input->index); p++) {
        TRY(plan_move(input, positions[p], has_run_here, error));
    }
    return STATUS_OK;
}

/* MirrorMaker can copy the offsets of a group with their metadata, but only approximately. */
static bool is_translated(const struct import *import, const struct broker_offset *offset)
{
    if (import->same_broker || strstr(offset->metadata, " log=") == NULL) {
        return false;
    }
    return log_note_read(offset).identity.cluster !=
           broker_log_identity(import->admin.broker, offset->topic).cluster;
}

static enum status plan_source_topic(const struct import *import, const struct graph_outlet *outlet,
                                     uint32_t index, struct import_sink *sink, struct error *error)
{
    const struct admin *admin = &import->admin;
    const struct graph_topic *topic = &admin->program->graph->topics[index];
    const struct config_sink *config = graph_sink_config(admin->program->graph, outlet);
    const struct sink_input input = {
        import, outlet, index, topic->name, job_change_match_source(import, topic, config->name),
        sink};
    struct broker_offset present = {topic->name, 0, BROKER_NO_OFFSET, ""};
    TRY_PATIENTLY(admin, broker_committed_unstable(admin->broker, config->group, &present, 1,
                                                   ANSWER_MS, error));
    if (present.offset != BROKER_NO_OFFSET && sink->fate == SINK_BEGINS) {
        sink->fate = SINK_KEEPS_POSITION;
    }
    int64_t offset_sum = 0;
    for (int32_t p = 0; input.exported != NULL && p < input.exported->partition_count; p++) {
        offset_sum += larger(input.exported->offsets[p].offset, 0);
    }
    TRY(resume_positions_check_backlog(admin, input.exported, topic->name, offset_sum, error));
    if (input.exported == NULL || input.exported->offsets[0].offset == BROKER_NO_OFFSET) {
        return STATUS_OK;
    }
    bool has_run_here = present.offset != BROKER_NO_OFFSET && !is_translated(import, &present);
    if (has_position_in_database(admin->program, outlet)) {
        return plan_database_positions(&input, has_run_here, error);
    }
    return has_run_here ? STATUS_OK : plan_group_offsets(&input, error);
}

/* ---- A sink with a topic of its own ---- */

/* Finds whether a position is of another broker, to which the job has moved since the export. If no
   record tells, it must be the one that the sink's group has here, or the exported one. */
static enum status check_own_position(const struct import *import, const struct config_sink *config,
                                      const leat_position *position, bool *is_foreign,
                                      struct error *error)
{
    const struct admin *admin = &import->admin;
    struct broker_offset present = {position->topic, position->partition, BROKER_NO_OFFSET, ""};
    struct progress progress = {position->topic, position->partition};
    enum place_kind kind = PLACE_PROVED;
    TRY(position->offset >= 0 ? places_check_position(import, position, &kind, error) : STATUS_OK);
    *is_foreign = kind == PLACE_LOST;
    if (kind != PLACE_DOUBTFUL) {
        return STATUS_OK;
    }
    TRY_PATIENTLY(admin, broker_committed_unstable(admin->broker, config->group, &present, 1,
                                                   ANSWER_MS, error));
    progress_read(&progress, &present);
    int64_t exported = 0;
    for (size_t i = 0; i < import->manifest.input_count; i++) {
        const struct exported_input *input = &import->manifest.inputs[i];
        if (strcmp(input->topic, position->topic) == 0) {
            exported = larger(exported_progress(input, position->partition).position, 0);
        }
    }
    *is_foreign = position->offset != progress.position && position->offset != exported;
    if (*is_foreign && position->offset < exported) {
        log_warn("import",
                 "sink \"%s\" has position %" PRId64 " in partition %" PRId32
                 ", before the exported %" PRId64
                 ". That is right if a move is taken back. If its database was restored instead, "
                 "it lacks the results between, so import an older export",
                 config->name, position->offset, position->partition, exported);
    }
    return STATUS_OK;
}

/* A database knows a topic by its name alone. So its positions are of another log if the job has
   moved here, if the topic was lost, or if a move is taken back. */
static enum status plan_own_topic(const struct import *import, const struct graph_outlet *outlet,
                                  struct import_sink *sink, struct error *error)
{
    const struct program *program = import->admin.program;
    const char *topic = program->graph->topics[outlet->topic].name;
    const struct exported_output *exported = NULL;
    sink->fate = SINK_GOES_ON;
    for (size_t i = 0; i < import->manifest.output_count; i++) {
        const struct exported_output *output = &import->manifest.outputs[i];
        if (output->sink != NULL && output->topic != NULL && strcmp(output->topic, topic) == 0) {
            exported = output;
        }
    }
    if (exported == NULL || !has_position_in_database(program, outlet)) {
        return STATUS_OK;
    }
    int64_t end_sum = 0;
    AUTO_FREE leat_position *positions = NULL;
    TRY(admin_sum_ends(&import->admin, topic, &end_sum, error));
    bool is_foreign = !import->same_broker || end_sum < exported->end_sum;
    TRY(read_positions(import, outlet, outlet->topic, !is_foreign, &positions, error));
    for (int32_t p = 0; p < import_count(import, outlet->topic) && !is_foreign; p++) {
        is_foreign = end_sum == 0 && positions[p].offset > 0;
        TRY(end_sum == 0 ? STATUS_OK
                         : check_own_position(import, graph_sink_config(program->graph, outlet),
                                              &positions[p], &is_foreign, error));
    }
    sink->fate = is_foreign ? SINK_NEW_TOPIC : SINK_GOES_ON;
    return STATUS_OK;
}

enum status sinks_plan(struct import *import, struct error *error)
{
    ensure(import->step == IMPORT_PLANNING);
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
            TRY(plan_source_topic(import, outlet, t, sink, error));
        }
    }
    return STATUS_OK;
}

/* ---- Moving ---- */

/* A move that an earlier try has made is left out. */
static enum status move_to_mirror(struct outlet *database, const struct import_sink *sink,
                                  struct error *error)
{
    for (size_t i = 0; i < sink->move_count; i++) {
        leat_batch move = sink->moves[i];
        leat_position present = move.from;
        TRY(outlet_position(database, &present, error));
        TRY(present.offset == move.to.offset ? STATUS_OK : outlet_write(database, &move, error));
    }
    return STATUS_OK;
}

/* Sets the positions of the sink's former topic in a database to the end of the present one. */
static enum status move_to_ends(const struct import *import, struct outlet *database,
                                uint32_t topic, struct error *error)
{
    const char *name = import->admin.program->graph->topics[topic].name;
    for (int32_t p = 0; p < import_count(import, topic); p++) {
        leat_batch batch = {.from = {name, p}, .to = {name, p}};
        int64_t start = 0;
        TRY(outlet_position(database, &batch.from, error));
        if (batch.from.offset >= 0) {
            TRY(broker_log_range(import->admin.broker, name, p, &start, &batch.to.offset, error));
            TRY(outlet_write(database, &batch, error));
        }
    }
    return STATUS_OK;
}

static enum status move_sink(const struct import *import, uint32_t index, struct error *error)
{
    const struct admin *admin = &import->admin;
    const struct graph_outlet *outlet = &admin->program->graph->outlets[index];
    const struct import_sink *sink = &import->sinks[index];
    if (sink->offset_count > 0) {
        const char *group = graph_sink_config(admin->program->graph, outlet)->group;
        return broker_set_offsets(admin->broker, group, sink->offsets, sink->offset_count, error);
    }
    if (sink->fate != SINK_NEW_TOPIC && sink->move_count == 0) {
        return STATUS_OK;
    }
    AUTO(outlet_close_at) struct outlet *database = NULL;
    TRY(open_database(import, outlet, &database, error));
    return sink->move_count > 0 ? move_to_mirror(database, sink, error)
                                : move_to_ends(import, database, outlet->topic, error);
}

enum status sinks_move(const struct import *import, struct error *error)
{
    ensure(import->step == IMPORT_WRITTEN);
    for (uint32_t i = 0; i < import->admin.program->graph->outlet_count; i++) {
        TRY_PATIENTLY(&import->admin, move_sink(import, i, error));
    }
    return STATUS_OK;
}
