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

static bool has_timed_reader(const struct graph *graph, uint32_t node)
{
    for (uint32_t n = 0; n < graph->node_count; n++) {
        if (n != node && graph->nodes[n].timed && graph_reaches(graph, node, n, GRAPH_ANYWHERE)) {
            return true;
        }
    }
    return false;
}

static enum status lacks_row(const struct environment *env, struct instance *instance, bool *lacks,
                             struct error *error)
{
    const struct graph_lasting *lasting = &instance->graph_node->lasting;
    bool has_state = lasting->key == NULL || !has_key(env, instance->task, lasting);
    TRY(has_state ? STATUS_OK : task_has_state(instance, &has_state, error));
    *lacks = !has_state;
    return STATUS_OK;
}

enum status empty_totals_claim(const struct environment *env, struct assigned_task *assigned,
                               struct error *error)
{
    assigned->owes_row = false;
    for (size_t i = 0; i < assigned->task->instance_count; i++) {
        struct instance *instance = &assigned->task->instances[i];
        bool lacks = false, has_record = false;
        TRY(lacks_row(env, instance, &lacks, error));
        if (lacks && env->options.until_end && !has_timed_reader(env->graph, instance->node)) {
            assigned->owes_row = true;
        } else if (lacks) {
            TRY(instance->graph_node->lasting.gets_each_record
                    ? find_record(env, instance->node, &has_record, error)
                    : STATUS_OK);
            TRY(has_record ? STATUS_OK : continuations_begin_empty_total(instance, error));
        }
    }
    return STATUS_OK;
}

enum status empty_totals_write(const struct environment *env, struct assigned_task *assigned,
                               char metadata[BROKER_METADATA_SIZE], struct error *error)
{
    bool lacks = false;
    for (size_t i = 0; assigned->owes_row && !lacks && i < assigned->task->instance_count; i++) {
        TRY(lacks_row(env, &assigned->task->instances[i], &lacks, error));
    }
    assigned->owes_row = lacks;
    if (lacks) {
        (void)metadata_add(metadata, METADATA_OWES_ROW, 0, 1);
    }
    return STATUS_OK;
}

/* A row that fails and is skipped leaves no state, so each claim asks for it only once. */
enum status empty_totals_settle(const struct environment *env, struct assigned_task *assigned,
                                struct error *error)
{
    struct task *task = assigned->task;
    enum status status = STATUS_OK;
    assigned->owes_row = false;
    task_begin_work(task, env_wall_ms(env));
    for (size_t i = 0; status == STATUS_OK && i < task->instance_count; i++) {
        bool lacks = false;
        status = lacks_row(env, &task->instances[i], &lacks, error);
        if (status == STATUS_OK && lacks) {
            status = continuations_begin_empty_total(&task->instances[i], error);
        }
    }
    task_end_work(task);
    task_reschedule(task);
    return status == STATUS_OK ? continuations_load(task, error) : status;
}
