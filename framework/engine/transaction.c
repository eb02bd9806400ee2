/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Transaction: the commit of a worker, all steps of docs/protocol.md but step 2 (unit.c).
 *
 * Invariants
 *  T1. Outputs, changelog records, stamps and offsets of a unit are in one broker transaction or in
 *      none.
 *  T2. Offsets are sent after every record has been acknowledged, never before.
 *  T3. The offsets of every input of every touched task are sent, changed or not; a transaction
 *      without offsets is never committed.
 *  T4. A store learns of a transaction only after a definite OK. A time-out is neither yes nor no:
 *      the same call is resumed until an answer or until the broker must have decided, then
 *      recovery reads what is.
 *  T5. No epoch begins a transaction after one of its requests was answered by a time-out or a
 *      broken connection: the producer is retired first.
 *  T6. A commit happens under the assignment under which its transaction began: any assignment,
 *      revocation (other than the one being answered) or loss since then aborts it.
 *
 *          touch          flush            send_offsets         commit OK           stores
 *   IDLE --------> OPEN --------> FLUSHED --------------> OFFERED --------> DECIDED --------> IDLE
 *     ^             |                |                       |
 *     +-------------+----------------+-----------------------+
 *                    transaction_abort
 *
 * From DECIDED it always goes on: a store that fails there is behind the log, and recovery replays
 * it.
 *
 * What a task changed goes to its changelog partition as one record a key, with absolute values.
 * The first record of the transaction there names the transactional id in a header. The stamp is
 * the last, and is sent also when no store changed.
 */
#include "base/log.h"
#include "engine/partitioners.h"
#include "engine/parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const bool legal[TRANSACTION_STATE_COUNT][TRANSACTION_STATE_COUNT] = {
    [TRANSACTION_IDLE] = {[TRANSACTION_OPEN] = true},
    [TRANSACTION_OPEN] = {[TRANSACTION_FLUSHED] = true, [TRANSACTION_IDLE] = true},
    [TRANSACTION_FLUSHED] = {[TRANSACTION_OFFERED] = true, [TRANSACTION_IDLE] = true},
    [TRANSACTION_OFFERED] = {[TRANSACTION_DECIDED] = true, [TRANSACTION_IDLE] = true},
    [TRANSACTION_DECIDED] = {[TRANSACTION_IDLE] = true},
};

static void set_state(struct transaction *transaction, enum transaction_state state)
{
    static const char *const names[] = {"idle", "open", "flushed", "offered", "decided"};
    ensure(legal[transaction->state][state]);
    log_debug("transaction", "%s -> %s", names[transaction->state], names[state]);
    transaction->state = state;
}
enum status transaction_touch(struct worker *worker, struct grant *grant, struct error *error)
{
    struct transaction *transaction = &worker->outputs.transaction;
    if (transaction->state == TRANSACTION_IDLE) {
        ensure(worker->outputs.ready);
        enum status status = producer_begin(worker->outputs.producer, error);
        if (status != STATUS_OK) {
            return status;
        }
        set_state(transaction, TRANSACTION_OPEN);
        transaction->opened_us = worker->now.us;
        transaction->pending_tail = &transaction->pending;
    }
    ensure(transaction->state == TRANSACTION_OPEN);
    grant->touched = true;
    return STATUS_OK;
}
/* ---- The changelog ---- */

static enum status send_changelog(struct worker *worker, struct task *task, struct bytes key,
                                  struct bytes value, bool first, bool begins, struct error *error)
{
    ensure(task->stateful && key.size > 0);
    const struct header headers[] = {{CHANGELOG_HEADER, bytes_of(worker->transactional_id)},
                                     {CHANGELOG_BEGINS, bytes_of("1")}};
    struct broker_output output = {
        .topic = worker->outputs.numbers[task->sub->changelog_topic],
        .partition = task->partition,
        .key = key,
        .value = value,
        .headers = first ? headers : headers + 1,
        .header_count = (first ? 1U : 0U) + (begins ? 1U : 0U),
        .timestamp_ms = now_wall_ms(&worker->now),
        .origin = ORIGIN_NONE,
    };
    return outputs_send(worker, &output, error);
}

