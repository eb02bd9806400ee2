/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/export/offsets.h"

#include "base/text.h"
#include "broker/log_check.h"
#include "broker/pack.h"
#include "engine/change/shape.h"
#include "outlet/progress.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_MS = 5000, COUNT_LIMIT = 1000000 };

#define RUN_FIRST "run with --until-end first"

/* ---- Reading ---- */

/* Sets `*offsets` to what the input's group has committed. The caller frees it. */
static enum status fetch(const struct export *export, const struct exported_input *input,
                         struct broker_offset **offsets, struct error *error)
{
    const struct admin *admin = &export->admin;
    const char *application = export->manifest.application;
    AUTO_FREE char *group = input->sink == NULL ? memory_text(application)
                                                : memory_format("%s/%s", application, input->sink);
    size_t count = (size_t)input->partition_count;
    *offsets = memory_allocate(count * sizeof **offsets);
    for (int32_t p = 0; p < input->partition_count; p++) {
        (*offsets)[p] = (struct broker_offset){input->topic, p, BROKER_NO_OFFSET, ""};
    }
    TRY_PATIENTLY(
        admin, broker_committed_unstable(admin->broker, group, *offsets, count, ANSWER_MS, error));
    return STATUS_OK;
}

static enum status refuse_new_job(const struct export *export, const char *topic,
                                  struct error *error)
{
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                     "%s has not read topic %s yet, so it has nothing to export; " RUN_FIRST,
                     export->manifest.application, topic);
}

/* Only a partition that a source has gained may lack an offset, and only without state. */
static enum status check_task_offset(const struct export *export, const struct graph_topic *topic,
                                     const struct broker_offset *offset, struct error *error)
{
    const struct graph *graph = export->admin.program->graph;
    const char *application = export->manifest.application;
    struct offset_metadata metadata;
    metadata_read(&metadata, offset->metadata, application);
    if (offset->offset == BROKER_NO_OFFSET) {
        bool is_added = topic->role == TOPIC_SOURCE && offset->partition > 0 &&
                        !graph->sub_topologies[topic->sub_topology].stateful;
        return is_added ? STATUS_OK : refuse_new_job(export, topic->name, error);
    }
    TRY(metadata.importing ? metadata_refuse_import(error) : STATUS_OK);
    if (!metadata.known) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "%s has not run since %s set its offset of topic %s; " RUN_FIRST,
                         application, metadata.reset ? "a reset" : "another tool", topic->name);
    }
    if (metadata.shape.version > 0 && metadata.shape.hash != shape_hash(graph)) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "%s has last run with other inputs or stateful nodes than %s has; export "
                         "with the file that ran last, or " RUN_FIRST,
                         application, graph->config->file);
    }
    return STATUS_OK;
}

/* Metadata that another tool has written may not be text, and are left out. */
static enum status check_sink_offset(const struct exported_input *input,
                                     struct broker_offset *offset, struct error *error)
{
    struct progress progress = {offset->topic, offset->partition};
    progress_read(&progress, offset);
    if (progress.intent > 0) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "sink \"%s\" has not finished a batch of topic %s; " RUN_FIRST,
                         input->sink, input->topic);
    }
    for (const char *at = offset->metadata; *at != 0; at++) {
        if (*at < ' ' || *at > '~') {
            offset->metadata[0] = 0;
        }
    }
    return STATUS_OK;
}

/* The embedded broker's own offsets have no note, and a note may lack a fingerprint. */
static void take_fingerprints(const struct export *export, struct exported_input *input)
{
    const struct admin *admin = &export->admin;
    AUTO_FREE struct log_probe *probes =
        memory_allocate((size_t)input->partition_count * sizeof *probes);
    for (int32_t p = 0; p < input->partition_count; p++) {
        probes[p] =
            (struct log_probe){input->topic, p, input->offsets[p].offset, &input->offsets[p].note};
    }
    struct log_check *check = log_check_create(admin->broker, admin->clock, ADMIN_PATIENCE_MS);
    log_check_take(check, probes, (size_t)input->partition_count);
    log_check_destroy(check);
}

