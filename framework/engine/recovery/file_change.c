/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/file_change.h"

#include "base/log.h"
#include "engine/change/growth.h"

#include <inttypes.h>
#include <string.h>

enum { ANSWER_MS = 1000 };

/* What has become of a topic that the marker names. */
enum fate { FATE_AGREES, FATE_REMOVED, FATE_REGROUPED, FATE_READ_ON, FATE_UNEXPLAINED, FATES };

/* The compatibility check needs all of its entries to see that no state is left behind. */
static bool names_other_task(const struct input *input)
{
    return input->metadata.has_all_nodes && !input_names_task(input);
}

static bool is_first_state(const struct assigned_task *assigned)
{
    FOR_EACH_INPUT (input, assigned) {
        if (input->committed != BROKER_NO_OFFSET && !input->metadata.stateless &&
            !names_other_task(input)) {
            return false;
        }
    }
    return true;
}

/* A stateless task of another name may have put the records into a repartition that nobody reads
   any more. Only --accept-loss skips those, so without it its offsets explain nothing. */
static enum fate fate_of_input(const struct input *input, const struct commit_marker *marker,
                               const struct marker_offset *at, bool accepts_loss)
{
    const struct offset_metadata *metadata = &input->metadata;
    int order = marker_offset_compare(at, input->committed, metadata->done);
    if (metadata->known && order == 0 &&
        (metadata->sequence == METADATA_NO_SEQUENCE ||
         (uint64_t)metadata->sequence == marker->sequence)) {
        return FATE_AGREES;
    }
    bool elsewhere = names_other_task(input) ||
                     (metadata->stateless && (accepts_loss || input_names_task(input)));
    return elsewhere && order <= 0 ? FATE_READ_ON : FATE_UNEXPLAINED;
}

/* The stateless task that reads the topic now may have begun first. It began at the marker's
   offset, so the repartition has all later records. */
static enum status fate_of_regrouped(const struct assigned_task *assigned,
                                     const struct marker_offset *at, struct consumer *consumer,
                                     enum fate *fate, struct error *error)
{
    struct broker_offset group = {at->topic, at->partition, BROKER_NO_OFFSET, ""};
    struct offset_metadata metadata;
    TRY(consumer_committed(consumer, &group, 1, ANSWER_MS, error));
    metadata_read(&metadata, group.metadata, assigned->task->program->config->application);
    int order = marker_offset_compare(at, group.offset, metadata.done);
    bool follows = order == 0 || (order < 0 && metadata.stateless);
    *fate = metadata.known && follows ? FATE_REGROUPED : FATE_UNEXPLAINED;
    return STATUS_OK;
}

static enum status find_fate(const struct assigned_task *assigned,
                             const struct commit_marker *marker, const struct marker_offset *at,
                             struct consumer *consumer, bool accepts_loss, enum fate *fate,
                             struct error *error)
{
    const struct graph *graph = assigned->task->program->graph;
    uint32_t topic = graph_find_input(graph, at->topic);
    bool regrouped = false;
    FOR_EACH_INPUT (input, assigned) {
        if (input->index == topic && input->partition == at->partition) {
            *fate = fate_of_input(input, marker, at, accepts_loss);
            return STATUS_OK;
        }
        regrouped = regrouped || (input->committed == BROKER_NO_OFFSET &&
                                  growth_feeds_repartition(graph, topic, input->index));
    }
    *fate = FATE_REMOVED;
    return regrouped ? fate_of_regrouped(assigned, at, consumer, fate, error) : STATUS_OK;
}

/* An input that comes back may have the mark of a reset that the task has carried out since. If an
   older release wrote the mark, only the commit marker tells that. */
static bool has_foreign_offset(const struct assigned_task *assigned)
{
    FOR_EACH_INPUT (input, assigned) {
        const struct offset_metadata *metadata = &input->metadata;
        bool may_be_old =
            metadata->reset && (metadata->shape.version == 0 || !inputs_were_reset(assigned));
        if (input->committed != BROKER_NO_OFFSET && !metadata->known && !may_be_old) {
            return true;
        }
    }
    return false;
}

enum status file_change_explains(const struct assigned_task *assigned,
                                 const struct commit_marker *marker, struct consumer *consumer,
                                 bool accepts_loss, bool *explained, struct error *error)
{
    const struct task *task = assigned->task;
    *explained = marker == NULL && is_first_state(assigned);
    if (*explained) {
        log_info("recovery", "the state is new, and begins at the committed offsets task=%s",
                 task->name);
    }
    if (marker == NULL || strcmp(marker->application, task->program->config->application) != 0 ||
        has_foreign_offset(assigned)) {
        return STATUS_OK;
    }
    uint32_t counts[FATES] = {0};
    for (uint32_t i = 0; i < marker->offset_count; i++) {
        enum fate fate = FATE_UNEXPLAINED;
        TRY(find_fate(assigned, marker, &marker->offsets[i], consumer, accepts_loss, &fate, error));
        counts[fate] += 1;
    }
    *explained = counts[FATE_UNEXPLAINED] == 0 && counts[FATE_REMOVED] < marker->offset_count;
    if (*explained && counts[FATE_READ_ON] > 0) {
        log_warn("recovery",
                 "the state in %s is used again; it lacks the records that another version of the "
                 "file has read meanwhile task=%s",
                 task->sub->changelog, task->name);
    } else if (*explained) {
        log_info("recovery",
                 "the state goes on with other inputs removed=%" PRIu32 " regrouped=%" PRIu32
                 " task=%s",
                 counts[FATE_REMOVED], counts[FATE_REGROUPED], task->name);
    }
    return STATUS_OK;
}
