/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds where each source goes on after an import. That is at its exported offsets, if the topic
 * still has them, and the same records before them. The topic may be a copy on another broker.
 */
#include "admin/import/parts.h"

#include "admin/source_use.h"
#include "broker/log_check.h"
#include "policy/start.h"

#include <inttypes.h>
#include <stdlib.h>

/* The start and the end of each partition of a topic. */
struct ranges {
    int32_t count;
    int64_t *starts, *ends;
};

static void ranges_finish(struct ranges *ranges)
{
    free(ranges->starts);
    free(ranges->ends);
}

static enum status ask_ranges(const struct admin *admin, const char *topic, struct ranges *ranges,
                              struct error *error)
{
    TRY(admin_count_partitions(admin, topic, &ranges->count, error));
    size_t count = (size_t)ranges->count;
    AUTO_FREE struct broker_partition *partitions =
        memory_allocate((count + 1) * sizeof *partitions);
    ranges->starts = memory_allocate((count + 1) * sizeof *ranges->starts);
    ranges->ends = memory_allocate((count + 1) * sizeof *ranges->ends);
    for (int32_t p = 0; p < ranges->count; p++) {
        partitions[p] = (struct broker_partition){topic, p};
    }
    TRY_PATIENTLY(admin, broker_log_ranges(admin->broker, partitions, count, ranges->starts,
                                           ranges->ends, error));
    return STATUS_OK;
}

/* ---- Comparing ---- */

static void compare_ranges(const struct ranges *ranges, const struct exported_input *exported,
                           struct buffer *why)
{
    for (int32_t p = 0; p < exported->partition_count && why->size == 0; p++) {
        int64_t offset = exported->offsets[p].offset;
        if (offset > 0 && p >= ranges->count) {
            buffer_format(why, "has no partition %" PRId32, p);
        } else if (offset >= 0 && p < ranges->count &&
                   (offset < ranges->starts[p] || offset > ranges->ends[p])) {
            buffer_format(why,
                          "lacks the exported offset %" PRId64 " of partition %" PRId32
                          ", which reaches from %" PRId64 " to %" PRId64,
                          offset, p, ranges->starts[p], ranges->ends[p]);
        }
    }
}

/* A note of another cluster would be ignored, so it loses the cluster's id. It keeps that of the
   topic, by which a copy is refused unless it has the record of the fingerprint. */
enum status sources_compare(const struct import *import, const char *topic,
                            const struct exported_input *exported, struct log_note *notes,
                            struct buffer *why, struct error *error)
{
    const struct admin *admin = &import->admin;
    AUTO(ranges_finish) struct ranges ranges = {0};
    TRY(ask_ranges(admin, topic, &ranges, error));
    compare_ranges(&ranges, exported, why);
    if (why->size > 0) {
        return STATUS_OK;
    }
    size_t count = (size_t)smaller(ranges.count, exported->partition_count);
    AUTO_FREE struct log_probe *probes = memory_allocate((count + 1) * sizeof *probes);
    for (size_t p = 0; p < count; p++) {
        notes[p] = exported->offsets[p].note;
        notes[p].identity.cluster = 0;
        probes[p] = (struct log_probe){topic, (int32_t)p, larger(exported->offsets[p].offset, 0),
                                       &notes[p], .awaited = true};
    }
    struct log_check *check = log_check_create(admin->broker, admin->clock, ADMIN_PATIENCE_MS);
    log_check_compare(check, probes, count);
    log_check_destroy(check);
    for (size_t p = 0; p < count && why->size == 0; p++) {
        if (probes[p].verdict == LOG_CHANGED) {
            buffer_format(why, "has other records than the exported job has read: partition %zu %s",
                          p, probes[p].proof);
        } else if (notes[p].overdue) {
            return error_set(
                error, STATUS_FATAL, ERROR_TIMED_OUT,
                "topic %s partition %zu cannot be compared with the export now; try again", topic,
                p);
        }
    }
    return STATUS_OK;
}