static enum status send_stamp(struct worker *worker, struct grant *grant, uint32_t count,
                              uint32_t checksum, struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->input_count > 0);
    struct stamp stamp = {
        .application = worker->config->application,
        .transactional_id = worker->transactional_id,
        .sequence = grant->sequence + 1,
        .record_count = count,
        .checksum = checksum,
        .offset_count = replacement_done(grant->replacement) ? (uint32_t)grant->input_count : 0,
    };
    if (grant->sequence == 0) {
        random_uuid(&worker->random, stamp.incarnation);
    } else {
        struct stamp last;
        enum status status = stamp_decode(grant->position.stamp, &task->arena, &last, error);
        if (status != STATUS_OK) {
            return status;
        }
        memcpy(stamp.incarnation, last.incarnation, sizeof stamp.incarnation);
    }
    struct stamp_offset *offsets = arena_take(&task->arena, grant->input_count * sizeof *offsets);
    for (size_t i = 0; i < grant->input_count; i++) {
        const struct input *input = &grant->inputs[i];
        offsets[i] = (struct stamp_offset){input->topic, input->partition, input->next};
    }
    stamp.offsets = offsets;
    watermark_save(grant, &stamp);
    grant->sent_records = count;
    grant->sent_stamp.size = 0;
    stamp_encode(&grant->sent_stamp, &stamp);
    struct buffer key = {0};
    stamp_key(&key, stamp.sequence);
    enum status status =
        send_changelog(worker, task, (struct bytes){key.data, key.size},
                       (struct bytes){grant->sent_stamp.data, grant->sent_stamp.size}, count == 0,
                       grant->chosen || grant->replacement != NULL, error);
    buffer_finish(&key);
    return status;
}

/* All that the task changed, then its stamp: the last changelog record of the transaction. */
static enum status publish_changes(struct worker *worker, struct grant *grant, struct error *error)
{
    struct task *task = grant->task;
    ensure(task->stateful && grant->touched && task->doom == STATUS_OK);
    uint32_t count = 0;
    uint32_t checksum = 0;
    struct buffer key = {0};
    enum status status =
        grant->state == GRANT_RUNNING ? key_watch_mark(grant->keys, error) : STATUS_OK;
    for (size_t i = 0; i < task->changes.count && status == STATUS_OK; i++) {
        const struct change *change = &task->changes.items[i];
        if (!change->dirty) {
            continue;
        }
        key.size = 0;
        changelog_key(&key, task->tables[change->table].name, change->key);
        struct bytes record_key = {key.data, key.size};
        status = send_changelog(worker, task, record_key, change->value, count == 0, false, error);
        checksum = changelog_checksum(checksum, record_key, change->value);
        count += 1;
    }
    buffer_finish(&key);
    return status == STATUS_OK ? send_stamp(worker, grant, count, checksum, error) : status;
}

/* ---- Commit ---- */

static enum status flush(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_OPEN);
    int64_t deadline_us =
        worker->now.us + worker->config->broker.transaction_timeout_ms * INT64_C(1000);
    for (;;) {
        enum status status = producer_flush(worker->outputs.producer, 100, error);
        if (status == STATUS_BAD_RECORD) {
            uint64_t origin = ORIGIN_NONE;
            ensure(producer_refused(worker->outputs.producer, &origin, error));
            return outputs_refused(worker, origin, false, error);
        }
        now_tick(&worker->now);
        if (status != STATUS_RETRY || worker->now.us > deadline_us) {
            if (status == STATUS_RETRY) {
                error->status = STATUS_ABORT;
            }
            return status == STATUS_RETRY ? STATUS_ABORT : status;
        }
    }
}

/* The number of the state that belongs to the offsets of this transaction. */
static int64_t next_sequence(const struct grant *grant)
{
    ensure(grant->touched);
    return !grant->task->stateful                 ? OWNER_NO_SEQUENCE
           : replacement_done(grant->replacement) ? (int64_t)grant->sequence + 1
                                                  : replacement_sequence(grant->replacement);
}

