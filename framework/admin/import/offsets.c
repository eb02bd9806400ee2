/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Commits the offsets of an import: first the marks (X2), and last the imported offsets (X5). These
 * look as if a worker APPLICATION/import had committed them with this file. Their times and node
 * entries are those of the export.
 */
#include "admin/import/parts.h"

#include "engine/change/groupings.h"
#include "engine/change/later_import.h"
#include "engine/change/meanings.h"
#include "engine/input.h"
#include "engine/setup/partitioners.h"
#include "engine/time/initial_load.h"

#include <stdlib.h>
#include <string.h>

/* The entries that describe the file, the task's state or the log, and not event time. */
static const char untimed_entries[] = {METADATA_DONE,
                                       METADATA_CHOSEN,
                                       METADATA_EXPORT,
                                       METADATA_SHAPE,
                                       METADATA_TASK,
                                       METADATA_STATE,
                                       METADATA_GROUPING,
                                       METADATA_REMOVED,
                                       METADATA_DELETIONS,
                                       METADATA_AWAITED,
                                       METADATA_CLAIMED,
                                       METADATA_UNUSED,
                                       METADATA_MEANINGS,
                                       METADATA_LOAD,
                                       METADATA_FEEDS,
                                       METADATA_OWES_ROW,
                                       0};

struct offset_list {
    struct broker_offset *items;
    size_t count;
};

static void offset_list_finish(struct offset_list *list)
{
    free(list->items);
}

static struct broker_offset *add_offset(struct offset_list *list, const char *topic,
                                        int32_t partition, int64_t offset)
{
    bool is_full = (list->count & (list->count - 1)) == 0;
    if (is_full) {
        list->items = memory_resize(list->items, (2 * list->count + 1) * sizeof *list->items);
    }
    list->items[list->count] = (struct broker_offset){topic, partition, offset, ""};
    return &list->items[list->count++];
}

static enum status commit(const struct import *import, const struct offset_list *list,
                          struct error *error)
{
    const struct admin *admin = &import->admin;
    if (list->count > 0) {
        TRY_PATIENTLY(admin, broker_set_offsets(admin->broker, admin->program->config->application,
                                                list->items, list->count, error));
    }
    return STATUS_OK;
}

static int64_t exported_version(const struct manifest *manifest)
{
    int64_t version = 0;
    for (size_t i = 0; i < manifest->input_count; i++) {
        struct offset_metadata metadata;
        metadata_read(&metadata, manifest->inputs[i].offsets[0].metadata, manifest->application);
        version = larger(version, metadata.shape.version);
    }
    return version;
}

/* The version is above all that a process can know from before the import, so that such a process
   notices the import (later_import.h). It has chosen at most one more than the group has. */
static struct job_shape next_shape(const struct import *import)
{
    int64_t version = larger(exported_version(&import->manifest), 1);
    for (size_t i = 0; i < import->present_count; i++) {
        struct offset_metadata metadata;
        metadata_read(&metadata, import->present[i].metadata,
                      import->admin.program->config->application);
        version = larger(version, metadata.shape.version + 1);
    }
    return (struct job_shape){shape_hash(import->admin.program->graph),
                              (version / IMPORT_VERSION_STEP + 1) * IMPORT_VERSION_STEP};
}

/* ---- Topics that the file does not read ---- */

bool offsets_is_former(const struct import *import, const struct broker_group_offset *present)
{
    const struct graph *graph = import->admin.program->graph;
    struct offset_metadata metadata;
    metadata_read(&metadata, present->metadata, graph->config->application);
    bool is_older = import->same_application && import->same_broker &&
                    metadata.shape.version < exported_version(&import->manifest);
    return graph_find_input(graph, present->topic) == GRAPH_NONE &&
           (metadata.importing || (metadata.known && !is_older));
}

int64_t offsets_of_former(const struct import *import, const struct broker_group_offset *present)
{
    const struct exported_input *exported =
        import->same_broker ? manifest_find_input(&import->manifest, present->topic) : NULL;
    return exported != NULL && present->partition < exported->partition_count
               ? larger(exported->offsets[present->partition].offset, 0)
               : 0;
}

/* ---- The marks ---- */

static bool is_present(const struct import *import, const char *topic, int32_t partition)
{
    for (size_t i = 0; i < import->present_count; i++) {
        if (import->present[i].partition == partition &&
            strcmp(import->present[i].topic, topic) == 0) {
            return true;
        }
    }
    return false;
}

