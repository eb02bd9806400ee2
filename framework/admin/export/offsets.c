/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/export/offsets.h"

#include "broker/log_check.h"
#include "engine/change/shape.h"
#include "engine/recovery/lost_state.h"
#include "outlet/progress.h"
#include "policy/start.h"

#include <string.h>

enum { ANSWER_MS = 5000, STABLE_MS = 1000 };

#define RUN_FIRST "run with --until-end first"

/* ---- Reading ---- */

/* Sets `*offsets` to what the input's group has committed. The caller frees it. */
static enum status fetch(const struct export *export, const struct exported_input *input,
                         bool stable, struct broker_offset **offsets, struct error *error)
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
    if (stable && input->sink == NULL) {
        return broker_committed_stable(admin->broker, group, *offsets, count, STABLE_MS, error);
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

/* A task that has never made its claim has no offsets. */
static enum status check_task_offset(const struct export *export,
                                     const struct broker_offset *offset, struct error *error)
{
    const struct graph *graph = export->admin.program->graph;
    const char *application = export->manifest.application;
    struct offset_metadata metadata;
    metadata_read(&metadata, offset->metadata, application);
    if (offset->offset == BROKER_NO_OFFSET) {
        return STATUS_OK;
    }
    TRY(metadata.importing ? metadata_refuse_import(error) : STATUS_OK);
    if (!metadata.known) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "%s has not run since %s set its offset of topic %s; " RUN_FIRST,
                         application, metadata.reset ? "a reset" : "another tool", offset->topic);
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
static void drop_binary_metadata(struct broker_offset *offset)
{
    for (const char *at = offset->metadata; *at != 0; at++) {
        if (*at < ' ' || *at > '~') {
            offset->metadata[0] = 0;
        }
    }
}

static enum status refresh_input(struct export *export, const struct exported_input *input,
                                 bool stable, struct error *error)
{
    AUTO_FREE struct broker_offset *offsets = NULL;
    TRY(fetch(export, input, stable, &offsets, error));
    for (int32_t p = 0; p < input->partition_count; p++) {
        if (input->sink == NULL) {
            TRY(check_task_offset(export, &offsets[p], error));
        } else {
            drop_binary_metadata(&offsets[p]);
        }
        input->offsets[p] = (struct exported_offset){
            offsets[p].offset, manifest_keep(&export->manifest, offsets[p].metadata),
            log_note_read(&offsets[p])};
    }
    return STATUS_OK;
}

enum status export_offsets_refresh(struct export *export, bool stable, struct error *error)
{
    for (size_t i = 0; i < export->manifest.input_count; i++) {
        TRY(refresh_input(export, &export->manifest.inputs[i], stable, error));
    }
    return STATUS_OK;
}

static bool has_offset(const struct exported_input *input)
{
    bool found = false;
    for (int32_t p = 0; p < input->partition_count; p++) {
        found = found || input->offsets[p].offset != BROKER_NO_OFFSET;
    }
    return found;
}

static bool has_read_record(const struct manifest *manifest, const struct exported_input *input)
{
    struct offset_metadata metadata = {.record_time = METADATA_NO_TIME};
    for (int32_t p = 0; p < input->partition_count && metadata.record_time == METADATA_NO_TIME;
         p++) {
        metadata_read(&metadata, input->offsets[p].metadata, manifest->application);
    }
    return metadata.record_time != METADATA_NO_TIME;
}

/* A job may be killed before all of its tasks have begun. But if it has read records, and no
   repartition has an offset or a record, these topics may have been created anew. */
static enum status check_begun(const struct export *export, struct error *error)
{
    const struct manifest *manifest = &export->manifest;
    const char *unread = NULL;
    const char *empty = NULL;
    bool has_begun = false;
    bool has_read = false;
    bool has_repartitioned = false;
    for (size_t i = 0; i < manifest->input_count && manifest->inputs[i].sink == NULL; i++) {
        const struct exported_input *input = &manifest->inputs[i];
        int64_t end_sum = 0;
        unread = unread == NULL ? input->topic : unread;
        has_begun = has_begun || has_offset(input);
        has_read = has_read || has_read_record(manifest, input);
        if (input->is_internal && !has_repartitioned) {
            TRY(has_offset(input) ? STATUS_OK
                                  : admin_sum_ends(&export->admin, input->topic, &end_sum, error));
            has_repartitioned = has_offset(input) || end_sum > 0;
            empty = has_repartitioned ? NULL : input->topic;
        }
    }
    const char *refused = !has_begun ? unread : has_read ? empty : NULL;
    return refused == NULL ? STATUS_OK : refuse_new_job(export, refused, error);
}

/* An export of a lost state would pass for a backup, and its import would hide the loss. */
static enum status check_lost_state(const struct export *export, struct error *error)
{
    const struct manifest *manifest = &export->manifest;
    const struct graph *graph = export->admin.program->graph;
    AUTO_FREE struct topic_facts *topics = memory_allocate(graph->topic_count * sizeof *topics);
    AUTO_FREE struct broker_group_offset *offsets = NULL;
    size_t count = 0;
    for (size_t i = 0; i < manifest->input_count && manifest->inputs[i].sink == NULL; i++) {
        const struct exported_input *input = &manifest->inputs[i];
        offsets =
            memory_resize(offsets, (count + (size_t)input->partition_count) * sizeof *offsets);
        for (int32_t p = 0; p < input->partition_count; p++) {
            if (input->offsets[p].offset != BROKER_NO_OFFSET) {
                offsets[count++] = (struct broker_group_offset){
                    input->topic, p, input->offsets[p].offset, input->offsets[p].metadata};
            }
        }
    }
    const struct lost_state_search search = {graph, export->admin.broker, topics, offsets, count};
    for (uint32_t s = 0; s < graph->sub_topology_count; s++) {
        TRY_PATIENTLY(&export->admin, lost_state_check(&search, &graph->sub_topologies[s], error));
    }
    return STATUS_OK;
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
    input->offsets =
        manifest_allocate(manifest, (size_t)input->partition_count, sizeof *input->offsets);
    return refresh_input(export, input, false, error);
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
    TRY(check_lost_state(export, error));
    return check_begun(export, error);
}

/* ---- The second look ---- */

enum status export_offsets_check_again(struct export *export, struct error *error)
{
    for (size_t i = 0; i < export->manifest.input_count; i++) {
        const struct exported_input *input = &export->manifest.inputs[i];
        AUTO_FREE struct broker_offset *offsets = NULL;
        TRY(fetch(export, input, false, &offsets, error));
        for (int32_t p = 0; p < input->partition_count; p++) {
            if (offsets[p].offset != input->offsets[p].offset ||
                (input->sink == NULL &&
                 strcmp(offsets[p].metadata, input->offsets[p].metadata) != 0)) {
                return error_set(
                    error, STATUS_FATAL, ERROR_NOT_OWNER,
                    "%s has run during the export, and committed an offset of topic %s; "
                    "stop it, or add --live",
                    export->manifest.application, input->topic);
            }
        }
    }
    return STATUS_OK;
}

enum status export_offsets_check_counts(const struct export *export, struct error *error)
{
    for (size_t i = 0; i < export->manifest.input_count; i++) {
        const struct exported_input *input = &export->manifest.inputs[i];
        int32_t count = 0;
        TRY(admin_count_partitions(&export->admin, input->topic, &count, error));
        if (count != input->partition_count) {
            return error_set(
                error, STATUS_FATAL, ERROR_MISMATCH,
                "the partition count of topic %s has changed during the export; export again",
                input->topic);
        }
    }
    return STATUS_OK;
}

/* ---- Sources ---- */

/* An import would read such a topic from its beginning, as it does an added partition. */
static enum status apply_start(const struct admin *admin, const struct exported_input *input,
                               struct error *error)
{
    const struct graph *graph = admin->program->graph;
    const struct graph_node *node =
        &graph->nodes[graph->topics[graph_find_input(graph, input->topic)].node];
    for (int32_t p = 0; p < input->partition_count; p++) {
        const struct partition_reader reader = {input->topic, p,
                                                &graph->config->sources[node->config_index]};
        TRY_PATIENTLY(admin,
                      start_offset(&reader, admin->broker, &input->offsets[p].offset, error));
    }
    return STATUS_OK;
}

/* The embedded broker's own offsets have no note, and a note may lack a fingerprint. */
static void take_fingerprints(const struct admin *admin, const struct exported_input *input)
{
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

static enum status hash_record(void *self, const struct broker_record *record, struct error *error)
{
    (void)error;
    struct exported_offset *offset = self;
    if (record->offset == offset->note.last.offset &&
        fingerprint_matches(offset->note.last, record)) {
        offset->record_hash = position_hash(record);
    }
    return STATUS_NOT_FOUND;
}

/* A fingerprint reads only a sample of its record, so it cannot prove a place in another log. */
static enum status hash_last_records(const struct admin *admin, const struct exported_input *input,
                                     struct error *error)
{
    struct consumer *reader = NULL;
    TRY(consumer_open(admin->broker, &(struct consumer_options){0}, &reader, error));
    enum status status = STATUS_OK;
    for (int32_t p = 0; p < input->partition_count && status == STATUS_OK; p++) {
        struct exported_offset *offset = &input->offsets[p];
        const struct fingerprint last = offset->note.last;
        if (last.kind == FINGERPRINT_RECORD || last.kind == FINGERPRINT_CRC) {
            const struct log_visitor visitor = {"comparing", hash_record, offset,
                                                .is_passive = true};
            status = admin_read_log(admin, reader,
                                    (struct broker_position){input->topic, p, last.offset}, visitor,
                                    error);
        }
    }
    consumer_close(reader);
    return status;
}

enum status export_offsets_complete(struct export *export, struct error *error)
{
    for (size_t i = 0; i < export->manifest.input_count; i++) {
        const struct exported_input *input = &export->manifest.inputs[i];
        if (!input->is_internal) {
            TRY(input->sink != NULL || has_offset(input)
                    ? STATUS_OK
                    : apply_start(&export->admin, input, error));
            take_fingerprints(&export->admin, input);
            TRY(hash_last_records(&export->admin, input, error));
        }
    }
    return STATUS_OK;
}
