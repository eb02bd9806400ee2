/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Claim: R9 and R10. A worker takes over the partitions that the group gave it: it sets the
 * assignment, each partition with its own offset, and commits a transaction that names it as owner.
 *
 * Invariants
 *  L1. A task runs nothing before its claim is committed.
 *  L2. The claim commits the offsets of all inputs of the task, and a stamp where it is stateful.
 *  L3. Ownership is proven by a request that the broker fences by generation, never by what is
 *      known here.
 */
#include "base/log.h"
#include "engine/parts.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Looks whether the operators can read their stores, and writes a part of what replaces a state,
   unless the transaction is `full`. */
static enum status prepare_state(struct worker *worker, struct grant *grant, bool full,
                                 struct error *error)
{
    ensure(grant->state == GRANT_READY);
    enum status formats =
        grant->replacement == NULL ? format_claim(worker, grant, error) : STATUS_OK;
    if (formats == STATUS_OK && grant->replacement == NULL) {
        formats = watermark_claim_first(grant, error);
    }
    if (formats != STATUS_OK || replacement_done(grant->replacement) || full) {
        return formats;
    }
    task_begin_unit(grant->task, now_wall_ms(&worker->now));
    enum status status = STATUS_OK;
    if (replacement_stamp(grant->replacement) == NULL) {
        status = key_watch_forget(grant->keys, directory_path(grant->directory), error);
    }
    if (status == STATUS_OK) {
        status = replacement_step(worker, grant, error);
    }
    task_end_unit(grant->task);
    return status;
}

/* The state is whole. The task is claimed once more, with its inputs: until now they were not read,
   since records of a task that does not run are dropped. */
static void end_replacement(struct worker *worker, struct grant *grant)
{
    struct error error;
    uint64_t keys = 0;
    bool kept = replacement_stamp(grant->replacement) != NULL;
    if (kept && replacement_keys(grant->task, grant->replacement, &keys, &error) == STATUS_OK) {
        worker->recovery.refilled += keys;
    }
    replacement_end(grant->replacement);
    grant->replacement = NULL;
    worker->inputs.stale = true;
    if (kept && directory_delete_aside(grant->directory, &error) != STATUS_OK) {
        log_warn("recovery", "%s", error.text);
    }
}

enum status claim_commit(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.ready && worker->inputs.membership != MEMBERSHIP_OFFERED);
    enum status status = STATUS_OK;
    if (worker->outputs.transaction.state == TRANSACTION_OPEN) {
        status = transaction_commit(worker, error);
    }
    for (struct grant *grant = worker->grants; grant != NULL && status == STATUS_OK;
         grant = grant->next) {
        if (grant->state != GRANT_READY) {
            continue;
        }
        bool full = transaction_due(worker); /* many tasks may have much to replace */
        if (full && grant->replacement != NULL) {
            continue;
        }
        status = transaction_touch(worker, grant, error);
        status = status == STATUS_OK ? prepare_state(worker, grant, full, error) : status;
        now_tick(&worker->now);
    }
    status = status == STATUS_OK ? transaction_commit(worker, error) : status;
    for (struct grant *grant = worker->grants; grant != NULL && status == STATUS_OK;
         grant = grant->next) {
        if (grant->state != GRANT_READY || !replacement_done(grant->replacement)) {
            continue;
        }
        if (grant->replacement != NULL) {
            end_replacement(worker, grant);
            continue;
        }
        status = task_open_instances(grant->task, now_wall_ms(&worker->now), error);
        if (status == STATUS_OK && grant->keys != NULL) {
            status = key_watch_start(grant->keys, directory_path(grant->directory),
                                     grant->sequence - 1, error);
        }
        if (status == STATUS_OK) {
            grant_set_state(grant, GRANT_RUNNING);
            log_info("task", "running ms=%" PRId64 " task=%s",
                     (worker->now.us - worker->recovery.unready_us) / 1000, grant->task->name);
        }
    }
    return status;
}