static void write_mark(const struct import *import, const char *id, struct job_shape shape,
                       struct broker_offset *offset)
{
    metadata_write_import(offset->metadata, id, shape);
    (void)metadata_add(offset->metadata, METADATA_EXPORT, import->manifest.checksum, 1);
}

static void add_marks(const struct import *import, enum topic_role role, struct offset_list *list)
{
    const struct graph *graph = import->admin.program->graph;
    const struct job_shape shape = next_shape(import);
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        for (int32_t p = 0; topic->role == role && p < import_count(import, t); p++) {
            if (role == TOPIC_REPARTITION || !is_present(import, topic->name, p)) {
                write_mark(import, "", shape,
                           add_offset(list, topic->name, p, import_offset(import, t, p)));
            }
        }
    }
}

/* Returns the partition count of a present offset's topic. Kafka may still list the offsets of a
   topic that was deleted a moment ago. */
static enum status count_partitions(const struct import *import, size_t index, int32_t *count,
                                    struct error *error)
{
    const char *topic = import->present[index].topic;
    bool is_known = index > 0 && strcmp(import->present[index - 1].topic, topic) == 0;
    return is_known ? STATUS_OK : admin_count_partitions(&import->admin, topic, count, error);
}

/* A mark keeps the offset and the transactional id, which a second try needs as the first does. */
enum status offsets_mark(struct import *import, struct error *error)
{
    ensure(import->step == IMPORT_PLANNED);
    AUTO(offset_list_finish) struct offset_list list = {0};
    const struct job_shape shape = next_shape(import);
    int32_t count = 0;
    for (size_t i = 0; i < import->present_count; i++) {
        const struct broker_group_offset *present = &import->present[i];
        struct offset_metadata old;
        TRY(count_partitions(import, i, &count, error));
        bool is_input =
            graph_find_input(import->admin.program->graph, present->topic) != GRAPH_NONE;
        if (present->partition < count && (is_input || offsets_is_former(import, present))) {
            metadata_read(&old, present->metadata, import->admin.program->config->application);
            write_mark(import, old.id, shape,
                       add_offset(&list, present->topic, present->partition, present->offset));
        }
    }
    add_marks(import, TOPIC_SOURCE, &list);
    for (size_t i = 0; i < list.count; i++) {
        struct broker_offset *offset = &list.items[i];
        if (offset->partition == 0 &&
            graph_find_input(import->admin.program->graph, offset->topic) == 0) {
            topics_note_settings(import, offset->metadata);
        }
    }
    return commit(import, &list, error);
}

enum status offsets_mark_repartitions(struct import *import, struct error *error)
{
    ensure(import->step == IMPORT_FENCED);
    AUTO(offset_list_finish) struct offset_list list = {0};
    add_marks(import, TOPIC_REPARTITION, &list);
    return commit(import, &list, error);
}

/* ---- The imported offsets ---- */

/* Returns the exported offset whose times a partition goes on with, or NULL. */
static const struct exported_offset *find_predecessor(const struct import_input *input,
                                                      int32_t partition)
{
    const struct exported_input *exported = input->exported;
    ensure(exported == NULL || exported->offsets != NULL);
    bool continues = exported != NULL && (exported->is_internal || input->continues[partition]);
    return continues ? &exported->offsets[partition % exported->partition_count] : NULL;
}

/* A partition that does not continue an exported one gets the earliest time of those. Without a
   time, its task would take itself for new, and read its tables to their ends first. */
static int64_t least_record_time(const struct manifest *manifest,
                                 const struct exported_input *exported)
{
    int64_t least = INT64_MAX;
    for (int32_t p = 0; exported != NULL && p < exported->partition_count; p++) {
        struct offset_metadata metadata;
        metadata_read(&metadata, exported->offsets[p].metadata, manifest->application);
        least =
            metadata.record_time == METADATA_NO_TIME ? least : smaller(least, metadata.record_time);
    }
    return least == INT64_MAX ? METADATA_NO_TIME : least;
}

/* Returns whether the topic is a source that does not continue the export, or gets its records from
   one. A table there has rows that are older than those of the state. */
static bool gets_other_records(const struct import *import, uint32_t index)
{
    const struct graph *graph = import->admin.program->graph;
    for (uint32_t t = 0; t < graph->topic_count && graph->topics[t].role == TOPIC_SOURCE; t++) {
        bool feeds =
            graph_fills_first(&graph->topics[index]) &&
            graph_reaches(graph, graph->topics[t].node, graph->topics[index].node, GRAPH_ANYWHERE);
        if ((t == index || feeds) &&
            (import->inputs[t].exported == NULL || import->inputs[t].is_moved)) {
            return true;
        }
    }
    return false;
}

