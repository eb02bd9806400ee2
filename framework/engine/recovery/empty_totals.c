/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/recovery/empty_totals.h"

#include "record/partitioner.h"
#include "task/continuation.h"

static bool has_key(const struct environment *env, const struct task *task,
                    const struct graph_lasting *lasting)
{
    const leat_bytes key = {lasting->key, strlen(lasting->key)};
    return leat_key_partition(env->graph->topics[lasting->topic].partitioner, key,
                              env->options.topics[lasting->topic].partition_count) ==
           task->partition;
}

/* Sets `*found` if a source upstream of the node has a record. */
static enum status find_record(const struct environment *env, uint32_t node, bool *found,
                               struct error *error)
{
    const struct graph *graph = env->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        if (topic->role != TOPIC_SOURCE ||
            !graph_reaches(graph, topic->node, node, GRAPH_ANYWHERE)) {
            continue;
        }
        for (int32_t p = 0; !*found && p < env->options.topics[t].partition_count; p++) {
            int64_t start = 0, end = 0;
            TRY(broker_log_range(env->broker, topic->name, p, &start, &end, error));
            *found = end > start;
        }
    }
    return STATUS_OK;
}

enum status empty_totals_store(const struct environment *env, struct task *task,
                               struct error *error)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        const struct graph_lasting *lasting = &instance->graph_node->lasting;
        if (lasting->key == NULL || !has_key(env, task, lasting)) {
            continue;
        }
        bool has_row = false;
        TRY(task_has_state(instance, &has_row, error));
        if (!has_row && lasting->gets_each_record) {
            TRY(find_record(env, instance->node, &has_row, error));
        }
        TRY(has_row ? STATUS_OK : continuations_begin_empty_total(instance, error));
    }
    return STATUS_OK;
}
