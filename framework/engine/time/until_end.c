/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/time/until_end.h"

#include "engine/offset_metadata.h"
#include "engine/time/open_timers.h"
#include "task/time/scheduler.h"

/* Checks that the group has committed a topic to its end. An unfinished task (C3) may yet write
   results that this worker has to read. */
static enum status check_topic(const struct environment *env, struct consumer *consumer,
                               uint32_t index, bool *done, struct error *error)
{
    const char *topic = env->graph->topics[index].name;
    const struct topic_facts *facts = &env->options.topics[index];
    size_t count = (size_t)facts->partition_count;
    AUTO_FREE struct broker_offset *offsets = memory_allocate(count * sizeof *offsets);
    AUTO_FREE struct broker_partition *partitions = memory_allocate(count * sizeof *partitions);
    AUTO_FREE int64_t *ends = memory_allocate(count * sizeof *ends);
    for (int32_t p = 0; p < facts->partition_count; p++) {
        offsets[p] = (struct broker_offset){topic, p, BROKER_NO_OFFSET, ""};
        partitions[p] = (struct broker_partition){topic, p};
        ends[p] = facts->ends == NULL ? 0 : facts->ends[p];
    }
    TRY(facts->ends == NULL ? broker_log_ends(env->broker, partitions, count, ends, error)
                            : STATUS_OK);
    TRY(consumer_committed(consumer, offsets, count, 1000, error));
    for (size_t p = 0; p < count; p++) {
        *done = *done && offsets[p].offset >= larger(ends[p], 0) &&
                metadata_find(offsets[p].metadata, METADATA_UNFINISHED, 0, 0) == 0;
    }
    return STATUS_OK;
}

/* Whether the task has input left. That saves a blocking question to the broker. */
static bool has_input_left(const struct environment *env, const struct assigned_task *assigned)
{
    FOR_EACH_INPUT (input, assigned) {
        const struct topic_facts *facts = &env->options.topics[input->index];
        if (facts->ends != NULL && input->partition < facts->partition_count && input->end < 0 &&
            input->next < facts->ends[input->partition]) {
            return true;
        }
    }
    return false;
}

/* Checks the watermarks, and then the committed offsets of each input. The graph lists sources
   first, and then repartitions from the top down. So the end of a repartition is asked for only
   after all its writers are done. */
enum status until_end_check(const struct environment *env, const struct assignment *assignment,
                            struct watermarks *watermarks, bool *done, struct error *error)
{
    FOR_EACH_TASK (assigned, assignment) {
        /* What has expired is removed before the run ends. */
        if (assigned->state == TASK_RUNNING &&
            (has_input_left(env, assigned) || task_removal_lags(assigned->task))) {
            *done = false;
            return STATUS_OK;
        }
    }
    bool reached = true;
    TRY(watermarks_done(watermarks, &reached, error));
    for (uint32_t t = 0; t < env->graph->topic_count && reached; t++) {
        if (graph_is_input(&env->graph->topics[t])) {
            TRY(check_topic(env, assignment_consumer(assignment), t, &reached, error));
        }
    }
    TRY(reached ? open_timers_count_last(env, assignment, true, error) : STATUS_OK);
    *done = reached;
    return STATUS_OK;
}