enum status claim_prove_owner(struct worker *worker, struct grant *grant, struct error *error)
{
    ensure(grant->state == GRANT_RESTORING && worker->outputs.ready);
    enum status status = STATUS_OK;
    if (worker->inputs.membership == MEMBERSHIP_OFFERED) {
        /* Takes the group metadata: nothing is owned without them. The task reads nothing yet. */
        status = inputs_assign(worker, error);
        worker->inputs.stale = true;
    }
    if (status == STATUS_OK &&
        (inputs_leaving(&worker->inputs) || !consumer_owns(worker->inputs.consumer))) {
        status = error_set(error, STATUS_ABORT, ERROR_NOT_OWNER, "the assignment was lost");
    }
    if (status == STATUS_OK && worker->outputs.transaction.state == TRANSACTION_OPEN) {
        status = transaction_commit(worker, error);
    }
    status = status == STATUS_OK ? producer_begin(worker->outputs.producer, error) : status;
    if (status != STATUS_OK) {
        return status;
    }
    size_t count = 0;
    struct broker_offset *offsets = inputs_offsets(NULL, &count, grant);
    for (size_t i = 0; i < count; i++) {
        int64_t committed = grant->inputs[i].committed;
        offsets[i].offset =
            committed < 0 ? 0 : committed; /* never committed: it is aborted below */
    }
    status = producer_send_offsets(worker->outputs.producer, worker->inputs.consumer, offsets,
                                   count, error);
    free(offsets);
    struct error ignored;
    enum status aborted = STATUS_RETRY;
    for (int i = 0; i < 5 && aborted == STATUS_RETRY; i++) {
        aborted = producer_abort(worker->outputs.producer, 1000, &ignored);
    }
    now_tick(&worker->now);
    if (status != STATUS_OK && aborted != STATUS_OK) {
        error->status = STATUS_FATAL; /* what it says counts; the producer is replaced */
        return STATUS_FATAL;
    }
    if (aborted != STATUS_OK) { /* the producer is in the middle of something: it is replaced */
        return error_set(error, STATUS_FATAL, ERROR_TIMED_OUT,
                         "the proof of ownership could not be ended: %s", ignored.text);
    }
    if (status == STATUS_OK && producer_suspect(worker->outputs.producer)) {
        return error_set(error, STATUS_FATAL, ERROR_TIMED_OUT,
                         "a request of the proof of ownership was answered late or not at all");
    }
    return status;
}

/* ---- Where an input begins that has no committed offset ---- */

/* Whether the application had committed an offset of this topic before this run, or has started
   with it since: then an input without one has appeared later. */
static bool is_known(const struct worker *worker, const struct input *input)
{
    ensure(input->partition >= 0);
    const struct topic_facts *facts = &worker->options.topics[input->index];
    return facts->committed || worker->recovery.settled ||
           input->partition >= facts->partition_count;
}

/* As `start` says. A partition that appeared later begins at its log's start. */
static enum status resolve_start(struct worker *worker, struct input *input, struct error *error)
{
    ensure(input->next == BROKER_NO_OFFSET);
    const struct graph_node *node = &worker->graph->nodes[input->node];
    enum config_start start = CONFIG_START_EARLIEST;
    if (node->kind == GRAPH_SOURCE && !is_known(worker, input)) {
        start = worker->config->sources[node->config_index].start;
    }
    if (start == CONFIG_START_STOP) {
        return error_set(
            error, STATUS_FATAL, ERROR_OFFSET_LOST,
            "source \"%s\": topic %s has no committed offset and \"start\" is \"stop\"; "
            "say \"earliest\" or \"latest\" once",
            node->name, input->topic);
    }
    int64_t log_start = 0;
    int64_t log_end = 0;
    enum status status = broker_log_range(worker->options.broker, input->topic, input->partition,
                                          &log_start, &log_end, error);
    input->next = start == CONFIG_START_LATEST ? log_end : log_start;
    return status;
}

/* What lies at the offset of a reset may have been deleted since, or the topic made anew. */
static enum status resolve_reset(struct worker *worker, struct input *input, struct error *error)
{
    int64_t start = 0;
    int64_t end = 0;
    ensure(input->next != BROKER_NO_OFFSET);
    enum status status = broker_log_range(worker->options.broker, input->topic, input->partition,
                                          &start, &end, error);
    if (status == STATUS_OK && (input->next < start || input->next > end)) {
        input->next = start;
    }
    return status;
}

/* Inputs of READY tasks get their beginning before they are assigned. */
enum status claim_resolve_start(struct worker *worker, struct error *error)
{
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        for (size_t i = 0; grant->state == GRANT_READY && i < grant->input_count; i++) {
            struct input *input = &grant->inputs[i];
            enum status status = input->next == BROKER_NO_OFFSET
                                     ? resolve_start(worker, input, error)
                                 : input->owner.reset ? resolve_reset(worker, input, error)
                                                      : STATUS_OK;
            if (status != STATUS_OK) {
                return status;
            }
            input->fetched = input->next;
        }
    }
    return STATUS_OK;
}
