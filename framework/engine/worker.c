/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Worker: the loop. Takes events of the consumer, runs units, decides when to commit, and sends
 * every failure down the one path back (recovery_begin).
 */
#include "base/log.h"
#include "engine/parts.h"
#include "topology/source_time.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    IDLE_COMMIT_US = 5000, /* an idle input commits after this */
    POLL_MS = 100,         /* longest wait: stop is looked at this often */
    MARKERS_US = 100000,   /* the broker has written them by then */
    DELETE_RECORDS_MS = 30000
};

/* ---- Records ---- */

static enum status drain_task(struct worker *worker, struct grant *grant, struct error *error)
{
    ensure(grant->input_count > 1);
    struct input *input = NULL;
    struct waiting next;
    while (grant->state == GRANT_RUNNING && (input = inputs_next(worker, grant, &next)) != NULL) {
        enum status status =
            unit_run_record(worker, grant, input, &next.record, next.time_ms, error);
        consumer_release(worker->inputs.consumer, &next.record);
        if (status == STATUS_OK) {
            status = inputs_resume(&worker->inputs, input, error);
        }
        if (status != STATUS_OK) {
            return status;
        }
        inputs_pass_end(input);
    }
    return STATUS_OK;
}

static enum status take_record(struct worker *worker, struct consumer_event *event,
                               struct error *error)
{
    ensure(event->kind == CONSUMER_RECORD);
    struct grant *grant = NULL;
    struct broker_record *record = &event->record;
    struct input *input = inputs_of_slot(&worker->inputs, record->slot, &grant);
    if (input == NULL || record->offset < input->fetched) {
        consumer_release(worker->inputs.consumer, record); /* N3 */
        return STATUS_OK;
    }
    input->fetched = record->offset + 1;
    input->end = -1;
    if (grant->input_count == 1) {
        enum status status = unit_run_record(worker, grant, input, record, INT64_MIN, error);
        consumer_release(worker->inputs.consumer, record);
        return status;
    }
    int64_t time_ms = record->timestamp_ms;
    if (input->dated != NULL) {
        leat_record given = {.value = {record->value.data, record->value.size},
                             .timestamp_ms = time_ms};
        struct error undated; /* it is bad, so it need not wait, and nothing waits behind it */
        /* A buffered record may yet give the partition a time; unit_run_record checks that. */
        struct source_reading reading = {now_wall_ms(&worker->now),
                                         watermark_record_time(grant, input) != OWNER_NO_TIME ||
                                             input->buffer_count > 0,
                                         worker->options.program->warnings};
        bool good = source_time(input->dated, reading, &given, &undated) == STATUS_OK;
        time_ms = good ? given.timestamp_ms : INT64_MIN;
    }
    enum status status = inputs_push(&worker->inputs, input, record, time_ms, error);
    return status == STATUS_OK ? drain_task(worker, grant, error) : status;
}

static enum status take_end(struct worker *worker, const struct consumer_event *event,
                            struct error *error)
{
    ensure(event->offset >= 0);
    struct grant *grant = NULL;
    struct input *input = inputs_of_slot(&worker->inputs, event->slot, &grant);
    if (input == NULL) {
        return STATUS_OK;
    }
    input->end = event->offset;
    input->end_us = worker->now.us;
    inputs_pass_end(input);
    return grant->input_count > 1 ? drain_task(worker, grant, error) : STATUS_OK;
}

/* A member may have been replaced without knowing it yet. Then its successor has read records, and
   they were deleted. Recovery finds out, since the claim of this member is refused. */
static enum status still_committed(struct worker *worker, const struct input *input,
                                   struct error *error)
{
    ensure(input->committed >= 0);
    struct broker_offset offset = {input->topic, input->partition, BROKER_NO_OFFSET, ""};
    enum status status = consumer_committed(worker->inputs.consumer, &offset, 1, 1000, error);
    ensure(status != STATUS_NOT_FOUND);
    if (status == STATUS_OK && offset.offset != input->committed) {
        status = error_set(error, STATUS_ABORT, ERROR_NOT_OWNER,
                           "another member has committed offset %" PRId64
                           " of topic %s partition %" PRId32,
                           offset.offset, input->topic, input->partition);
    }
    return status;
}

