/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/lost_state.h"

#include "base/wording.h"
#include "engine/change/shape.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/* What the offsets say about one sub-topology. */
struct evidence {
    bool has_offsets; /* Then R8 or the compatibility check decides. */
    bool was_created, was_claimed;
};

static bool names_state(const struct graph *graph, const struct graph_sub_topology *sub,
                        const char *text)
{
    for (struct node_entry entry; shape_next_entry(&text, &entry);) {
        if (shape_find_entry(graph, sub, entry) != NULL) {
            return true;
        }
    }
    return false;
}

/* The offsets of a source name each stateful node with `by`, which outlasts an edit of the file. */
static bool names_grouping(const struct graph *graph, const struct graph_sub_topology *sub,
                           const char *text)
{
    for (uint32_t n = 0; n < graph->node_count; n++) {
        const struct graph_node *node = &graph->nodes[n];
        if (shape_is_stateful(node) && &graph->sub_topologies[node->sub_topology] == sub &&
            node->grouping != 0 &&
            metadata_find(text, METADATA_GROUPING, node->name_hash, 0) == node->grouping) {
            return true;
        }
    }
    return false;
}

/* Only the offsets with the latest shape count. */
static struct evidence find_evidence(const struct lost_state_search *search,
                                     const struct graph_sub_topology *sub)
{
    const struct graph *graph = search->graph;
    const uint32_t own_hash = shape_hash(graph);
    struct evidence evidence = {0};
    struct job_shape latest = {0};
    for (size_t i = 0; i < search->offset_count && !evidence.has_offsets; i++) {
        const char *text = search->offsets[i].metadata;
        uint32_t topic = graph_find_input(graph, search->offsets[i].topic);
        struct offset_metadata metadata;
        metadata_read(&metadata, text, graph->config->application);
        if (shape_is_later(metadata.shape, latest)) {
            latest = metadata.shape;
            evidence = (struct evidence){0};
        }
        evidence.has_offsets = names_state(graph, sub, text) ||
                               (topic != GRAPH_NONE &&
                                &graph->sub_topologies[graph->topics[topic].sub_topology] == sub);
        if (metadata.known && latest.version > 0 && !shape_is_later(latest, metadata.shape) &&
            (latest.hash == own_hash || names_grouping(graph, sub, text))) {
            evidence.was_created = true;
            evidence.was_claimed |= metadata_find(text, METADATA_CLAIMED, 0, 0) == 1;
        }
    }
    return evidence;
}

/* Another instance may have created the changelog since `topics` was filled, so the broker is asked
   again, after the offsets. */
enum status lost_state_check(const struct lost_state_search *search,
                             const struct graph_sub_topology *sub, struct error *error)
{
    const struct evidence evidence =
        sub->stateful ? find_evidence(search, sub) : (struct evidence){0};
    if (evidence.has_offsets || !evidence.was_created ||
        !(evidence.was_claimed || search->topics[sub->changelog_topic].missing)) {
        return STATUS_OK;
    }
    struct broker_topic found = {0};
    enum status status = broker_topic_get(search->broker, sub->changelog, &found, error);
    bool is_missing = status == STATUS_NOT_FOUND;
    if (!is_missing && (status != STATUS_OK || !evidence.was_claimed)) {
        return status;
    }
    for (int32_t p = 0; p < found.partition_count; p++) {
        int64_t start = 0;
        int64_t end = 0;
        TRY(broker_log_range(search->broker, sub->changelog, p, &start, &end, error));
        if (end > start) {
            return STATUS_OK;
        }
    }
    return error_set(
        error, STATUS_FATAL, ERROR_MISMATCH,
        "the state of %s is lost: the job has run with it, but changelog %s is %s. Nothing was "
        "processed. To go on: bring back a backup with topology import, compute the state again "
        "with topology reset, or run --continue-from empty (the committed offsets, no state)",
        wording_name(sub->name).text, sub->changelog, is_missing ? "missing" : "empty");
}

bool lost_state_has_store(const struct config *config, const struct graph_sub_topology *sub,
                          int32_t task_count)
{
    for (int32_t p = 0; p < task_count; p++) {
        AUTO_FREE char *store =
            memory_format("%s/%s/%s/%s-%" PRId32 "/data.mdb", config->state.directory,
                          config->application, config->instance, sub->name, p);
        if (access(store, F_OK) == 0) {
            return true;
        }
    }
    return false;
}

/* A job whose states all read a source needs no entry, since R8 finds their loss. */
bool lost_state_all_claimed(const struct environment *env, const struct assignment *assignment)
{
    bool is_needed = false;
    for (uint32_t s = 0; s < env->graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &env->graph->sub_topologies[s];
        bool is_claimed = !sub->stateful || env->options.topics[sub->inputs[0]].committed;
        FOR_EACH_TASK (assigned, assignment) {
            is_claimed |= assigned->task->sub == sub && assigned->state == TASK_RUNNING;
        }
        if (!is_claimed) {
            return false;
        }
        is_needed |= sub->stateful && env->graph->topics[sub->inputs[0]].role != TOPIC_SOURCE;
    }
    return is_needed;
}