static enum status send_offsets(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_FLUSHED);
    struct broker_offset *offsets = NULL;
    size_t count = 0;
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        for (size_t i = 0; grant->touched && i < grant->input_count; i++) {
            const struct input *input = &grant->inputs[i];
            ensure(input->next >= 0);
            offsets = memory_resize(offsets, (count + 1) * sizeof *offsets);
            offsets[count] =
                (struct broker_offset){input->topic, input->partition, input->next, ""};
            if (grant->replacement != NULL && grant_was_reset(grant)) {
                memcpy(offsets[count].metadata, OWNER_RESET, sizeof OWNER_RESET);
            } else if (watermark_publish(grant, input, worker->transactional_id,
                                         next_sequence(grant), offsets[count].metadata,
                                         error) != STATUS_OK) {
                free(offsets);
                return error->status;
            } else {
                partitioners_note(&worker->graph->topics[input->index], offsets[count].metadata);
            }
            count += 1;
        }
    }
    ensure(count > 0); /* T3 */
    enum status status = producer_send_offsets(worker->outputs.producer, worker->inputs.consumer,
                                               offsets, count, error);
    int64_t deadline_us =
        worker->now.us + worker->config->broker.transaction_timeout_ms * INT64_C(1000);
    while (status == STATUS_RETRY && worker->now.us < deadline_us) {
        now_sleep(&worker->now, 5);
        if (atomic_load(worker->now.stop) >= 2) {
            break;
        }
        status = producer_send_offsets(worker->outputs.producer, worker->inputs.consumer, offsets,
                                       count, error);
    }
    free(offsets);
    return status;
}

/* Where the stamp of a task lies that this transaction has sent. */
static int64_t stamp_offset_of(const struct worker *worker, const struct task *task)
{
    return producer_last_offset(worker->outputs.producer,
                                worker->outputs.numbers[task->sub->changelog_topic],
                                task->partition);
}

/* A changelog that was made anew while the application runs would hold the changes of this
   transaction alone and yet look whole. It is noticed before the commit, because the kept state can
   still be proved right then. */
static enum status check_changelogs(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_FLUSHED);
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (!grant->touched || !grant->task->stateful) {
            continue;
        }
        int64_t first = stamp_offset_of(worker, grant->task) - grant->sent_records;
        if (first < grant->position.next) {
            return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                             "changelog %s was made anew while the application runs: its next "
                             "offset is %" PRId64 ", not %" PRId64
                             " or later. Nothing was committed to it; start the application again",
                             grant->task->sub->changelog, first, grant->position.next);
        }
    }
    return STATUS_OK;
}

/* T4. Repeats the call until there is a definite answer. At the latest the broker decides after the
   time-out of the transaction and its own scan; then recovery reads what became of it. */
static enum status decide(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_OFFERED);
    int64_t deadline_us =
        worker->now.us + (worker->config->broker.transaction_timeout_ms + 10000) * INT64_C(1000);
    for (;;) {
        enum status status = producer_commit(worker->outputs.producer, 1000, error);
        if (status != STATUS_RETRY) {
            return status;
        }
        now_tick(&worker->now);
        if (worker->now.us > deadline_us) {
            error->status = STATUS_FATAL; /* the outcome is open: the producer is not used again */
            return STATUS_FATAL;
        }
    }
}

static enum status apply(struct worker *worker, struct grant *grant, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_DECIDED && grant->sent_stamp.size > 0);
    int64_t stamp_offset = stamp_offset_of(worker, grant->task);
    ensure(stamp_offset >= grant->position.next); /* check_changelogs */
    struct buffer swap = grant->position_stamp;
    grant->position_stamp = grant->sent_stamp;
    grant->sent_stamp = swap;
    grant->position = (struct position){
        .next = stamp_offset + 1,
        .head_ms = now_wall_ms(&worker->now),
        .stamp = {grant->position_stamp.data, grant->position_stamp.size},
    };
    grant->sequence += 1;
    grant->chosen = false;
    enum status status = task_begin_writing(grant->task, error);
    return status == STATUS_OK ? grant_put_position(grant, true, error) : status;
}

/* Commits the store of a task, or leaves it open while flush_interval lasts and it is not full. */
static enum status flush_store(struct worker *worker, struct grant *grant, bool now,
                               struct error *error)
{
    struct task *task = grant->task;
    ensure(task->stateful && task->store != NULL);
    int64_t interval_us = worker->config->state.flush_interval_ms * INT64_C(1000);
    now = now || task_is_full(task) || worker->now.us - grant->flushed_us >= interval_us;
    if (!task->writing || !now) {
        return STATUS_OK;
    }
    enum status status = store_commit(task->store, error);
    task->writing = false;
    grant->flushed_us = worker->now.us;
    if (status == STATUS_OK && store_nearly_full(task->store)) {
        status = store_grow(task->store, error);
    }
    return status;
}

enum status transaction_flush_stores(struct worker *worker, bool all, struct error *error)
{
    ensure(worker->outputs.transaction.state != TRANSACTION_DECIDED);
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (grant->task->writing && !grant->touched && grant->state == GRANT_RUNNING) {
            enum status status = flush_store(worker, grant, all, error);
            if (status != STATUS_OK) {
                (void)task_store_failed(grant->task, error);
                return status;
            }
        }
    }
    return STATUS_OK;
}

