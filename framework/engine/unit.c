/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Unit: runs one record or one timer of a task to its end. If it is clean, its outputs go to the
 * transaction. If it is bad, the operator's policy decides. A commit follows if one is due.
 *
 * Invariants
 *  U1. A unit is judged once: clean (its outputs go to the transaction), or bad (undone, then
 *      retries, then the policy of the node that failed: its only output may be a dead letter).
 *  U2. Timers that a record makes due run before it; those set in the past right after the unit
 *      that set them.
 *  U3. Nothing is called in a transaction older than half its time-out (rule 10): it is committed
 *      first.
 *  U4. A unit whose output the broker refused, or that was too slow three times, is bad without
 *      being called again. One that was slow once, or asked to be run later, begins a transaction
 *      of its own: the broker's clock starts after its callback, and what came before does not
 *      wait. Both are committed before another unit begins.
 */
#include "base/log.h"
#include "engine/parts.h"
#include "topology/source_time.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { PLACE_SIZE = 512 };

/* Where a unit is, in words. */
static const char *place_of(const struct unit *unit, char place[PLACE_SIZE])
{
    const struct grant *grant = unit->grant;
    if (unit->input == UINT32_MAX) {
        (void)snprintf(place, PLACE_SIZE, "a timer of task %s", grant->task->name);
    } else {
        (void)snprintf(place, PLACE_SIZE, "topic %s partition %" PRId32 " offset %" PRId64,
                       grant->inputs[unit->input].topic, grant->task->partition, unit->offset);
    }
    return place;
}

/* ---- Judging ---- */

/* A bad unit. */
struct bad {
    const struct unit *unit;
    const leat_record *record; /* NULL: a timer's unit */
    bool refused;              /* it was not called: see judged->bad */
};

static void write_letter(struct worker *worker, const struct bad *bad, const struct error *why)
{
    struct task *task = bad->unit->grant->task;
    const struct judged *judged = judged_find(&worker->judged, bad->unit);
    ensure(judged != NULL || !bad->refused);
    const struct letter letter = {
        .record = bad->record,
        .node = bad->refused ? GRAPH_NONE : task->failed_node,
        .why = why,
        .attempts = !bad->refused      ? worker->judged.retries + 1
                    : judged->late > 0 ? judged->late
                                       : 1,
        .omit = judged == NULL ? 0 : judged->cut,
    };
    letter_stage(task, &letter);
}

/* The node that refused a bad unit; the one that read it if no callback did. */
static uint32_t blamed_node(const struct bad *bad)
{
    const struct grant *grant = bad->unit->grant;
    uint32_t input = bad->unit->input == UINT32_MAX ? 0 : bad->unit->input;
    return bad->refused ? grant->inputs[input].node : grant->task->failed_node;
}

/* The policy of a bad unit, after its retries. STATUS_OK: go on without it; its dead letter, if it
   gets one, is staged. */
static enum status policy(struct worker *worker, const struct bad *bad, struct error *error)
{
    ensure(error->status == STATUS_BAD_RECORD);
    char place[PLACE_SIZE];
    (void)place_of(bad->unit, place);
    const struct config_operator *failed =
        bad->refused ? NULL : letter_operator(bad->unit->grant->task);
    uint32_t node = blamed_node(bad);
    enum config_on_error on_error = failed == NULL ? worker->config->on_error : failed->on_error;
    if (on_error != CONFIG_ON_ERROR_FAIL) {
        error_policy_report(worker->judged.policy, on_error, node, place, error->text,
                            worker->now.us, now_wall_ms(&worker->now));
        if (on_error == CONFIG_ON_ERROR_DEAD_LETTER) {
            write_letter(worker, bad, error);
        }
        return STATUS_OK;
    }
    struct error why = *error;
    if (worker->outputs.transaction.state == TRANSACTION_OPEN &&
        worker->outputs.transaction.units > 0) {
        /* Keeps what was done before the bad record. If that fails, the next run does it. */
        struct error ignored;
        (void)transaction_commit(worker, &ignored);
    }
    error_set(error, STATUS_FATAL, ERROR_OPERATOR,
              "%s: %.250s; to go on without such records set \"on_error\" to \"skip\" or "
              "\"dead_letter\" %s%s%s",
              place, why.text, failed == NULL ? "in the topology file" : "on operator \"",
              failed == NULL ? "" : failed->name, failed == NULL ? "" : "\"");
    return STATUS_FATAL;
}

/* Whether a bad unit is to be run again (`retries`), after its `backoff`. False with a status other
   than OK: what was done before it could not be committed, or a stop leaves it to the next run. */