/* ---- Choosing ---- */

/* Applies --sources as `topology reset` applies --to, or without that option `start`. */
static enum status choose_offset(const struct import *import, const struct graph_topic *topic,
                                 const struct ranges *ranges, int32_t partition, int64_t *offset,
                                 struct error *error)
{
    const struct admin *admin = &import->admin;
    const struct program *program = admin->program;
    const struct reset_target *to = import->options.sources;
    if (to == NULL) {
        const struct partition_reader reader = {
            topic->name, partition,
            &program->config->sources[program->graph->nodes[topic->node].config_index]};
        return start_in_range(&reader, ranges->starts[partition], ranges->ends[partition], offset,
                              error);
    }
    if (to->beginning || source_use_find(program, topic->node).only_tables) {
        *offset = ranges->starts[partition];
    } else if (to->end) {
        const struct broker_partition asked = {topic->name, partition};
        TRY_PATIENTLY(admin, broker_stable_ends(admin->broker, &asked, 1, offset, error));
    } else {
        TRY_PATIENTLY(admin, broker_offset_at(admin->broker, topic->name, partition, to->time_ms,
                                              offset, error));
    }
    return STATUS_OK;
}

static void take_fingerprints(const struct admin *admin, const char *topic,
                              struct import_input *input, int32_t count)
{
    AUTO_FREE struct log_probe *probes = memory_allocate((size_t)count * sizeof *probes);
    for (int32_t p = 0; p < count; p++) {
        probes[p] = (struct log_probe){topic, p, input->offsets[p], &input->notes[p]};
    }
    struct log_check *check = log_check_create(admin->broker, admin->clock, ADMIN_PATIENCE_MS);
    log_check_take(check, probes, (size_t)count);
    log_check_destroy(check);
}

/* A partition that the export does not know has only records that came after it. */
static enum status plan_source(struct import *import, uint32_t index, struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    const struct graph_topic *topic = &graph->topics[index];
    struct import_input *input = &import->inputs[index];
    const struct exported_input *exported = input->exported;
    AUTO(ranges_finish) struct ranges ranges = {0};
    AUTO(buffer_finish) struct buffer why = {0};
    TRY(ask_ranges(&import->admin, topic->name, &ranges, error));
    if (ranges.count != import_count(import, index)) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "topic %s has just changed; try again", topic->name);
    }
    size_t most = (size_t)larger(ranges.count, exported == NULL ? 0 : exported->partition_count);
    input->offsets = manifest_allocate(&import->manifest, most, sizeof *input->offsets);
    input->notes = manifest_allocate(&import->manifest, most, sizeof *input->notes);
    TRY(exported == NULL
            ? STATUS_OK
            : sources_compare(import, topic->name, exported, input->notes, &why, error));
    input->is_moved = why.size > 0;
    if (input->is_moved && import->options.sources == NULL) {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "source \"%s\": topic %s %s; say with --sources where it begins: "
                         "beginning, end, or a time",
                         graph->nodes[topic->node].name, topic->name, buffer_text(&why));
    }
    for (int32_t p = 0; p < ranges.count; p++) {
        if (exported == NULL || input->is_moved) {
            input->notes[p] = (struct log_note){0};
            TRY(choose_offset(import, topic, &ranges, p, &input->offsets[p], error));
        } else {
            bool is_known = p < exported->partition_count && exported->offsets[p].offset >= 0;
            input->offsets[p] = is_known ? exported->offsets[p].offset : ranges.starts[p];
        }
    }
    take_fingerprints(&import->admin, topic->name, input, ranges.count);
    return STATUS_OK;
}

enum status sources_plan(struct import *import, struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        TRY(graph->topics[t].role == TOPIC_SOURCE ? plan_source(import, t, error) : STATUS_OK);
    }
    return STATUS_OK;
}
