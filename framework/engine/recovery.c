/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recovery: how tasks start, which is also the way back from every failure (docs/protocol.md). R1
 * and R2 are in opening.c, R3 and R4 here, R5 to R8 in restore.c, R9 and R10 in claim.c. Takeovers
 * are in takeover.c, the group's events in group.c.
 *
 * Invariants
 *  C1. One path: whatever failed, tasks go back to OPENING or FETCHING and come up again from what
 *      the broker and the changelog say. Nothing is guessed from memory.
 *  C2. Offsets are fetched only after this worker's own previous transaction was ended (R3), and
 *      stable.
 *  C3. Membership is kept unless it is what failed.
 *  C4. One takeover (takeover.c) a step, with a poll of the group between.
 *  C5. A suspended task goes on only if its offsets and their owner are unchanged.
 */
#include "base/log.h"
#include "engine/parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ASSIGN_WAIT_US = 30000,
    FETCH_ONE_MS = 150, /* for one task: longer than a slow coordinator takes */
    CALM_US = 10000000,
    RESTORE_ALONE_MS = 25,
    RESTORE_LEAST_MS = 2,
    RESTORE_MOST_MS = 20
};

/* Back to the stable offsets; store, lock and membership are kept. */
static void reset_grant(struct worker *worker, struct grant *grant)
{
    struct task *task = grant->task;
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE);
    inputs_release(&worker->inputs, grant);
    restore_end(worker, grant);
    replacement_end(grant->replacement);
    grant->replacement = NULL;
    grant_abort(grant);
    task_close_instances(task);
    grant->resuming = false;
    if (grant->state != GRANT_OPENING) {
        /* Opening also grows a map that was full. */
        bool open = task->suspect || task->grow || (task->stateful && task->store == NULL);
        enum grant_state next = open ? GRANT_OPENING : GRANT_FETCHING;
        if (grant->state != next) {
            grant_set_state(grant, next);
        }
    }
}

/* ---- R4: stable offsets ---- */

/* C5. Then the task goes on to R5 or R9. */
static enum status offsets_known(struct worker *worker, struct grant *grant,
                                 const struct broker_offset *offsets, struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->state == GRANT_FETCHING);
    bool unchanged = grant->resuming;
    int64_t sequence = task->stateful ? (int64_t)grant->sequence : OWNER_NO_SEQUENCE;
    for (size_t i = 0; i < grant->input_count; i++) {
        struct input *input = &grant->inputs[i];
        input->committed = offsets[i].offset;
        owner_read(&input->owner, offsets[i].metadata, worker->config->application);
        /* What dates its records itself, may do so years back. */
        input->logged_ms = input->dated == NULL ? input->owner.record_time : OWNER_NO_TIME;
        unchanged = unchanged && offsets[i].offset == input->next &&
                    input->owner.sequence == sequence &&
                    strcmp(input->owner.id, worker->transactional_id) == 0;
    }
    watermark_restore(grant, offsets);
    grant_tell(grant);
    bool resumed = grant->resuming;
    grant->resuming = false;
    for (size_t i = 0; i < grant->input_count; i++) {
        struct input *input = &grant->inputs[i];
        input->next = input->committed;
        input->fetched = input->committed;
        input->end = -1;
    }
    if (unchanged) {
        log_info("task", "resumed ms=%" PRId64 " task=%s",
                 (worker->now.us - worker->inputs.revoked_us) / 1000, task->name);
        grant_set_state(grant, GRANT_RUNNING);
        worker->inputs.stale = true;
        return STATUS_OK;
    }
    if (resumed) {
        task_close_instances(task);
    }
    enum status status = selfcheck_foreign(worker, grant, error);
    if (status != STATUS_OK) {
        return status;
    }
    if (task->stateful) {
        return restore_begin(worker, grant, error);
    }
    grant_set_state(grant, GRANT_READY);
    worker->inputs.stale = true;
    return STATUS_OK;
}

/* Asks task by task. Those that are free go on, and what blocks another is ended. */
static enum status fetch_blocked(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.ready);
    size_t fetching = 0;
    struct grant **tasks = NULL;
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (grant->state == GRANT_FETCHING) {
            tasks = memory_resize(tasks, (fetching + 1) * sizeof(struct task *));
            tasks[fetching++] = grant;
        }
    }
    enum status status = STATUS_OK;
    struct grant *blocked = NULL;
    for (size_t i = 0; i < fetching && status == STATUS_OK && blocked == NULL; i++) {
        size_t at = (worker->recovery.takeover_turn + i) % fetching;
        size_t count = 0;
        struct broker_offset *offsets = inputs_offsets(NULL, &count, tasks[at]);
        status = consumer_committed(worker->inputs.consumer, offsets, count, FETCH_ONE_MS, error);
        if (status == STATUS_OK) {
            status = offsets_known(worker, tasks[at], offsets, error);
        } else if (status == STATUS_RETRY) {
            blocked = tasks[at];
            worker->recovery.takeover_turn = (uint32_t)at + 1;
            status = STATUS_OK;
        }
        free(offsets);
        now_tick(&worker->now);
    }
    free(tasks);
    return status != STATUS_OK || blocked == NULL ? status : takeover_try(worker, blocked, error);
}