static bool retry_unit(struct worker *worker, struct task *task, enum status *status,
                       struct error *error)
{
    ensure(worker->judged.retries >= 0 && task->failed);
    const struct config_operator *failed = letter_operator(task);
    *status = STATUS_OK;
    if (failed == NULL || worker->judged.retries >= failed->retries) {
        return false;
    }
    if (now_stopping(&worker->now)) {
        *status = error_set(error, STATUS_RETRY, ERROR_STOPPED,
                            "stopped before a bad record was tried for the last time");
        return false;
    }
    worker->judged.retries += 1;
    recorder_count(worker->report, task->failed_node, METER_RETRIES, 1);
    recorder_error(worker->report, RECENT_RETRIED, task->failed_node, now_wall_ms(&worker->now),
                   error->text);
    log_info("task", "retry %d of %" PRId64 ": %s", worker->judged.retries, failed->retries,
             error->text);
    if (worker->outputs.transaction.state == TRANSACTION_OPEN &&
        worker->outputs.transaction.units > 0) {
        *status =
            transaction_commit(worker, error); /* what is done does not wait for the back-off */
    }
    int before = meters_turn_to(recorder_meters(worker->report), BUSY_IDLE);
    now_sleep(&worker->now, failed->backoff_ms);
    (void)meters_turn_to(recorder_meters(worker->report), before);
    return *status == STATUS_OK;
}

/* Whether a commit must come before this unit. Else its failure may undo what was done before. */
static bool must_begin(const struct worker *worker, const struct judged *judged)
{
    return judged != NULL && !judged->bad && worker->outputs.transaction.units > 0;
}

/* A call that took longer than callback_timeout is undone; the third one makes the unit bad. */
static enum status judge_late(struct worker *worker, struct judged *judged, int64_t took_ms,
                              struct error *error)
{
    ensure(!judged->bad);
    judged->late += 1;
    judged->bad = judged->late == 3;
    error_set(error, STATUS_RETRY, ERROR_SLOW,
              "a callback of task %s took %" PRId64 " ms, callback_timeout is %" PRId64
              " ms (time %d of 3)",
              judged->task, took_ms, worker->config->callback_timeout_ms, judged->late);
    judged->error = *error;
    return STATUS_RETRY;
}

/* A call that may have outlived its transaction (U3). */
static void warn_slow(const struct worker *worker, const struct unit *unit, int64_t took_ms)
{
    char place[PLACE_SIZE];
    log_warn("task",
             "%s: a callback took %" PRId64 " ms, broker.transaction_timeout is %" PRId64
             " ms. If the transaction is lost, the callback runs once more. To avoid that, set "
             "broker.transaction_timeout to more than twice what the callback takes",
             place_of(unit, place), took_ms, worker->config->broker.transaction_timeout_ms);
}

/* U4. For every unit, also a bad one that was not called. `status` is what the call returned. */
static enum status judge_call(struct worker *worker, const struct unit *unit, int64_t began_us,
                              enum status status, struct error *error)
{
    int64_t took_ms = (worker->now.us - began_us) / 1000;
    bool late = took_ms > worker->config->callback_timeout_ms;
    bool slow = late || took_ms > worker->config->broker.transaction_timeout_ms / 2;
    bool retry = status == STATUS_RETRY && error->code == ERROR_OPERATOR;
    struct judged *judged = judged_find(&worker->judged, unit);
    if (judged == NULL && !slow && !retry) {
        return status;
    }
    if (judged == NULL && slow && !late) {
        warn_slow(worker, unit, took_ms);
    }
    judged = judged_note(&worker->judged, unit, &worker->random);
    judged->stays = slow && unit->grant->task->tick != NULL;
    worker->outputs.transaction.judged = judged;
    unit->grant->task->commit_requested = true;
    return late && status == STATUS_OK ? judge_late(worker, judged, took_ms, error) : status;
}

/* ---- Units ---- */

static enum status commit_old(struct worker *worker, struct error *error)
{
    return transaction_old(worker) ? transaction_commit(worker, error) : STATUS_OK;
}

/* Adds the place to the failure of an operator that is no bad record. */
static enum status operator_failed(const struct unit *unit, enum status status, struct error *error)
{
    ensure(status != STATUS_OK && status != STATUS_BAD_RECORD);
    char place[PLACE_SIZE];
    return error->code == ERROR_OPERATOR ? error_prefix(error, "%s", place_of(unit, place))
                                         : status;
}

