/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the *origin* of a record, the topic and partition of its source, while the record lies in a
 * repartition, a sorter or a continuation. So operators never see the name of a repartition.
 *
 * A stored record has the origin in its first header, but only if the plan cannot tell it and some
 * node needs it (topology/plan/origins.c). Leat's other headers are the last ones, and release
 * 0.6.0 finds them by that. The value is the topic, and for a table ":" and the partition. An empty
 * topic is the one that the plan knows, and a null value means that a timer has made the record.
 */
#ifndef LEAT_TASK_OUTPUTS_ORIGINS_H
#define LEAT_TASK_OUTPUTS_ORIGINS_H

#include "task/work.h"

#define ORIGIN_HEADER "leat.origin"

/** Copies a record that was read from an input or has waited, as operators see it: with the topic
 *  of its source, and without the header. `input` is the topic that the task has read it from.
 *  Returns the source's partition, or -1 if that is not known. */
int32_t origins_reveal(struct task *task, const struct graph_topic *input,
                       const leat_record *stored, leat_record *visible);

/** Makes a record the `origin` of the running work item, and returns it as operators see it. That
 *  may be `*memory`. `input` is as above, or NULL if a timer has made the record. */
static inline const leat_record *origins_enter(struct task *task, const struct graph_topic *input,
                                               const leat_record *stored, leat_record *memory)
{
    struct work *work = task->work;
    work->origin = input == NULL ? NULL : stored;
    work->source_topic = stored->topic;
    work->source_partition = -1;
    if (input == NULL || (input->origin == NULL && stored->header_count == 0)) {
        return stored;
    }
    work->source_partition = origins_reveal(task, input, stored, memory);
    work->source_topic = memory->topic;
    return memory;
}

/** As origins_enter, for a record of a source or repartition. A source's headers are the user's. */
static inline const leat_record *origins_enter_input(struct task *task, uint32_t node,
                                                     const leat_record *record, leat_record *memory)
{
    const struct graph *graph = task->program->graph;
    if (graph->nodes[node].kind != GRAPH_SOURCE) {
        return origins_enter(task, &graph->topics[graph->nodes[node].topic], record, memory);
    }
    task->work->origin = record;
    task->work->source_topic = record->topic;
    task->work->source_partition =
        task->partitions[graph->nodes[node].topic] > 1 ? task->partition : -1;
    return record;
}

/** Returns the topic that the task has read a waiting record from, or NULL for SORT_NO_INPUT. */
const struct graph_topic *origins_input(const struct task *task, uint32_t position);

/** Adds the header to a record for a repartition, if it needs one. */
void origins_add_for_topic(struct task *task, const struct graph_topic *topic, leat_record *record);
/** The same for a record that waits in the running task. */
void origins_add_for_waiting(struct task *task, leat_record *record);

/** Frees the names that origins_reveal has given. */
void origins_finish(struct task *task);

#endif