/* Asks once for all tasks that resume, and once for all others. Nobody blocks a task that resumes,
   so it must not wait for one that is blocked. */
static enum status fetch_together(struct worker *worker, bool resuming, struct error *error)
{
    ensure(worker->outputs.ready);
    size_t count = 0;
    struct broker_offset *offsets = NULL;
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (grant->state == GRANT_FETCHING && grant->resuming == resuming) {
            offsets = inputs_offsets(offsets, &count, grant);
        }
    }
    if (count == 0) {
        return STATUS_OK;
    }
    enum status status = consumer_committed(worker->inputs.consumer, offsets, count,
                                            worker->recovery.fetch_slice_ms, error);
    now_tick(&worker->now);
    size_t at = 0;
    for (struct grant *grant = worker->grants; grant != NULL && status == STATUS_OK;
         grant = grant->next) {
        if (grant->state == GRANT_FETCHING && grant->resuming == resuming && at < count) {
            size_t inputs = grant->input_count;
            status = offsets_known(worker, grant, offsets + at, error);
            at += inputs;
        }
    }
    free(offsets);
    return status;
}

static enum status fetch_offsets(struct worker *worker, struct error *error)
{
    ensure(worker->outputs.ready);
    if (worker->recovery.fetch_since_us == 0) {
        worker->recovery.fetch_since_us = worker->now.us;
        worker->recovery.fetch_slice_ms = worker_has(worker, GRANT_RUNNING) ? 20 : 100;
    }
    enum status status = fetch_together(worker, true, error);
    status = status == STATUS_OK ? fetch_together(worker, false, error) : status;
    if (status != STATUS_RETRY) {
        worker->recovery.fetch_since_us = 0;
        return status;
    }
    worker->recovery.fetch_slice_ms =
        worker->recovery.fetch_slice_ms >= 250 ? 500 : worker->recovery.fetch_slice_ms * 2;
    if (worker_has(worker, GRANT_RUNNING) && worker->recovery.fetch_slice_ms > 40) {
        worker->recovery.fetch_slice_ms = 40; /* those that run go on beside it */
    }
    if (worker->now.us - worker->recovery.fetch_since_us < RECOVERY_UNANSWERED_MS * INT64_C(1000) ||
        worker->now.us - worker->recovery.takeover_us < RECOVERY_UNANSWERED_MS * INT64_C(1000)) {
        return STATUS_OK;
    }
    worker->recovery.takeover_us = worker->now.us;
    return fetch_blocked(worker, error);
}

/* ---- The steps ---- */

bool recovery_needed(const struct worker *worker)
{
    if (worker->inputs.stale) {
        return true;
    }
    for (const struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (grant->state != GRANT_RUNNING && grant->state != GRANT_SUSPENDED) {
            return true;
        }
    }
    return false;
}

static enum status restore_tasks(struct worker *worker, struct error *error)
{
    ensure(worker->inputs.membership != MEMBERSHIP_OFFERED);
    int64_t budget_ms = RESTORE_ALONE_MS;
    if (worker_has(worker, GRANT_RUNNING)) {
        /* As long as the others just ran, commits included. But they must not feel the pause. */
        budget_ms = (worker->now.us - worker->recovery.ended_us) / 1000;
        budget_ms = budget_ms < RESTORE_LEAST_MS ? RESTORE_LEAST_MS : budget_ms;
        budget_ms = budget_ms > RESTORE_MOST_MS ? RESTORE_MOST_MS : budget_ms;
    }
    int before = meters_turn_to(recorder_meters(worker->report), BUSY_RESTORE);
    enum status status = STATUS_OK;
    for (struct grant *grant = worker->grants; grant != NULL && status == STATUS_OK;
         grant = grant->next) {
        if (grant->state == GRANT_RESTORING) {
            status = restore_step(worker, grant, budget_ms, error);
        }
    }
    (void)meters_turn_to(recorder_meters(worker->report), before);
    return status;
}

static enum status open_tasks(struct worker *worker, struct error *error)
{
    ensure(worker->inputs.consumer != NULL);
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (grant->state == GRANT_OPENING) {
            enum status status = opening_step(worker, grant, error);
            if (status != STATUS_OK) {
                return status;
            }
        }
    }
    return STATUS_OK;
}