/* With a backlog each transaction may change most pages of every store. Then the stores take turns:
   each commits after every fourth transaction. So a kill finds some with little to replay. */
static bool waits_for_turn(const struct worker *worker, const struct grant *grant, uint64_t turn)
{
    enum { TURNS = 4 };
    const struct task *task = grant->task;
    return grant->state == GRANT_RUNNING && !worker->config->state.flush_interval_given &&
           turn % TURNS != 0 && !task_is_full(task) &&
           store_rewrites(task->store, TURNS * (task->unflushed + task->changes.count));
}

/* After the definite OK. A store that fails here is behind the log, which is what recovery
   repairs; the others go on to their end first. */
static enum status apply_all(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_DECIDED);
    enum status result = STATUS_OK;
    uint64_t turn = worker->outputs.commits++;
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        turn += grant->task->stateful;
        if (!grant->touched) {
            continue;
        }
        struct error failure;
        enum status status = STATUS_OK;
        if (grant->task->stateful) {
            status = apply(worker, grant, &failure);
            if (status == STATUS_OK && !waits_for_turn(worker, grant, turn)) {
                status = flush_store(worker, grant, false, &failure);
            }
        }
        for (size_t i = 0; i < grant->input_count; i++) {
            grant->inputs[i].committed = grant->inputs[i].next;
        }
        grant_count(grant);
        grant_tell(grant);
        watermark_report(grant);
        task_committed(grant->task);
        grant->changes_counted = 0;
        grant->touched = false;
        if (status != STATUS_OK) {
            (void)task_store_failed(grant->task, &failure);
        }
        if (status != STATUS_OK && result == STATUS_OK) {
            result = status;
            *error = failure;
        }
    }
    return result;
}

static void reset(struct worker *worker)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE);
    struct transaction *transaction = &worker->outputs.transaction;
    transaction->units = 0;
    transaction->size = 0;
    transaction->sent_us = 0;
    transaction->pending = NULL;
    transaction->pending_tail = &transaction->pending;
    transaction->timer_count = 0;
    transaction->judged = NULL;
    arena_reset(&transaction->arena);
}

/* T5: a late request of the old epoch could end a later transaction of it (KAFKA-17754). */
static enum status retire_if_suspect(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE);
    if (!producer_suspect(worker->outputs.producer)) {
        return STATUS_OK;
    }
    log_warn("transaction", "a request was answered late or not at all: new producer id=%s",
             worker->transactional_id);
    enum status status = outputs_open(worker, error);
    int64_t deadline_us = worker->now.us + 30 * INT64_C(1000000);
    while (status == STATUS_OK && !worker->outputs.ready) {
        status = outputs_ready(worker, 100, error);
        now_tick(&worker->now);
        if (status == STATUS_RETRY && worker->now.us < deadline_us && !now_stopping(&worker->now)) {
            status = STATUS_OK;
        }
    }
    return status;
}

/* From step 3 to step 6: the definite OK. */
static enum status commit_at_broker(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_OPEN);
    struct transaction *transaction = &worker->outputs.transaction;
    enum status status = outputs_send_pending(worker, error);
    for (struct grant *grant = worker->grants; grant != NULL && status == STATUS_OK;
         grant = grant->next) {
        if (grant->touched) {
            watermark_prepare_commit(grant);
        }
        if (grant->touched && grant->task->stateful) {
            ensure(grant->task->doom == STATUS_OK);
            status = publish_changes(worker, grant, error);
        }
    }
    status = status == STATUS_OK ? flush(worker, error) : status;
    if (status != STATUS_OK) {
        return status;
    }
    set_state(transaction, TRANSACTION_FLUSHED);
    if (worker->inputs.membership == MEMBERSHIP_LOST ||
        worker->inputs.membership == MEMBERSHIP_OFFERED ||
        !consumer_owns(worker->inputs.consumer)) {
        return error_set(error, STATUS_ABORT, ERROR_NOT_OWNER,
                         "the assignment was lost while a transaction was open");
    }
    status = check_changelogs(worker, error);
    status = status == STATUS_OK ? send_offsets(worker, error) : status;
    if (status != STATUS_OK) {
        return status;
    }
    set_state(transaction, TRANSACTION_OFFERED);
    if (worker->inputs.membership == MEMBERSHIP_LOST || !consumer_owns(worker->inputs.consumer)) {
        return error_set(error, STATUS_ABORT, ERROR_NOT_OWNER,
                         "the assignment was lost while a transaction was open");
    }
    status = decide(worker, error);
    if (status == STATUS_OK) {
        set_state(transaction, TRANSACTION_DECIDED);
    }
    return status;
}