static enum status take_offset_lost(struct worker *worker, const struct consumer_event *event,
                                    struct error *error)
{
    ensure(event->kind == CONSUMER_OFFSET_LOST);
    struct grant *grant = NULL;
    struct input *input = inputs_of_slot(&worker->inputs, event->slot, &grant);
    if (input == NULL) {
        return STATUS_OK;
    }
    const struct graph_node *node = &worker->graph->nodes[input->node];
    enum config_offset_lost lost = CONFIG_LOST_STOP;
    if (node->kind == GRAPH_SOURCE) {
        lost = worker->config->sources[node->config_index].on_offset_lost;
    }
    int64_t start = 0;
    int64_t end = 0;
    enum status status = still_committed(worker, input, error);
    if (status == STATUS_OK) {
        status = broker_log_range(worker->options.broker, input->topic, input->partition, &start,
                                  &end, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (start <= input->fetched && input->fetched <= end) {
        worker->inputs.stale = true; /* it is there after all: read on */
        return STATUS_OK;
    }
    if (lost == CONFIG_LOST_STOP) {
        bool source = node->kind == GRAPH_SOURCE;
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "topic %s partition %" PRId32 ": the next offset %" PRId64
                         " is not in the log (%" PRId64 " to %" PRId64
                         "): records were deleted before they were processed.%s%s%s",
                         input->topic, input->partition, input->fetched, start, end,
                         source ? " To go on without them set \"on_offset_lost\" of source \"" : "",
                         source ? node->name
                                : " Nothing but its readers may delete records of this topic",
                         source ? "\" to \"earliest\" or \"latest\"" : "");
    }
    log_warn("task", "offset %" PRId64 " of topic %s partition %" PRId32 " is lost, going on at %s",
             input->fetched, input->topic, input->partition,
             lost == CONFIG_LOST_EARLIEST ? "the start" : "the end");
    inputs_release_records(&worker->inputs, input);
    input->next = input->fetched = lost == CONFIG_LOST_EARLIEST ? start : end;
    watermark_limit_first(grant, input, end);
    worker->inputs.stale = true;
    return transaction_touch(worker, grant, error);
}

/* ---- Waiting ---- */

/* Nothing came: what is open is committed when it has been so for a moment. */
static bool idle_commit_due(const struct worker *worker)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE ||
           worker->outputs.transaction.state == TRANSACTION_OPEN);
    const struct transaction *transaction = &worker->outputs.transaction;
    return transaction->state == TRANSACTION_OPEN && worker->now.us >= transaction->gap_until_us &&
           worker->now.us - transaction->opened_us >= IDLE_COMMIT_US;
}

/* How long the next poll may wait. */
static int64_t poll_timeout_ms(struct worker *worker)
{
    ensure(!worker->done);
    const struct transaction *transaction = &worker->outputs.transaction;
    int64_t until_us = worker->now.us + POLL_MS * 1000;
    if (transaction->state == TRANSACTION_OPEN) {
        int64_t due_us = transaction->opened_us + IDLE_COMMIT_US;
        due_us = due_us > transaction->gap_until_us ? due_us : transaction->gap_until_us;
        until_us = due_us < until_us ? due_us : until_us;
    }
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (grant->state != GRANT_RUNNING) {
            continue;
        }
        int64_t next_ms = task_next_wall(grant->task, now_wall_ms(&worker->now));
        int64_t next_us = next_ms >= INT64_MAX / 1000 ? INT64_MAX
                          : next_ms <= now_wall_ms(&worker->now)
                              ? worker->now.us
                              : worker->now.us + (next_ms - now_wall_ms(&worker->now)) * 1000;
        until_us = next_us < until_us ? next_us : until_us;
        for (size_t i = 0; grant->input_count > 1 && i < grant->input_count; i++) {
            if (grant->inputs[i].end >= 0) {
                until_us = worker->now.us + 5000 < until_us ? worker->now.us + 5000 : until_us;
            }
        }
    }
    if (recovery_needed(worker) || worker->options.until_end) {
        until_us = worker->now.us + 2000 < until_us ? worker->now.us + 2000 : until_us;
    }
    return until_us <= worker->now.us ? 0 : (until_us - worker->now.us + 999) / 1000;
}