static enum status bad_timer(struct worker *worker, const struct unit *unit, bool refused,
                             struct error *error)
{
    struct grant *grant = unit->grant;
    ensure(grant->task->failed && grant->task->timer.data != NULL);
    enum status status = STATUS_OK;
    if (!refused) {
        if (retry_unit(worker, grant->task, &status, error)) {
            return STATUS_OK; /* it is still due */
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
    status = policy(worker, &(struct bad){unit, NULL, refused}, error);
    status = status == STATUS_OK ? task_drop_timer(grant->task, error) : status;
    if (status != STATUS_OK) {
        return status;
    }
    worker->outputs.transaction.units += 1;
    worker->judged.retries = 0;
    return outputs_take(worker, grant, outputs_timer_origin(worker, grant) | ORIGIN_LETTER, error);
}

/* The timers of a task that are not to be called, or not in this transaction; NULL = none. */
static const struct task_barred *bar_timers(const struct worker *worker, const struct task *task,
                                            struct task_barred *barred)
{
    const struct task_barred *first = NULL;
    for (uint32_t i = 0; i < worker->judged.count; i++) {
        const struct judged *judged = &worker->judged.items[i];
        if (judged->input == UINT32_MAX && strcmp(judged->task, task->name) == 0 &&
            (judged->bad || must_begin(worker, judged))) {
            barred[i] = (struct task_barred){
                {judged->timer.data, judged->timer.size}, &judged->error, first};
            first = &barred[i];
        }
    }
    return first;
}

static enum status run_timer(struct worker *worker, struct grant *grant, struct error *error)
{
    ensure(grant->state == GRANT_RUNNING);
    enum status status = commit_old(worker, error);
    status = status == STATUS_OK ? transaction_touch(worker, grant, error) : status;
    if (status != STATUS_OK) {
        return status;
    }
    struct task_barred barred[JUDGED_LIMIT];
    const struct task_barred *some = bar_timers(worker, grant->task, barred);
    int64_t began_us = worker->now.us;
    status = task_run_timer(grant->task, now_wall_ms(&worker->now), some, error);
    now_tick_coarse(&worker->now);
    if (status == STATUS_NOT_FOUND) {
        return status;
    }
    struct unit unit = {grant, UINT32_MAX, 0, grant->task->timer};
    const struct judged *judged = judged_find(&worker->judged, &unit);
    if (must_begin(worker, judged)) {
        return transaction_commit(worker, error); /* it was not called and is still due */
    }
    bool refused = judged != NULL && judged->bad;
    status = judge_call(worker, &unit, began_us, status, error);
    if (status == STATUS_BAD_RECORD) {
        return bad_timer(worker, &unit, refused, error);
    }
    if (status != STATUS_OK) {
        return operator_failed(&unit, status, error);
    }
    worker->outputs.transaction.units += 1;
    worker->judged.retries = 0;
    return outputs_take(worker, grant, outputs_timer_origin(worker, grant), error);
}

enum status unit_run_timers(struct worker *worker, struct grant *grant, struct error *error)
{
    ensure(grant->state == GRANT_RUNNING);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && task_timer_due(grant->task, now_wall_ms(&worker->now))) {
        status = run_timer(worker, grant, error);
        if (status == STATUS_OK && (transaction_due(worker) || grant->task->commit_requested)) {
            status = transaction_commit(worker, error);
        }
        if (now_stopping(&worker->now)) {
            break;
        }
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* What operators see of a record. */
static leat_record record_of(const struct input *input, const struct broker_record *record)
{
    return (leat_record){
        .key = {record->key.data, record->key.size},
        .value = {record->value.data, record->value.size},
        .headers = (const leat_header *)(const void *)record->headers,
        .header_count = record->header_count,
        .timestamp_ms = record->timestamp_ms,
        .topic = input->topic,
        .partition = input->partition,
        .offset = record->offset,
    };
}

/* Calls the nodes with a record until it is clean, has no retries left, or nothing can go on. */
static enum status call_record(struct worker *worker, const struct unit *unit,
                               const leat_record *record, struct error *error)
{
    struct grant *grant = unit->grant;
    uint32_t node = grant->inputs[unit->input].node;
    for (;;) {
        enum status status = transaction_touch(worker, grant, error);
        if (status != STATUS_OK) {
            return status;
        }
        int64_t began_us = worker->now.us;
        status = task_run_record(grant->task, node, record, now_wall_ms(&worker->now), error);
        now_tick_coarse(&worker->now);
        status = judge_call(worker, unit, began_us, status, error);
        enum status committed = STATUS_OK;
        if (status != STATUS_BAD_RECORD || !retry_unit(worker, grant->task, &committed, error)) {
            return committed == STATUS_OK ? status : committed;
        }
    }
}

/* A record that was not clean: left behind (STATUS_OK), or what ends its transaction or the run. */
static enum status failed_record(struct worker *worker, const struct bad *bad, enum status failed,
                                 struct error *error)
{
    ensure(failed != STATUS_OK);
    if (failed != STATUS_BAD_RECORD) {
        return operator_failed(bad->unit, failed, error);
    }
    enum status status = policy(worker, bad, error);
    /* The offset moves on in a transaction, alone if need be. */
    return status == STATUS_OK ? transaction_touch(worker, bad->unit->grant, error) : status;
}

/* Commits first: a transaction that is to hold this unit alone must not hold the timers that it
   set. */
static enum status after_unit(struct worker *worker, struct grant *grant, struct error *error)
{
    enum status status = STATUS_OK;
    if (worker->outputs.transaction.state == TRANSACTION_OPEN &&
        (grant->task->commit_requested || transaction_due(worker))) {
        status = transaction_commit(worker, error);
    }
    if (status == STATUS_OK && task_timer_due(grant->task, now_wall_ms(&worker->now))) {
        status = unit_run_timers(worker, grant, error);
    }
    return status;
}

/* U2. A stop may leave timers due. Their record must not overtake them, so the next run does it. */
static enum status run_timers_before(struct worker *worker, struct grant *grant,
                                     struct error *error)
{
    ensure(grant->state == GRANT_RUNNING);
    enum status status = unit_run_timers(worker, grant, error);
    if (status == STATUS_OK && now_stopping(&worker->now) &&
        task_timer_due(grant->task, now_wall_ms(&worker->now))) {
        status = error_set(error, STATUS_RETRY, ERROR_STOPPED,
                           "stopped before the timers ahead of a record had run");
    }
    return status;
}

/* Gives the record the timestamp of its source. One that has waited was looked at before. */
static bool date(struct worker *worker, const struct grant *grant, const struct input *input,
                 int64_t dated_ms, leat_record *record, struct error *why)
{
    bool has_time = watermark_record_time(grant, input) != OWNER_NO_TIME;
    if (dated_ms == INT64_MIN || !has_time) {
        struct source_reading reading = {now_wall_ms(&worker->now), has_time,
                                         worker->options.program->warnings};
        return source_time(input->dated, reading, record, why) == STATUS_OK;
    }
    record->timestamp_ms = dated_ms;
    return true;
}

enum status unit_run_record(struct worker *worker, struct grant *grant, struct input *input,
                            const struct broker_record *record, int64_t dated_ms,
                            struct error *error)
{
    ensure(grant->state == GRANT_RUNNING && record->offset >= input->next);
    struct error undated;
    (void)meters_turn_to(recorder_meters(worker->report), (int)input->node);
    leat_record given = record_of(input, record);
    bool dated = input->dated == NULL || date(worker, grant, input, dated_ms, &given, &undated);
    if (dated) {
        watermark_take_record(grant, input, &given);
    }
    enum status status = commit_old(worker, error);
    if (status == STATUS_OK && task_timer_due(grant->task, now_wall_ms(&worker->now))) {
        status = run_timers_before(worker, grant, error);
    }
    struct unit unit = {grant, (uint32_t)(input - grant->inputs), record->offset, {0}};
    const struct judged *judged = judged_find(&worker->judged, &unit);
    if (status == STATUS_OK && must_begin(worker, judged)) {
        status = transaction_commit(worker, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    bool refused = judged != NULL && judged->bad;
    if (refused) {
        *error = judged->error;
        error->status = STATUS_BAD_RECORD;
        status = judge_call(worker, &unit, worker->now.us, STATUS_BAD_RECORD, error);
    } else if (!dated) {
        status = task_refuse_record(grant->task, input->node, now_wall_ms(&worker->now), &undated,
                                    error);
        status = judge_call(worker, &unit, worker->now.us, status, error);
    } else {
        status = call_record(worker, &unit, &given, error);
    }
    uint64_t origin = origin_of(input->slot, record->offset);
    bool clean = status == STATUS_OK;
    if (!clean) {
        status = failed_record(worker, &(struct bad){&unit, &given, refused}, status, error);
        origin |= ORIGIN_LETTER;
    }
    status = status == STATUS_OK ? outputs_take(worker, grant, origin, error) : status;
    if (status != STATUS_OK) {
        return status;
    }
    input->next = record->offset + 1;
    worker->judged.retries = 0;
    worker->outputs.transaction.units += 1;
    worker->outputs.transaction.size += (int64_t)(record->key.size + record->value.size);
    recorder_sample(worker->report, input->node, record->timestamp_ms);
    input->logged_ms = record->timestamp_ms;
    input->taken += 1;
    input->bad += clean ? 0 : 1;
    return after_unit(worker, grant, error);
}
