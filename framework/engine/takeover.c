/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takeover: ends the transaction of another owner that blocks a task, in R4 and R7.
 *
 * Invariants
 *  K1. It ends such a transaction only while this member owns its assignment. It never ends one of
 *      our own id, nor one of another application.
 *  K2. After each takeover of an owner it waits twice as long, whichever task that owner blocks.
 */
#include "base/hash.h"
#include "base/log.h"
#include "engine/parts.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    TAKEOVER_DOUBLINGS = 6, /* from half a second to half a minute */
    BLOCKED_SAY_US = 30000000
};

static bool takes_over(const struct worker *worker, const char *id)
{
    ensure(id != NULL);
    size_t size = strlen(worker->config->application);
    return strncmp(id, worker->config->application, size) == 0 && id[size] == '/' &&
           strcmp(id, worker->transactional_id) != 0;
}

/* The entry of an owner. A new owner gets the entry that is due first. */
static struct takeover *takeover_of(struct worker *worker, const char *id)
{
    ensure(id[0] != 0);
    uint32_t owner = hash_crc32c(0, id, strlen(id));
    struct takeover *oldest = &worker->recovery.takeovers[0];
    for (size_t i = 0; i < RECOVERY_TAKEOVERS; i++) {
        struct takeover *takeover = &worker->recovery.takeovers[i];
        if (takeover->count > 0 && takeover->owner == owner) {
            return takeover;
        }
        oldest = takeover->next_us < oldest->next_us ? takeover : oldest;
    }
    *oldest = (struct takeover){.owner = owner};
    return oldest;
}

/* To end a transaction once is enough. If that did not help (a Kafka that restarts may lose
   markers), the same at once again would only fence a living owner for ever. */
static void note_takeover(const struct worker *worker, const struct task *task,
                          struct takeover *takeover, const char *id)
{
    uint32_t doublings =
        takeover->count < TAKEOVER_DOUBLINGS ? takeover->count : TAKEOVER_DOUBLINGS;
    takeover->count += 1;
    takeover->next_us = worker->now.us + ((RECOVERY_UNANSWERED_MS * INT64_C(1000)) << doublings);
    ensure(takeover->next_us > worker->now.us);
    if (takeover->count > TAKEOVER_DOUBLINGS) {
        log_warn(
            "recovery",
            "task=%s is still blocked after the transaction of %s was ended %" PRIu32
            " times: if its owner is dead or idle, the broker has lost the end of a transaction: "
            "see \"Kafka 4.3 loses markers\" in docs/kafka.md",
            task->name, id, takeover->count);
    }
}

/* Says from time to time that the task is blocked, whoever the owner is. No takeover helps if the
   broker has lost the end of a transaction (Kafka 4.3). */
static void note_blocked(const struct worker *worker, struct grant *grant)
{
    struct blocked *blocked = &grant->blocked;
    int64_t at = grant->replay.slot == UINT32_MAX ? -1 : grant->replay.next;
    ensure(worker->now.us > 0 && worker->now.us >= blocked->said_us);
    if (blocked->since_us == 0 || blocked->at != at) {
        *blocked = (struct blocked){at, worker->now.us, worker->now.us};
    } else if (worker->now.us - blocked->said_us >= BLOCKED_SAY_US) {
        blocked->said_us = worker->now.us;
        log_warn("recovery",
                 "task=%s waits for the end of a transaction since s=%" PRId64
                 " in=%s: the broker ends it when its time is over, unless it has lost that end: "
                 "see \"Kafka 4.3 loses markers\" in docs/kafka.md",
                 grant->task->name, (worker->now.us - blocked->since_us) / 1000000,
                 at < 0 ? "offsets" : "changelog");
    }
}

enum status takeover_try(struct worker *worker, struct grant *grant, struct error *error)
{
    struct task *task = grant->task;
    ensure(grant->state == GRANT_FETCHING || grant->state == GRANT_RESTORING);
    char id[OWNER_ID_SIZE] = "";
    if (inputs_leaving(&worker->inputs) || !consumer_owns(worker->inputs.consumer)) {
        return STATUS_OK; /* K1; the group's event is on its way */
    }
    note_blocked(worker, grant);
    enum status status = STATUS_NOT_FOUND;
    if (task->stateful) {
        status = broker_blocking_header(worker->options.broker, task->sub->changelog,
                                        task->partition, CHANGELOG_HEADER, id, sizeof id, error);
    }
    if (status == STATUS_NOT_FOUND && !task->stateful) {
        size_t count = 0;
        struct broker_offset *offsets = inputs_offsets(NULL, &count, grant);
        status = broker_committed_unstable(worker->options.broker, worker->config->application,
                                           offsets, count, 1000, error);
        for (size_t i = 0; i < count && status == STATUS_OK && id[0] == 0; i++) {
            struct owner owner;
            owner_read(&owner, offsets[i].metadata, worker->config->application);
            memcpy(id, owner.id, sizeof id);
        }
        free(offsets);
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND && status != STATUS_RETRY) {
        return status;
    }
    now_tick(&worker->now); /* asking took its time */
    if (status != STATUS_OK || !takes_over(worker, id)) {
        return STATUS_OK; /* its time-out ends it */
    }
    struct takeover *takeover = takeover_of(worker, id);
    if (worker->now.us < takeover->next_us || !consumer_owns(worker->inputs.consumer)) {
        return STATUS_OK;
    }
    log_warn("recovery", "ending the transaction of %s, which blocks task=%s state=%s", id,
             task->name, grant_state_name(grant->state));
    status = broker_take_over(worker->options.broker, id, error);
    now_tick(&worker->now);
    if (status == STATUS_OK ||
        status == STATUS_RETRY) { /* without an answer it may have happened */
        note_takeover(worker, task, takeover, id);
    }
    return status == STATUS_RETRY ? STATUS_OK : status;
}