static enum status take_event(struct worker *worker, struct consumer_event *event,
                              struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE ||
           worker->outputs.transaction.state == TRANSACTION_OPEN);
    switch (event->kind) {
    case CONSUMER_NOTHING:
        return STATUS_OK;
    case CONSUMER_RECORD:
        return take_record(worker, event, error);
    case CONSUMER_END:
        return take_end(worker, event, error);
    case CONSUMER_OFFSET_LOST:
        return take_offset_lost(worker, event, error);
    case CONSUMER_ASSIGNED:
        return group_assigned(worker, event->partitions, event->partition_count, error);
    case CONSUMER_REVOKED:
        inputs_set_membership(&worker->inputs, MEMBERSHIP_REVOKED);
        return group_revoked(worker, error);
    case CONSUMER_LOST:
        inputs_set_membership(&worker->inputs, MEMBERSHIP_LOST);
        return group_lost(worker, error);
    }
    bool known = false; /* every kind is above */
    ensure(known);
    return STATUS_FATAL;
}

/* Takes what is there without waiting; then, if nothing was, waits for the next event. */
static enum status poll(struct worker *worker, bool *idle, struct error *error)
{
    ensure(!inputs_leaving(&worker->inputs));
    struct consumer_event event;
    *idle = false;
    enum status status = consumer_poll(worker->inputs.consumer, 0, &event, error);
    if (status == STATUS_OK && event.kind == CONSUMER_NOTHING) {
        *idle = true;
        now_tick(&worker->now);
        int64_t timeout_ms = idle_commit_due(worker) ? 0 : poll_timeout_ms(worker);
        if (worker_has(worker, GRANT_RESTORING)) { /* it needs the time that the others do not */
            worker->recovery.next_us = 0;
            timeout_ms = 0;
        }
        if (timeout_ms > 0) {
            (void)meters_turn_to(recorder_meters(worker->report), BUSY_IDLE);
            status = consumer_poll(worker->inputs.consumer, timeout_ms, &event, error);
            now_tick(&worker->now);
        }
    }
    if (status == STATUS_RETRY) {
        if (worker->now.us - worker->inputs.trouble_us >= 1000000) {
            worker->inputs.trouble_us = worker->now.us;
            log_warn("consumer", "%s", error->text);
        }
        now_sleep(&worker->now, 100);
        return STATUS_OK;
    }
    return status == STATUS_OK ? take_event(worker, &event, error) : status;
}

/* ---- What is done beside records ---- */

/* What happens in a task because time has passed, or because another task has come further. */
static enum status advance_task(struct worker *worker, struct grant *grant, struct error *error)
{
    enum status status = watermark_advance(grant) ? transaction_touch(worker, grant, error)
                                                  : ending_add_position(worker, grant, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = unit_run_timers(worker, grant, error);
    if (status == STATUS_OK && worker->options.close_windows) {
        status = ending_close_windows(worker, grant, error);
    }
    if (status == STATUS_OK && grant->input_count > 1) {
        status = drain_task(worker, grant, error);
    }
    return status;
}

static enum status advance_tasks(struct worker *worker, struct error *error)
{
    ensure(!inputs_leaving(&worker->inputs));
    if (worker->inputs.membership == MEMBERSHIP_OFFERED) {
        return STATUS_OK; /* nothing can be committed before the answer */
    }
    enum status status = STATUS_OK;
    for (struct grant *grant = worker->grants; grant != NULL && status == STATUS_OK;
         grant = grant->next) {
        status = grant->state == GRANT_RUNNING ? advance_task(worker, grant, error) : STATUS_OK;
    }
    return status;
}

/* Nobody reads repartition records below the committed offset again. A failure is a log line. */
static void delete_read_records(struct worker *worker)
{
    if (worker->now.us - worker->deleted_us < DELETE_RECORDS_MS * INT64_C(1000) ||
        worker->recovery.unready_us != 0) {
        return;
    }
    worker->deleted_us = worker->now.us;
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        for (size_t i = 0; i < grant->input_count; i++) {
            const struct input *input = &grant->inputs[i];
            struct error error;
            if (worker->graph->nodes[input->node].kind == GRAPH_REPARTITION &&
                grant->state == GRANT_RUNNING && input->committed > 0 &&
                broker_delete_records(worker->options.broker, input->topic, input->partition,
                                      input->committed, &error) != STATUS_OK) {
                log_warn("task", "records of %s are not deleted: %s", input->topic, error.text);
                return; /* the others wait for the next time, not for this broker */
            }
        }
    }
    now_tick(&worker->now);
}