/* Returns the exported metadata that describe the state of a task, or NULL. Releases before 0.3.0
   wrote none. */
static const char *find_node_entries(const struct manifest *manifest,
                                     const struct exported_state *state, int32_t partition,
                                     bool *has_all_nodes)
{
    int32_t parent = partition % state->task_count;
    for (size_t i = 0; i < manifest->input_count; i++) {
        const struct exported_input *input = &manifest->inputs[i];
        const char *text = parent < input->partition_count ? input->offsets[parent].metadata : "";
        struct offset_metadata metadata;
        metadata_read(&metadata, text, manifest->application);
        if (metadata.has_task && metadata.task_hash == shape_name_hash(state->name)) {
            *has_all_nodes = metadata.has_all_nodes;
            return text;
        }
    }
    return NULL;
}

/* Appends as many of the exported node entries as fit, as task_shape_write does. */
static void add_node_entries(const struct import *import, const struct exported_state *state,
                             int32_t partition, char metadata[BROKER_METADATA_SIZE])
{
    bool whole = false;
    const char *text = find_node_entries(&import->manifest, state, partition, &whole);
    if (text == NULL || !metadata_add(metadata, METADATA_TASK, shape_name_hash(state->name), 1)) {
        return;
    }
    char *digit = metadata + strlen(metadata) - 1;
    for (struct node_entry entry; shape_next_entry(&text, &entry);) {
        whole = shape_add_entry(metadata, entry) && whole;
    }
    *digit = whole ? '1' : '0';
}

/* An import loads nothing again, but an initial topic that the export lacks is a new one (N7). */
static void write_load(const struct import *import, uint32_t index,
                       char metadata[BROKER_METADATA_SIZE])
{
    const struct graph *graph = import->admin.program->graph;
    bool has_new = false;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        has_new |= graph->topics[t].initial && import->inputs[t].exported == NULL;
    }
    if (graph->topics[index].loaded) {
        bool is_new = has_new && import->inputs[index].exported == NULL;
        initial_load_add_end(metadata, is_new ? LOAD_END_UNKNOWN : 0);
    }
    if (!has_new) {
        initial_load_add_marks(graph, metadata);
    }
}

/* Writes the fields and the entries on event time and groupings. False: they do not fit. */
static bool write_times(const struct import *import, uint32_t index, int64_t sequence,
                        struct broker_offset *offset)
{
    const struct graph *graph = import->admin.program->graph;
    const struct import_input *input = &import->inputs[index];
    const struct exported_offset *predecessor = find_predecessor(input, offset->partition);
    const char *text = predecessor == NULL ? "" : predecessor->metadata;
    AUTO_FREE char *id = memory_format("%s" IMPORT_ID_SUFFIX, graph->config->application);
    struct offset_metadata old;
    struct removed_groupings removed;
    metadata_read(&old, text, import->manifest.application);
    if (predecessor == NULL && input->is_moved) {
        old.record_time = least_record_time(&import->manifest, input->exported);
    }
    metadata_write(offset->metadata, id, sequence, old.published, old.record_time);
    write_load(import, index, offset->metadata);
    bool fits = metadata_copy_entries(offset->metadata, text, untimed_entries) &&
                groupings_write(graph, &graph->topics[index], offset->metadata);
    /* A task that was killed before its first claim has yet to read its tables first. */
    bool is_unclaimed =
        input->exported != NULL &&
        *input->exported->offsets[offset->partition % input->exported->partition_count].metadata ==
            0;
    if (old.chosen || is_unclaimed || gets_other_records(import, index)) {
        fits = fits && metadata_add(offset->metadata, METADATA_CHOSEN, 0, 1);
    }
    groupings_read_removed(&removed, graph,
                           input->exported == NULL ? "" : input->exported->offsets[0].metadata);
    groupings_write_removed(&removed, offset->metadata);
    return fits;
}

/* A task whose changelog is empty gets no sequence. It begins empty at these offsets, as one
 * does that a changed file has given its first stateful node. */