enum status recovery_step(struct worker *worker, struct error *error)
{
    ensure(recovery_needed(worker) && worker->inputs.membership != MEMBERSHIP_LOST);
    if (worker->recovery.unready_us == 0) {
        worker->recovery.unready_us = worker->now.us;
    }
    enum status status = open_tasks(worker, error);
    if (status == STATUS_OK) {
        status = outputs_ready(worker, 0, error);
        if (status == STATUS_RETRY) {
            return STATUS_OK; /* the fencing goes on in the background */
        }
    }
    if (status == STATUS_OK && worker_has(worker, GRANT_FETCHING)) {
        status = fetch_offsets(worker, error);
    }
    status = status == STATUS_OK ? claim_resolve_start(worker, error) : status;
    /* One assignment for all that is ready soon; those that take longer get another. */
    bool wait = (worker_has(worker, GRANT_FETCHING) || worker_has(worker, GRANT_OPENING)) &&
                worker->now.us - worker->inputs.offered_us < ASSIGN_WAIT_US;
    if (status == STATUS_OK && worker->inputs.stale && !wait) {
        status = inputs_assign(worker, error);
    }
    if (status == STATUS_OK && worker->inputs.membership != MEMBERSHIP_OFFERED &&
        !worker->inputs.stale && worker_has(worker, GRANT_READY)) {
        status = claim_commit(worker, error);
    }
    if (status == STATUS_OK && worker->inputs.membership != MEMBERSHIP_OFFERED &&
        worker_has(worker, GRANT_RESTORING)) {
        status = restore_tasks(worker, error);
    }
    if (status == STATUS_OK && !recovery_needed(worker)) {
        worker->recovery.unready_us = 0;
        worker->recovery.calm_since_us = worker->now.us;
        memset(worker->recovery.takeovers, 0, sizeof worker->recovery.takeovers);
        if (worker->recovery.refilled > 0) {
            log_warn("recovery",
                     "changelogs had lost state and were filled again from the local stores keys="
                     "%" PRIu64,
                     worker->recovery.refilled);
            worker->recovery.refilled = 0;
        }
        worker->recovery.settled = worker->recovery.settled || worker->grants != NULL;
    }
    return status;
}

/* ---- Handles ---- */

/* Waits for a broker that is away just now. A stop ends the waiting: nothing failed. */
static enum status open_in_time(struct worker *worker,
                                enum status (*open)(struct worker *, struct error *),
                                struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE);
    enum status status = open(worker, error);
    for (; status == STATUS_RETRY && !now_stopping(&worker->now); status = open(worker, error)) {
        log_warn("recovery", "%s", error->text);
        now_sleep(&worker->now, 500);
    }
    return status == STATUS_RETRY ? STATUS_OK : status;
}

enum status recovery_open_handles(struct worker *worker, struct error *error)
{
    enum status status = open_in_time(worker, outputs_open, error);
    return status == STATUS_OK ? open_in_time(worker, inputs_open, error) : status;
}

/* ---- After a failure ---- */

/* What no recovery can mend. */
static bool is_final(const struct error *cause)
{
    ensure(cause->status != STATUS_OK);
    switch (cause->code) {
    case ERROR_FENCED:
    case ERROR_FENCED_INSTANCE:
    case ERROR_NOT_OWNER:
    case ERROR_TIMED_OUT:
    case ERROR_NO_BROKER:
    case ERROR_CORRUPT:
    case ERROR_MAP_FULL:
    case ERROR_SLOW:
        return false;
    case ERROR_DENIED:
    case ERROR_NO_TOPIC:
    case ERROR_LIMIT:
    case ERROR_MISMATCH:
    case ERROR_DISK_FULL:
    case ERROR_LOCKED:
    case ERROR_CONFIG:
    case ERROR_OFFSET_LOST:
        return true;
    default:
        return cause->status == STATUS_FATAL || cause->status == STATUS_BAD_CONFIG ||
               cause->status == STATUS_BAD_RECORD;
    }
}

/* Notes a fencing; whether it is the sixth within a minute. */
static bool too_often(struct fencings *fencings, int64_t now_us)
{
    ensure(fencings->count >= 0 && fencings->count <= RECOVERY_FENCED_LIMIT);
    if (fencings->count == RECOVERY_FENCED_LIMIT) {
        memmove(fencings->at_us, fencings->at_us + 1,
                (RECOVERY_FENCED_LIMIT - 1) * sizeof fencings->at_us[0]);
        fencings->count -= 1;
    }
    fencings->at_us[fencings->count++] = now_us;
    return fencings->count == RECOVERY_FENCED_LIMIT &&
           now_us - fencings->at_us[0] < RECOVERY_FENCED_WINDOW_MS * INT64_C(1000);
}

/* Rule 12. Two processes with one instance name each commit between their turns, so a taken
   instance id counts by itself: one of them gives up. */