enum status worker_guard_keys(struct worker *worker, struct error *error)
{
    bool watched = false;
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (grant->keys != NULL && grant->state == GRANT_RUNNING) {
            key_watch_step(grant->keys, grant->sequence, grant_caught_up(grant), worker->now.us);
            watched = true;
        }
    }
    return watched ? key_guard_compare(worker->options.key_guard, worker->now.us, error)
                   : STATUS_OK;
}

/* ---- The loop ---- */

/* Commits what is due although no record came. */
static enum status commit_idle(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE ||
           worker->outputs.transaction.state == TRANSACTION_OPEN);
    enum status status = STATUS_OK;
    if (worker->outputs.transaction.state == TRANSACTION_OPEN &&
        (idle_commit_due(worker) || transaction_due(worker) || transaction_old(worker))) {
        status = transaction_commit(worker, error);
        worker->outputs.growth = 1;
    } else if (worker->outputs.transaction.state == TRANSACTION_IDLE) {
        status = worker_guard_keys(worker, error);
    }
    if (status == STATUS_OK) {
        status = transaction_flush_stores(worker, false, error);
    }
    return status;
}

static enum status loop_once(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE ||
           worker->outputs.transaction.state == TRANSACTION_OPEN);
    bool idle = false;
    recorder_heartbeat(worker->report, worker->now.us);
    recorder_set_state(worker->report, worker->inputs.membership == MEMBERSHIP_OWNED
                                           ? THREAD_RUNNING
                                           : THREAD_WAITING);
    if (worker->inputs.membership == MEMBERSHIP_REVOKED) {
        return group_revoked(worker, error);
    }
    if (worker->inputs.membership == MEMBERSHIP_LOST) {
        return group_lost(worker, error);
    }
    bool step = recovery_needed(worker) && worker->now.us >= worker->recovery.next_us;
    if (step && !worker->recovery.poll_first) {
        int64_t began_us = worker->now.us;
        enum status status = recovery_step(worker, error);
        if (status != STATUS_OK) {
            worker->recovery.poll_first = true; /* only a poll tells that the assignment was lost */
            return status;
        }
        worker->recovery.ended_us = worker->now.us;
        /* Now records get as much time. If there are none, the next poll returns soon. */
        worker->recovery.next_us =
            worker_has(worker, GRANT_RUNNING) ? 2 * worker->now.us - began_us : 0;
    }
    worker->recovery.poll_first = false;
    enum status status = poll(worker, &idle, error);
    if (status == STATUS_OK && (idle || worker->timers_us + 1000 < worker->now.us)) {
        worker->timers_us = worker->now.us;
        watermarks_fetch(worker->watermarks, worker->grants);
        status = advance_tasks(worker, error);
    }
    delete_read_records(worker); /* also if the worker is never idle */
    if (status == STATUS_OK && idle) {
        status = commit_idle(worker, error);
        if (status == STATUS_OK && !recovery_needed(worker)) {
            status = ending_step(worker, error);
        }
    }
    return status;
}

