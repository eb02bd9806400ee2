/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds where each source goes on after an import. That is at its exported offsets, if the topic
 * still has them, and the same records before them. The topic may be a copy on another broker.
 */
#include "admin/import/parts.h"

#include "admin/source_use.h"
#include "broker/log_check.h"
#include "policy/start.h"
#include "topology/patterns.h"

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

void comparison_finish(struct comparison *comparison)
{
    free(comparison->matches);
    free(comparison->notes);
    buffer_finish(&comparison->why);
}

/* Returns whether the partition has its exported offset. `why` gets the first reason. */
static bool compare_range(const struct ranges *ranges, int32_t partition, int64_t offset,
                          struct buffer *why)
{
    bool exists = partition < ranges->count;
    if (exists ? offset < 0 ||
                     (offset >= ranges->starts[partition] && offset <= ranges->ends[partition])
               : offset <= 0) {
        return true;
    }
    if (why->size == 0 && !exists) {
        buffer_format(why, "has no partition %" PRId32, partition);
    } else if (why->size == 0) {
        buffer_format(why,
                      "lacks the exported offset %" PRId64 " of partition %" PRId32
                      ", which reaches from %" PRId64 " to %" PRId64,
                      offset, partition, ranges->starts[partition], ranges->ends[partition]);
    }
    return false;
}

/* A note of another cluster would be ignored, so it loses the cluster's id. It keeps that of the
   topic, by which a copy is refused unless it has the record of the fingerprint. */
enum status sources_compare(const struct import *import, const char *topic,
                            const struct exported_input *exported, struct comparison *comparison,
                            struct error *error)
{
    const struct admin *admin = &import->admin;
    size_t all = (size_t)exported->partition_count;
    AUTO(ranges_finish) struct ranges ranges = {0};
    AUTO_FREE struct log_probe *probes = memory_allocate(all * sizeof *probes);
    size_t count = 0;
    comparison->matches = memory_allocate(all * sizeof *comparison->matches);
    comparison->notes = memory_allocate(all * sizeof *comparison->notes);
    TRY(ask_ranges(admin, topic, &ranges, error));
    for (int32_t p = 0; p < exported->partition_count; p++) {
        int64_t offset = exported->offsets[p].offset;
        comparison->matches[p] = compare_range(&ranges, p, offset, &comparison->why);
        if (comparison->matches[p] && offset > 0) {
            comparison->notes[p] = exported->offsets[p].note;
            comparison->notes[p].identity.cluster = 0;
            probes[count++] =
                (struct log_probe){topic, p, offset, &comparison->notes[p], .awaited = true};
        }
    }
    struct log_check *check = log_check_create(admin->broker, admin->clock, ADMIN_PATIENCE_MS);
    log_check_compare(check, probes, count);
    log_check_destroy(check);
    for (const struct log_probe *probe = probes; probe < probes + count; probe++) {
        if (probe->verdict != LOG_CHANGED && probe->note->overdue) {
            return error_set(error, STATUS_FATAL, ERROR_TIMED_OUT,
                             "topic %s partition %" PRId32
                             " cannot be compared with the export now; try again",
                             topic, probe->partition);
        }
        comparison->matches[probe->partition] = probe->verdict != LOG_CHANGED;
        if (probe->verdict == LOG_CHANGED && comparison->why.size == 0) {
            buffer_format(&comparison->why,
                          "has other records than the exported job has read: partition %" PRId32
                          " %s",
                          probe->partition, probe->proof);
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

/* A partition that the export does not know has only records that came after it. One that matches
   never goes back before its exported offset, since the state has those records. */
static enum status plan_partition(struct import *import, uint32_t index,
                                  const struct ranges *ranges, const struct comparison *comparison,
                                  int32_t partition, struct error *error)
{
    const struct graph_topic *topic = &import->admin.program->graph->topics[index];
    struct import_input *input = &import->inputs[index];
    const struct exported_input *exported = input->exported;
    ensure(exported == NULL || comparison->matches != NULL);
    bool matches =
        exported != NULL && partition < exported->partition_count && comparison->matches[partition];
    int64_t old = matches ? exported->offsets[partition].offset : BROKER_NO_OFFSET;
    int64_t offset = ranges->starts[partition];
    if (exported == NULL || input->is_moved) {
        TRY(choose_offset(import, topic, ranges, partition, &offset, error));
    }
    input->offsets[partition] = larger(offset, old);
    input->continues[partition] = input->offsets[partition] == old && (old > 0 || !input->is_moved);
    if (matches && input->continues[partition]) {
        input->notes[partition] = comparison->notes[partition];
    }
    return STATUS_OK;
}

static enum status plan_source(struct import *import, uint32_t index, struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    const struct graph_topic *topic = &graph->topics[index];
    struct import_input *input = &import->inputs[index];
    AUTO(ranges_finish) struct ranges ranges = {0};
    AUTO(comparison_finish) struct comparison comparison = {0};
    TRY(ask_ranges(&import->admin, topic->name, &ranges, error));
    if (ranges.count != import_count(import, index)) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "topic %s has just changed; try again", topic->name);
    }
    size_t count = (size_t)ranges.count;
    input->offsets = manifest_allocate(&import->manifest, count, sizeof *input->offsets);
    input->continues = manifest_allocate(&import->manifest, count, sizeof *input->continues);
    input->notes = manifest_allocate(&import->manifest, count, sizeof *input->notes);
    TRY(input->exported == NULL
            ? STATUS_OK
            : sources_compare(import, topic->name, input->exported, &comparison, error));
    input->is_moved = comparison.why.size > 0;
    if (input->is_moved && import->options.sources == NULL) {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "source \"%s\": topic %s %s; say with --sources where it begins: "
                         "beginning, end, or a time",
                         graph->nodes[topic->node].name, topic->name, buffer_text(&comparison.why));
    }
    for (int32_t p = 0; p < ranges.count; p++) {
        TRY(plan_partition(import, index, &ranges, &comparison, p, error));
    }
    take_fingerprints(&import->admin, topic->name, input, ranges.count);
    return STATUS_OK;
}

/* A topic that the export does not know may be the copy of one that the file no longer reads. A
   pattern may also find that one later. Either would count its records twice. */
static enum status check_lost_topics(const struct import *import, struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    if (import->lost_count == 0 || import->options.sources != NULL) {
        return STATUS_OK;
    }
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        const struct config_source *source =
            topic->role == TOPIC_SOURCE
                ? &graph->config->sources[graph->nodes[topic->node].config_index]
                : NULL;
        for (size_t i = 0; source != NULL && i < import->lost_count; i++) {
            if (import->inputs[t].exported != NULL &&
                !patterns_source_reads(graph->config, source, import->lost_topics[i])) {
                continue;
            }
            return error_set(
                error, STATUS_FATAL, ERROR_OFFSET_LOST,
                "source \"%s\": the exported job has read topic %s, which no topic here "
                "continues, so a copy of it would be counted twice; create it with its "
                "records first, or say with --sources where new topics begin",
                source->name, import->lost_topics[i]);
        }
    }
    return STATUS_OK;
}

enum status sources_plan(struct import *import, struct error *error)
{
    const struct graph *graph = import->admin.program->graph;
    TRY(check_lost_topics(import, error));
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        TRY(graph->topics[t].role == TOPIC_SOURCE ? plan_source(import, t, error) : STATUS_OK);
    }
    return STATUS_OK;
}