static bool fenced_too_often(struct worker *worker, const struct error *cause)
{
    ensure(cause->status != STATUS_OK);
    bool instance = cause->code == ERROR_FENCED_INSTANCE;
    if (!instance && cause->code != ERROR_FENCED) {
        return false;
    }
    if (worker->recovery.calm_since_us != 0 &&
        worker->now.us - worker->recovery.calm_since_us > CALM_US) {
        worker->recovery.fenced.count = 0; /* idle and whole for a while: no fight */
    }
    bool often = too_often(&worker->recovery.fenced, worker->now.us);
    return (instance && too_often(&worker->recovery.fenced_instance, worker->now.us)) || often;
}

static enum status renew_handles(struct worker *worker, const struct error *cause, bool usable,
                                 struct error *error)
{
    ensure(worker->outputs.transaction.state == TRANSACTION_IDLE);
    enum status status = STATUS_OK;
    if (cause->code == ERROR_FENCED_INSTANCE) {
        group_close_grants(worker);
        consumer_close(worker->inputs.consumer);
        worker->inputs.consumer = NULL;
        inputs_set_membership(&worker->inputs, MEMBERSHIP_NONE);
        status = open_in_time(worker, inputs_open, error);
    }
    bool fatal = cause->status == STATUS_FATAL && cause->code != ERROR_CORRUPT;
    if (status == STATUS_OK &&
        (worker->outputs.producer == NULL || !usable || fatal || cause->code == ERROR_FENCED ||
         producer_suspect(worker->outputs.producer))) {
        status = open_in_time(worker, outputs_open, error);
    }
    return status;
}

/* Whether the next try has a new store, a larger map, half of the batch, or a judged record. */
static bool is_mended(const struct error *cause)
{
    ensure(cause->status != STATUS_OK);
    return cause->code == ERROR_CORRUPT || cause->code == ERROR_MAP_FULL ||
           cause->code == ERROR_TOO_LARGE || cause->code == ERROR_BAD_TIMESTAMP;
}

/* Whether a task has a damaged or full store. We can mend that, but not one of the broker. */
static bool any_store_to_mend(const struct worker *worker)
{
    for (const struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (grant->task->suspect || grant->task->grow) {
            return true;
        }
    }
    return false;
}

enum status recovery_begin(struct worker *worker, const struct error *cause, struct error *error)
{
    ensure(cause->status != STATUS_OK && cause->status != STATUS_NOT_FOUND);
    /* No callback was slow (it would be judged). So the transaction held too much for its time. */
    bool slow_death = (cause->code == ERROR_FENCED || cause->code == ERROR_NOT_OWNER ||
                       cause->code == ERROR_TIMED_OUT) &&
                      worker->outputs.transaction.state != TRANSACTION_IDLE &&
                      worker->outputs.transaction.judged == NULL;
    bool unowned = (cause->code == ERROR_CORRUPT || cause->code == ERROR_MAP_FULL) &&
                   !any_store_to_mend(worker);
    bool usable = transaction_abort(worker);
    if (unowned || is_final(cause) || fenced_too_often(worker, cause)) {
        for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
            if (cause->code == ERROR_MISMATCH) {
                selfcheck_give_back(worker, grant);
            }
        }
        *error = *cause;
        if (error->status != STATUS_BAD_CONFIG) { /* a plugin's init, that is */
            error->status = STATUS_FATAL;
        }
        return error->status;
    }
    worker->recovery.calm_since_us = 0;
    log_warn("recovery", "recovering: %s", cause->text);
    recorder_error(worker->report, RECENT_ABORTED, GRAPH_NONE, now_wall_ms(&worker->now),
                   cause->text);
    if (slow_death) {
        worker->outputs.unit_limit = 1;
    }
    for (struct grant *grant = worker->grants; grant != NULL; grant = grant->next) {
        if (grant->state != GRANT_SUSPENDED) {
            reset_grant(worker, grant);
        }
    }
    worker->inputs.stale =
        worker->grants != NULL || worker->inputs.membership == MEMBERSHIP_OFFERED;
    worker->inputs.offered_us = worker->now.us;
    worker->recovery.fetch_since_us = 0;
    if (!is_mended(cause)) {
        worker->recovery.backoff_ms = worker->recovery.backoff_ms == 0 ? 20
                                      : worker->recovery.backoff_ms > 2500
                                          ? 5000
                                          : worker->recovery.backoff_ms * 2;
        if (worker->inputs.membership != MEMBERSHIP_REVOKED) {
            (void)meters_turn_to(recorder_meters(worker->report), BUSY_IDLE);
            now_sleep(&worker->now, worker->recovery.backoff_ms);
        }
    }
    return renew_handles(worker, cause, usable, error);
}