/* Finishes or aborts what is open, closes all; the error of a failed run stays as it is. */
static enum status finish(struct worker *worker, bool commit, struct error *error)
{
    ensure(worker->outputs.transaction.state != TRANSACTION_DECIDED);
    enum status status = STATUS_OK;
    if (commit && worker->outputs.transaction.state == TRANSACTION_OPEN &&
        worker->inputs.membership != MEMBERSHIP_LOST && atomic_load(worker->now.stop) < 2) {
        status = transaction_commit(worker, error);
    }
    if (status == STATUS_OK && commit && !recovery_needed(worker) &&
        atomic_load(worker->now.stop) < 2) {
        status = ending_commit_positions(worker, error);
    }
    if (status == STATUS_OK && commit) {
        status = transaction_flush_stores(worker, true, error);
    }
    if (status != STATUS_OK) {
        log_warn("worker", "the last transaction is dropped, it will be done again: %s",
                 error->text);
    }
    if (worker->done && worker->outputs.producer != NULL && worker->outputs.producer->gap_us > 0) {
        /* The broker writes its markers after it has answered: whoever reads when --until-end has
           ended should find all of the last transaction. */
        int64_t readable_us = worker->outputs.transaction.committed_us + MARKERS_US;
        now_sleep(&worker->now,
                  readable_us > worker->now.us ? (readable_us - worker->now.us + 999) / 1000 : 0);
    }
    (void)transaction_abort(worker);
    group_close_grants(worker);
    consumer_close(worker->inputs.consumer);
    producer_close(worker->outputs.producer);
    worker->inputs.consumer = NULL;
    worker->outputs.producer = NULL;
    return STATUS_OK;
}

enum status worker_run(struct worker *worker, struct error *error)
{
    ensure(worker->grants == NULL && worker->inputs.consumer == NULL &&
           worker->outputs.producer == NULL);
    now_tick(&worker->now);
    worker->recovery.unready_us = worker->now.us;
    enum status status = recovery_open_handles(worker, error);
    while (status == STATUS_OK && !now_stopping(&worker->now) && !worker->done) {
        status = loop_once(worker, error);
        if (status != STATUS_OK) {
            struct error cause = *error;
            status = recovery_begin(worker, &cause, error);
        }
    }
    struct error last;
    recorder_heartbeat(worker->report, 0);
    (void)finish(worker, status == STATUS_OK, &last);
    (void)meters_turn_to(recorder_meters(worker->report), BUSY_IDLE);
    return status;
}

void worker_create(const struct worker_options *options, struct worker **out)
{
    ensure(options->program->graph != NULL && options->stop != NULL && options->recorder != NULL);
    struct worker *worker = memory_allocate(sizeof *worker);
    const struct config *config = options->program->config;
    const struct graph *graph = options->program->graph;
    worker->options = *options;
    worker->now = (struct now){.clock = options->clock, .stop = options->stop};
    worker->config = config;
    worker->graph = graph;
    random_init(&worker->random, options->seed);
    worker->report = options->recorder;
    arena_init(&worker->outputs.transaction.arena, 4 << 20);
    worker->outputs.transaction.pending_tail = &worker->outputs.transaction.pending;
    worker->watermarks = watermarks_create(&worker->options, &worker->now);
    worker->outputs.numbers = memory_allocate(graph->topic_count * sizeof *worker->outputs.numbers);
    worker->outputs.partitions =
        memory_allocate(graph->topic_count * sizeof *worker->outputs.partitions);
    worker->outputs.unit_limit = (uint64_t)config->commit.records;
    worker->outputs.growth = 1;
    worker->judged.policy = error_policy_create("task", worker->report);
    (void)snprintf(worker->transactional_id, sizeof worker->transactional_id, "%s/%s/%" PRIu32,
                   config->application, config->instance, options->index);
    (void)snprintf(worker->instance_id, sizeof worker->instance_id, "%s-%" PRIu32, config->instance,
                   options->index);
    *out = worker;
}

void worker_destroy(struct worker *worker)
{
    if (worker == NULL) {
        return;
    }
    ensure(worker->grants == NULL && worker->inputs.consumer == NULL &&
           worker->outputs.producer == NULL);
    watermarks_destroy(worker->watermarks);
    arena_finish(&worker->outputs.transaction.arena);
    judged_finish(&worker->judged);
    free(worker->outputs.transaction.timers);
    free(worker->outputs.numbers);
    free(worker->outputs.partitions);
    free(worker->inputs.slots);
    free(worker->judged.policy);
    free(worker);
}
