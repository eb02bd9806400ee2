/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Group: what the group's events do to a worker's tasks.
 *
 * Invariants
 *  G1. REVOKED is answered after the open transaction was committed with those partitions; LOST
 *      after it was aborted. An answer that fails is given again.
 *  G2. A task that was running when revoked is suspended with store, lock and memory. It is closed
 *      if the next assignment does not bring back exactly its inputs.
 */
#include "base/log.h"
#include "engine/parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void close_grant(struct worker *worker, struct grant **link)
{
    ensure(*link != NULL);
    struct grant *grant = *link;
    inputs_release(&worker->inputs, grant);
    restore_end(worker, grant);
    replacement_end(grant->replacement);
    grant_abort(grant);
    *link = grant->next;
    watermark_destroy(grant->watermark);
    grant_destroy(grant);
}

void group_close_grants(struct worker *worker)
{
    while (worker->grants != NULL) {
        close_grant(worker, &worker->grants);
    }
}

/* ---- The group's events ---- */

static struct grant *find_grant(struct worker *worker, uint32_t sub, int32_t partition)
{
    ensure(sub < worker->graph->sub_topology_count && partition >= 0);
    struct grant *grant = worker->grants;
    while (grant != NULL &&
           (grant->task->sub_index != sub || grant->task->partition != partition)) {
        grant = grant->next;
    }
    return grant;
}

static bool has_input(const struct grant *grant, uint32_t topic)
{
    for (size_t i = 0; i < grant->input_count; i++) {
        if (grant->inputs[i].index == topic) {
            return true;
        }
    }
    return false;
}

/* How many of the partitions belong to a task. A suspended task goes on only if it gets back
   exactly its inputs. */
static size_t count_inputs(const struct worker *worker, const struct grant *grant,
                           const struct broker_partition *partitions, size_t count)
{
    ensure(count == 0 || partitions != NULL);
    size_t found = 0;
    for (size_t i = 0; i < count; i++) {
        uint32_t topic = graph_find_input(worker->graph, partitions[i].topic);
        if (topic != GRAPH_NONE && partitions[i].partition == grant->task->partition &&
            worker->graph->topics[topic].sub_topology == grant->task->sub_index) {
            found += has_input(grant, topic) ? 1 : grant->input_count + 1;
        }
    }
    return found;
}

/* A stateful sub-topology cannot grow: keys would move away from their state. */
static enum status check_partition(const struct worker *worker, uint32_t index, int32_t partition,
                                   struct error *error)
{
    ensure(partition >= 0);
    const struct graph_topic *topic = &worker->graph->topics[index];
    const struct graph_sub_topology *sub = &worker->graph->sub_topologies[topic->sub_topology];
    int32_t count = worker->options.topics[index].partition_count;
    if (sub->stateful && partition >= count) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "topic %s has grown from %" PRId32 " to at least %" PRId32
                         " partitions, but sub-topology \"%s\" keeps state a partition: its keys "
                         "would move away from their state. Start a new application id, or "
                         "recreate the topic with %" PRId32 " partitions",
                         topic->name, count, partition + 1, sub->name, count);
    }
    return STATUS_OK;
}