static enum status add_input(struct export *export, const struct graph_topic *topic,
                             const char *sink, struct error *error)
{
    struct manifest *manifest = &export->manifest;
    struct exported_input *input = &manifest->inputs[manifest->input_count++];
    *input = (struct exported_input){
        topic->name, export->admin.program->graph->nodes[topic->node].name, sink,
        topic->role == TOPIC_REPARTITION || topic->role == TOPIC_OUTLET};
    TRY(admin_count_partitions(&export->admin, topic->name, &input->partition_count, error));
    if (input->partition_count == 0) {
        return refuse_new_job(export, topic->name, error);
    }
    AUTO_FREE struct broker_offset *offsets = NULL;
    TRY(fetch(export, input, &offsets, error));
    input->offsets =
        manifest_allocate(manifest, (size_t)input->partition_count, sizeof *input->offsets);
    for (int32_t p = 0; p < input->partition_count; p++) {
        TRY(sink == NULL ? check_task_offset(export, topic, &offsets[p], error)
                         : check_sink_offset(input, &offsets[p], error));
        input->offsets[p] = (struct exported_offset){offsets[p].offset,
                                                     manifest_keep(manifest, offsets[p].metadata),
                                                     log_note_read(&offsets[p])};
    }
    if (!input->is_internal) {
        take_fingerprints(export, input);
    }
    return STATUS_OK;
}

enum status export_offsets_read(struct export *export, struct error *error)
{
    const struct graph *graph = export->admin.program->graph;
    struct manifest *manifest = &export->manifest;
    size_t most = (size_t)graph->topic_count * (graph->outlet_count + 1);
    manifest->inputs = manifest_allocate(manifest, most, sizeof *manifest->inputs);
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        TRY(graph_is_input(&graph->topics[t]) ? add_input(export, &graph->topics[t], NULL, error)
                                              : STATUS_OK);
    }
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        const struct graph_outlet *outlet = &graph->outlets[i];
        for (uint32_t t = outlet->topic; t < outlet->topic + outlet->topic_count; t++) {
            TRY(add_input(export, &graph->topics[t], graph->nodes[outlet->node].name, error));
        }
    }
    return STATUS_OK;
}

/* ---- Unread records ---- */

struct unread {
    bool has_packs;
    int64_t count;
};

static enum status count_record(void *self, const struct broker_record *record, struct error *error)
{
    struct unread *unread = self;
    AUTO_FREE struct pack *pack = NULL;
    TRY(unread->has_packs && pack_is_one(record) ? pack_open(record, &pack, error) : STATUS_OK);
    unread->count += pack == NULL ? 1 : pack->count;
    return unread->count < COUNT_LIMIT ? STATUS_OK : STATUS_NOT_FOUND;
}

static enum status check_input(const struct export *export, const struct exported_input *input,
                               struct error *error)
{
    struct unread unread = {.has_packs = input->sink == NULL};
    bool is_cut = false;
    for (int32_t p = 0; p < input->partition_count && !is_cut; p++) {
        TRY(admin_read_log(&export->admin, export->reader,
                           (struct broker_position){input->topic, p, input->offsets[p].offset},
                           (struct log_visitor){"checking", count_record, &unread}, error));
        is_cut = unread.count >= COUNT_LIMIT;
        unread.count -= metadata_find(input->offsets[p].metadata, METADATA_DONE, 0, 0);
    }
    if (unread.count == 0) {
        return STATUS_OK;
    }
    AUTO(buffer_finish) struct buffer count = {0};
    text_print_count(&count, unread.count);
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH, "%s has %s%s unread record%s; " RUN_FIRST,
                     input->node, is_cut ? "at least " : "", buffer_text(&count),
                     unread.count == 1 ? "" : "s");
}

enum status export_offsets_check_unread(struct export *export, struct error *error)
{
    for (size_t i = 0; i < export->manifest.input_count; i++) {
        const struct exported_input *input = &export->manifest.inputs[i];
        TRY(input->is_internal ? check_input(export, input, error) : STATUS_OK);
    }
    return STATUS_OK;
}

/* ---- The second look ---- */

enum status export_offsets_check_again(struct export *export, struct error *error)
{
    for (size_t i = 0; i < export->manifest.input_count; i++) {
        const struct exported_input *input = &export->manifest.inputs[i];
        AUTO_FREE struct broker_offset *offsets = NULL;
        TRY(fetch(export, input, &offsets, error));
        for (int32_t p = 0; p < input->partition_count; p++) {
            if (offsets[p].offset != input->offsets[p].offset ||
                (input->sink == NULL &&
                 strcmp(offsets[p].metadata, input->offsets[p].metadata) != 0)) {
                return error_set(
                    error, STATUS_FATAL, ERROR_NOT_OWNER,
                    "%s has run during the export, and committed an offset of topic %s; "
                    "stop it, and export again",
                    export->manifest.application, input->topic);
            }
        }
    }
    return STATUS_OK;
}