/* Ends a back-off and loosens rule 10. A claim is no progress: what failed comes after it. */
static void note_progress(struct worker *worker)
{
    ensure(worker->outputs.unit_limit > 0);
    if (worker->outputs.transaction.units > 0) {
        uint64_t limit = (uint64_t)worker->config->commit.records;
        worker->outputs.unit_limit =
            worker->outputs.unit_limit >= limit / 2 ? limit : worker->outputs.unit_limit * 2;
        if (worker->outputs.growth < worker->config->commit.growth) {
            worker->outputs.growth += 1;
        }
        worker->recovery.backoff_ms = 0;
        worker->recovery.fenced.count = 0;
    }
}

enum status transaction_commit(struct worker *worker, struct error *error)
{
    struct transaction *transaction = &worker->outputs.transaction;
    ensure(transaction->state == TRANSACTION_OPEN);
    int before = meters_turn_to(recorder_meters(worker->report), BUSY_COMMIT);
    now_tick(&worker->now);
    int64_t began_us = worker->now.us;
    enum status status = worker_guard_keys(worker, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = transaction_flush_stores(worker, false, error);
    status = status == STATUS_OK ? commit_at_broker(worker, error) : status;
    if (status != STATUS_OK) {
        return status;
    }
    now_tick(&worker->now);
    log_debug("transaction", "committed units=%" PRIu64 " ms=%.1f", transaction->units,
              (double)(worker->now.us - transaction->opened_us) / 1000);
    status = apply_all(worker, error);
    set_state(transaction, TRANSACTION_IDLE);
    if (transaction->judged != NULL && !transaction->judged->stays) {
        judged_forget(&worker->judged, transaction->judged);
    }
    note_progress(worker);
    reset(worker);
    transaction->committed_us = worker->now.us;
    transaction->gap_until_us = worker->now.us + worker->outputs.producer->gap_us;
    recorder_commit(worker->report, now_wall_ms(&worker->now), worker->now.us - began_us);
    (void)meters_turn_to(recorder_meters(worker->report), before);
    return status == STATUS_OK ? retire_if_suspect(worker, error) : status;
}

bool transaction_abort(struct worker *worker)
{
    struct transaction *transaction = &worker->outputs.transaction;
    bool usable = true;
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (grant->state == GRANT_RUNNING) {
            task_keep_committed(grant->task);
        }
        grant_abort(grant);
    }
    ensure(transaction->state != TRANSACTION_DECIDED); /* transaction_commit goes on to IDLE */
    if (transaction->state != TRANSACTION_IDLE) {
        struct error error;
        enum status status = STATUS_RETRY;
        int64_t deadline_us = worker->now.us + 5 * INT64_C(1000000);
        while (status == STATUS_RETRY && worker->now.us < deadline_us) {
            status = producer_abort(worker->outputs.producer, 1000, &error);
            now_tick(&worker->now);
        }
        usable = status == STATUS_OK && !producer_suspect(worker->outputs.producer);
        transaction->gap_until_us = worker->now.us + worker->outputs.producer->gap_us;
        set_state(transaction, TRANSACTION_IDLE);
        recorder_add(worker->report, COUNTER_ABORTS, 1);
    }
    recorder_abort(worker->report);
    reset(worker);
    return usable;
}

bool transaction_old(const struct worker *worker)
{
    const struct transaction *transaction = &worker->outputs.transaction;
    return transaction->sent_us != 0 &&
           worker->now.us - transaction->sent_us >
               worker->config->broker.transaction_timeout_ms * INT64_C(500);
}

/* A commit is a pause, and many changes of a key cost no more than one. So transactions grow while
   there is always a next record: then nobody waits for the newest results. */
bool transaction_due(const struct worker *worker)
{
    const struct transaction *transaction = &worker->outputs.transaction;
    const struct outputs *outputs = &worker->outputs;
    bool whole = outputs->unit_limit == (uint64_t)worker->config->commit.records;
    return transaction->state == TRANSACTION_OPEN &&
           (transaction->units >= outputs->unit_limit * (whole ? (uint64_t)outputs->growth : 1) ||
            transaction->size >= worker->config->commit.size ||
            worker->now.us - transaction->opened_us >=
                worker->config->commit.interval_ms * outputs->growth * INT64_C(1000));
}
