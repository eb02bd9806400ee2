/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/time/until_end.h"

#include "base/log.h"
#include "engine/inputs.h"
#include "engine/offset_metadata.h"
#include "engine/time/fetch.h"
#include "engine/time/idle_holds.h"
#include "engine/time/open_timers.h"
#include "task/time/scheduler.h"
#include "task/warnings/duplicate_keys.h"

#include <stdlib.h>

/* Checks that the group has committed a topic to its end. An unfinished task (C3) may yet write
   results that this worker has to read. `held` is NULL unless a source holds event time. */
static enum status check_topic(const struct environment *env, struct consumer *consumer,
                               uint32_t index, struct fetch *held, bool *done, bool *owes_row,
                               struct error *error)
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
        *done = *done &&
                (offsets[p].offset >= larger(ends[p], 0) ||
                 (held != NULL && fetch_awaits_table(held, index, (int32_t)p))) &&
                metadata_find(offsets[p].metadata, METADATA_UNFINISHED, 0, 0) == 0;
        *owes_row |= metadata_find(offsets[p].metadata, METADATA_OWES_ROW, 0, 0) == 1;
    }
    return STATUS_OK;
}

/* Whether the task has input left. That saves a blocking question to the broker. */
static bool has_input_left(const struct environment *env, const struct assigned_task *assigned)
{
    FOR_EACH_INPUT (input, assigned) {
        const struct topic_facts *facts = &env->options.topics[input->index];
        if (facts->ends != NULL && input->partition < facts->partition_count && input->end < 0 &&
            input->next < facts->ends[input->partition] &&
            merge_awaited_time(assigned) == NO_TIME) {
            return true;
        }
    }
    return false;
}

static bool has_stopped_input(const struct assignment *assignment)
{
    bool found = false;
    FOR_EACH_TASK (assigned, assignment) {
        FOR_EACH_INPUT (input, assigned) {
            found |= merge_is_stopped(input);
        }
    }
    return found;
}

/* An instance that started later has noted later ends. Its tasks may wait for records that this one
   leaves unread, while this one waits for those tasks. So it reads on if the group stands still. */
static void read_on_if_stalled(const struct fetch *fetch, const struct assignment *assignment,
                               struct group_progress *progress)
{
    enum { STALLED_US = 10000000 };
    int64_t sum = 0;
    for (size_t i = 0; i < fetch->count; i++) {
        sum += fetch->offsets[i].offset;
    }
    if (sum != progress->offset_sum || progress->since_us == 0) {
        *progress = (struct group_progress){sum, fetch->asked_us};
    }
    if (fetch->asked_us - progress->since_us < STALLED_US) {
        return;
    }
    log_info("task", "the group has committed no record for 10 s, so this instance reads its "
                     "sources up to their present ends");
    progress->since_us = 0;
    FOR_EACH_TASK (assigned, assignment) {
        FOR_EACH_INPUT (input, assigned) {
            if (input->partition < fetch_partitions(fetch, input->index)) {
                inputs_raise_read_end(
                    input, fetch->ends[fetch_place(fetch, input->index, input->partition)]);
            }
        }
    }
}

/* Whether no timer is left to write. Busy inputs limit that only once they are read to their
   ends. */
static bool has_reached_time(struct fetch *fetch)
{
    const struct graph *graph = fetch->graph;
    bool held = fetch_is_held(fetch), reached = true;
    for (uint32_t t = 0; held && t < graph->topic_count; t++) {
        for (int32_t p = 0; fetch->topics[t].asked && p < fetch_partitions(fetch, t); p++) {
            size_t at = fetch_place(fetch, t, p);
            reached = reached && !fetch_is_unfinished(fetch, at) &&
                      (fetch->offsets[at].offset >= fetch_log_end(fetch, t, p) ||
                       fetch_awaits_table(fetch, t, p));
        }
    }
    for (uint32_t n = 0; n < graph->node_count && reached; n++) {
        reached = !graph->nodes[n].timed ||
                  (held ? fetch_is_settled(fetch, n) : fetch_time(fetch, n)->idle);
    }
    return reached;
}

/* Adds all inputs to the fetch, if the job has a timed node or `is_needed` is set. */
static void add_inputs(struct fetch *fetch, bool is_needed)
{
    for (uint32_t n = 0; n < fetch->graph->node_count; n++) {
        is_needed |= fetch->graph->nodes[n].timed;
    }
    if (is_needed) {
        fetch_add_inputs(fetch);
    }
}

/* Returns whether an idle partition has yet to jump. Without `idle_advance` none does, and the run
   ends with a warning of what waits. */
static bool awaits_jump(const struct environment *env, struct fetch *fetch)
{
    const struct idle_holds holds = idle_holds_find(fetch);
    bool jumps = env->config->idle_advance_ms > 0;
    for (size_t i = 0; !jumps && i < holds.count; i++) {
        idle_hold_warn(env->options.program, &holds.items[i]);
        late_note_wait(env->options.program->late);
    }
    free(holds.items);
    return jumps && holds.count > 0;
}

/* Checks the watermarks, and then the committed offsets of each input. The graph lists sources
   first, and then repartitions from the top down. So the end of a repartition is asked for only
   after all its writers are done. */
enum status until_end_check(const struct environment *env, const struct assignment *assignment,
                            struct watermarks *watermarks, struct group_progress *progress,
                            bool *done, struct error *error)
{
    FOR_EACH_TASK (assigned, assignment) {
        /* What has expired is removed before the run ends. */
        if (assigned->state == TASK_RUNNING &&
            (has_input_left(env, assigned) || task_removal_lags(assigned->task) ||
             assigned->task->loading || assigned->owes_load_mark)) {
            *done = false;
            return STATUS_OK;
        }
    }
    AUTO(fetch_end) struct fetch fetch = fetch_begin(watermarks_history(watermarks));
    bool has_stopped = has_stopped_input(assignment);
    add_inputs(&fetch, has_stopped);
    if (fetch.count > 0) {
        TRY(fetch_ask(&fetch, error));
        fetch_evaluate(&fetch);
    }
    bool reached = has_reached_time(&fetch), owes_row = false;
    struct fetch *held = fetch_is_held(&fetch) ? &fetch : NULL;
    for (uint32_t t = 0; t < env->graph->topic_count && reached; t++) {
        if (graph_is_input(&env->graph->topics[t])) {
            TRY(check_topic(env, assignment_consumer(assignment), t, held, &reached, &owes_row,
                            error));
        }
    }
    progress->lacks_only_rows = reached && owes_row;
    reached = reached && !owes_row && (env->options.close_windows || !awaits_jump(env, &fetch));
    if (has_stopped && reached) {
        log_info("task",
                 "records that came after the start of this run are left for the next one%s",
                 env->options.close_windows ? "" : ", with the results that wait for their time");
    } else if (has_stopped) {
        read_on_if_stalled(&fetch, assignment, progress);
    }
    TRY(reached ? open_timers_count_last(env, assignment, true, error) : STATUS_OK);
    FOR_EACH_TASK (assigned, assignment) {
        if (reached && assigned->state == TASK_RUNNING) {
            TRY(duplicate_keys_note(assigned->task, error));
        }
    }
    *done = reached;
    return STATUS_OK;
}
