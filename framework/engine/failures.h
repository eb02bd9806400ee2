/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Failures: the records and timers whose processing has aborted a transaction.
 *
 * After an abort the worker processes the same records again, and would abort again in the same
 * way. So it remembers these, until each is committed:
 *
 *   slow     the callback took more than half of the transaction timeout or more than
 *            callback_timeout, it asked to be retried later, or its outputs outlasted the
 *            transaction. It gets a transaction of its own.
 *   refused  the broker refused its output, or the callback timed out three times. It goes to the
 *            error policy without another call.
 *
 * After a slow tick, its whole schedule counts as slow until a tick is fast again. A refusal is
 * always of one tick. What has crashed the process is in task/failures/crash_notes.h.
 */
#ifndef LEAT_ENGINE_FAILURES_H
#define LEAT_ENGINE_FAILURES_H

#include "engine/inputs.h"
#include "engine/tap.h"
#include "task/time/scheduler.h"

enum { FAILURE_LIMIT = 64 }; /* several partitions may each have one at a time */

/** The record or timer being processed. */
struct origin {
    struct assigned_task *assigned;
    const struct input *input; /* NULL for a timer */
    int64_t offset;            /* of a record, or HANDED_OFFSET */
    struct bytes timer;        /* as task_last_timer gives it */
    uint32_t number;           /* of a record in its pack, or 0 */
    bool is_tick;
};

enum { PLACE_SIZE = 512 };
/** Names it for a message, and returns `place`. The task must not have ended its work item. */
const char *origin_place(const struct environment *env, const struct origin *origin,
                         char place[PLACE_SIZE]);
/** A record that a sorter has released is its own origin. */
struct tap_origin origin_for_tap(const struct origin *origin);

/** Puts the key of a refused output, and the nodes that feed its sink, in front of the error. */
void failures_name_output(const struct graph *graph, const struct task_output *output,
                          struct error *error);

/** Says that `where` comes too late for a record that has waited in order, if `why` advises it. */
void failures_note_passed_where(struct error *why);
/** Adds the place and the fixes to the error of a record that stops the run. `failed` may be
 *  NULL. */
enum status failures_explain_stop(const struct config *config, const struct config_operator *failed,
                                  const char *place, const struct error *why, struct error *error);

struct failure {
    bool refused;       /* otherwise it is slow */
    struct error error; /* why it is refused */
    int timeouts;       /* how often it has exceeded callback_timeout */
    int losses;         /* how often its outputs have outlasted their transaction */
    unsigned omit;      /* what the broker has refused of its dead letter (policy/errors.h) */
};

struct failures;

struct failures *failures_create(struct environment *env);
void failures_destroy(struct failures *failures);

/** NULL if the record or timer has not failed, and is no tick of a slow schedule. */
const struct failure *failures_find(const struct failures *failures, const struct origin *origin);
/** Lists the timers of a task that are refused, and with `slow_too` the slow ones. NULL: none. */
const struct failed_timer *failures_list_timers(const struct failures *failures,
                                                const struct task *task, bool slow_too,
                                                struct failed_timer list[FAILURE_LIMIT]);

/** Notes an attempt that ends the open transaction. If that commits, the entry is dropped. */
void failures_note_attempt(struct failures *failures, const struct origin *origin, bool slow);
/** Notes that the last attempt has exceeded callback_timeout. Returns STATUS_RETRY. */
enum status failures_note_timeout(struct failures *failures, const struct task *task,
                                  int64_t took_ms, struct error *error);
/** Notes that its outputs alone have outlasted a transaction. Returns how often that was so. */
int failures_note_loss(struct failures *failures, const struct origin *origin);
/** Notes that the broker has refused an output with `error`. Returns STATUS_ABORT, or STATUS_FATAL
 * for a dead letter that cannot be made smaller. */
enum status failures_note_refusal(struct failures *failures, const struct origin *origin,
                                  bool dead_letter, struct error *error);
void failures_end_transaction(struct failures *failures, bool committed);

#endif