static enum status add_input(const struct import *import, uint32_t index, struct job_shape shape,
                             struct offset_list *list, struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    const struct graph_topic *topic = &graph->topics[index];
    const struct exported_state *state =
        import_state_of(import, &graph->sub_topologies[topic->sub_topology]);
    const int64_t *sequences =
        import->sequences == NULL ? NULL : import->sequences[topic->sub_topology];
    ensure(state == NULL || sequences != NULL || import->step == IMPORT_PLANNING);
    for (int32_t p = 0; p < import_count(import, index); p++) {
        struct broker_offset *offset =
            add_offset(list, topic->name, p, import_offset(import, index, p));
        int64_t sequence = sequences != NULL ? sequences[p]
                           : state == NULL   ? METADATA_NO_SEQUENCE
                                             : INT64_MAX;
        if (!write_times(import, index, sequence, offset) ||
            !metadata_add(offset->metadata, METADATA_EXPORT, import->manifest.checksum, 1) ||
            !metadata_add(offset->metadata, METADATA_SHAPE, shape.hash, shape.version)) {
            return error_set(
                error, STATUS_BAD_CONFIG, ERROR_LIMIT,
                "the metadata of an offset of topic %s would exceed %d bytes; give the "
                "application a shorter name",
                topic->name, BROKER_METADATA_SIZE - 1);
        }
        if (!import->has_old_meanings) {
            meanings_mark(offset->metadata);
        }
        if (state != NULL && import->goes_back) {
            (void)metadata_add(offset->metadata, METADATA_REWRITE, 0, 1);
        }
        if (state != NULL) {
            add_node_entries(import, state, p, offset->metadata);
        }
        if (topic->role == TOPIC_SOURCE && graph_feeds_state(graph, topic->sub_topology)) {
            (void)metadata_add(offset->metadata, METADATA_CLAIMED, 0, 1);
        }
        partitioners_note(topic, offset->metadata);
        if (topic->role == TOPIC_SOURCE &&
            broker_log_may_change(import->admin.broker, topic->name)) {
            log_note_write(&import->inputs[index].notes[p], offset);
        }
    }
    return STATUS_OK;
}

static enum status add_inputs(const struct import *import, struct offset_list *list,
                              struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    const struct job_shape shape = next_shape(import);
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        TRY(graph_is_input(&graph->topics[t]) ? add_input(import, t, shape, list, error)
                                              : STATUS_OK);
    }
    return STATUS_OK;
}

/* A later version of the job may have had inputs that the file lacks. They get the mark of a reset,
   so that their state is emptied if they return. It would else count records twice. */
static enum status add_former_inputs(const struct import *import, struct offset_list *list,
                                     struct error *error)
{
    const struct admin *admin = &import->admin;
    const struct job_shape shape = next_shape(import);
    int32_t count = 0;
    for (size_t i = 0; i < import->present_count; i++) {
        const struct broker_group_offset *present = &import->present[i];
        int64_t start = 0;
        int64_t end = 0;
        TRY(count_partitions(import, i, &count, error));
        if (present->partition >= count || !offsets_is_former(import, present)) {
            continue;
        }
        TRY_PATIENTLY(admin, broker_log_range(admin->broker, present->topic, present->partition,
                                              &start, &end, error));
        int64_t offset = import_is_repartition(import, present->topic)
                             ? end
                             : larger(start, offsets_of_former(import, present));
        metadata_write_reset(add_offset(list, present->topic, present->partition, offset)->metadata,
                             shape);
    }
    return STATUS_OK;
}

/* An import loads nothing again (N7), so the rest of a load would come after the other sources. */
static enum status refuse_partial_load(const struct manifest *manifest, struct error *error)
{
    const char *loading = NULL;
    bool is_complete = false;
    for (size_t i = 0; i < manifest->input_count; i++) {
        const struct exported_input *input = &manifest->inputs[i];
        for (int32_t p = 0; input->sink == NULL && p < input->partition_count; p++) {
            const char *text = input->offsets[p].metadata;
            loading = initial_load_end(text) > 0 ? input->topic : loading;
            is_complete |= initial_load_has_any_mark(text);
        }
    }
    return loading == NULL || is_complete
               ? STATUS_OK
               : error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                           "the export was made during the initial load of topic %s, and an import "
                           "loads nothing; let the job finish its load, and export it again",
                           loading);
}

enum status offsets_check(struct import *import, struct error *error)
{
    AUTO(offset_list_finish) struct offset_list list = {0};
    TRY(refuse_partial_load(&import->manifest, error));
    return add_inputs(import, &list, error);
}

enum status offsets_commit(struct import *import, struct error *error)
{
    ensure(import->step == IMPORT_WRITTEN);
    AUTO(offset_list_finish) struct offset_list list = {0};
    TRY(add_inputs(import, &list, error));
    TRY(add_former_inputs(import, &list, error));
    return commit(import, &list, error);
}