enum status group_assigned(struct worker *worker, const struct broker_partition *partitions,
                           size_t count, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE ||
           worker->outputs.transaction.state == TRANSACTION_OPEN);
    ensure(count == 0 || partitions != NULL);
    /* Who had no task for longer than the dead keep theirs has started too: --continue-from was
       not said for what comes now. */
    struct recovery *recovery = &worker->recovery;
    int64_t calm_us = recovery->calm_since_us == 0 ? 0 : worker->now.us - recovery->calm_since_us;
    recovery->settled =
        recovery->settled || calm_us > worker->config->broker.session_timeout_ms * INT64_C(2000);
    recorder_add(worker->report, COUNTER_REBALANCES, 1);
    inputs_set_membership(&worker->inputs, MEMBERSHIP_OFFERED);
    worker->inputs.offered_us = worker->now.us;
    for (struct grant **link = &worker->grants; *link != NULL;) {
        struct grant *grant = *link;
        bool stays = grant->state == GRANT_SUSPENDED &&
                     count_inputs(worker, grant, partitions, count) == grant->input_count;
        if (!stays) {
            close_grant(worker, link);
            continue;
        }
        grant->resuming = true;
        grant_set_state(grant, GRANT_FETCHING);
        link = &grant->next;
    }
    for (size_t i = 0; i < count; i++) {
        uint32_t topic = graph_find_input(worker->graph, partitions[i].topic);
        if (topic == GRAPH_NONE) {
            continue; /* of an older subscription of this member */
        }
        enum status status = check_partition(worker, topic, partitions[i].partition, error);
        if (status != STATUS_OK) {
            return status;
        }
        uint32_t sub = worker->graph->topics[topic].sub_topology;
        struct grant *grant = find_grant(worker, sub, partitions[i].partition);
        if (grant == NULL) {
            grant = grant_create(task_create(worker->options.program, sub, partitions[i].partition,
                                             worker->outputs.partitions, &worker->random,
                                             recorder_meters(worker->report)),
                                 recorder_task(worker->report, sub, partitions[i].partition));
            grant->keys = key_watch_create(worker->options.key_guard, grant->task,
                                           worker->options.topics[topic].partition_count);
            grant->watermark = watermark_create(worker->watermarks, grant->task);
            grant->next = worker->grants;
            worker->grants = grant;
        }
        if (!grant->resuming) {
            grant_add_input(grant, topic, worker->report);
        }
    }
    log_info("group", "assigned partitions=%zu", count);
    return STATUS_OK;
}

enum status group_revoked(struct worker *worker, struct error *error)
{
    ensure(worker->inputs.membership == MEMBERSHIP_REVOKED && worker->inputs.consumer != NULL);
    enum status status = STATUS_OK;
    worker->inputs.revoked_us = worker->now.us;
    if (worker->outputs.transaction.state == TRANSACTION_OPEN) {
        status = transaction_commit(worker, error);
    }
    if (status == STATUS_OK) {
        status = transaction_flush_stores(worker, true, error);
    }
    if (status != STATUS_OK) {
        return status; /* recovery_begin resets the tasks; the loop comes back here */
    }
    for (struct grant **link = &worker->grants; *link != NULL;) {
        struct grant *grant = *link;
        if (grant->state == GRANT_SUSPENDED) { /* by an answer that failed */
            link = &grant->next;
            continue;
        }
        if (grant->state != GRANT_RUNNING) {
            close_grant(worker, link);
            continue;
        }
        inputs_release(&worker->inputs, grant);
        for (size_t i = 0; i < grant->input_count; i++) {
            /* An END event may have moved it past markers that no commit has covered. */
            ensure(grant->inputs[i].next >= grant->inputs[i].committed);
            grant->inputs[i].next = grant->inputs[i].committed;
        }
        grant_set_state(grant, GRANT_SUSPENDED);
        link = &grant->next;
    }
    status = consumer_unassign(worker->inputs.consumer, error);
    if (status == STATUS_OK) { /* else the group waits, so it is tried again */
        inputs_set_membership(&worker->inputs, MEMBERSHIP_NONE);
        log_info("group", "revoked");
    } else {
        now_sleep(&worker->now, 20);
    }
    return status;
}

enum status group_lost(struct worker *worker, struct error *error)
{
    ensure(worker->inputs.membership == MEMBERSHIP_LOST && worker->inputs.consumer != NULL);
    bool usable = transaction_abort(worker);
    group_close_grants(worker);
    worker->outputs.unit_limit = 1; /* rule 10 */
    log_warn("group", "the assignment was lost");
    enum status status = usable ? STATUS_OK : outputs_open(worker, error);
    if (status == STATUS_OK) {
        status = consumer_unassign(worker->inputs.consumer, error);
    }
    if (status == STATUS_OK) { /* unanswered it is given again */
        inputs_set_membership(&worker->inputs, MEMBERSHIP_NONE);
    }
    return status;
}
