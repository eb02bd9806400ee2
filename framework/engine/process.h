/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Process: takes one record or timer through the operators of its task, and hands the results to
 * the transaction (step 2).
 *
 * A callback either succeeds, or all its effects are undone (task/task.h). A failed record is
 * retried as `retries` says, and then goes to the error policy (policy/errors.h). Timers that a
 * record makes due run before that record. A timer that is set in the past runs right after the
 * callback that set it.
 *
 * A long series of timers runs in *slices* of time. Between two slices the task is *interrupted*:
 * the worker polls and serves its other tasks, while this one takes no record and no watermark. So
 * the task does the same work in the same order, wherever the slices end.
 *
 * The records of the hand-over (handover/handover.h) run *nested*: after a record or timer of a
 * task upstream, or before a commit. Nested work commits only a transaction that is overdue.
 * Whatever cannot run at once is spilled, and then takes the usual way through its topic.
 */
#ifndef LEAT_ENGINE_PROCESS_H
#define LEAT_ENGINE_PROCESS_H

#include "engine/transaction.h"

/** When process_advance is needed for the next batch (batches.h) or slice of some task. */
enum process_urge {
    URGE_NONE,
    URGE_WHEN_DRAINED, /* as soon as a poll finds nothing, so the poll must not wait */
    URGE_NOW
};

struct process;

struct process *process_create(struct environment *env, struct inputs *inputs,
                               struct transaction *transaction, struct failures *failures,
                               struct handover *handover);
void process_destroy(struct process *process);

/** Takes CONSUMER_RECORD, and releases the record when it is done with it. */
enum status process_record(struct process *process, struct consumer *consumer,
                           struct broker_record *record, struct error *error);
enum logs_state {
    LOGS_CHECKED,
    LOGS_IN_DOUBT, /* Some are, but none that was awaited. */
    LOGS_CHANGED   /* An input has moved, so the consumer's last event is void. */
};
/** Calls inputs_compare_logs, and applies `on_offset_lost` to each log that has changed. */
enum status process_check_logs(struct process *process, struct assignment *assignment,
                               struct awaited_logs awaited, enum logs_state *state,
                               struct error *error);
/** Takes CONSUMER_END or CONSUMER_OFFSET_LOST. */
enum status process_position(struct process *process, const struct consumer_event *event,
                             struct error *error);
/** Does what is due in a running task without a new record: it advances the watermarks, fires
 * timers, and takes buffered and held records that need not wait any longer. It prepares at most
 * one batch. `drained` says that the last poll has found nothing. */
enum status process_advance(struct process *process, struct consumer *consumer,
                            struct assigned_task *assigned, bool drained, struct error *error);
/** It is read after each poll, so the caller keeps the pointer. */
const enum process_urge *process_urge(const struct process *process);
/** Call it before all tasks advance. It resets the urge. */
void process_begin_advance(struct process *process);
/** Runs the queued records, and gives their tasks the time of their writers. If `commits`, it also
 * drains each task (O3), and the caller must commit next. */
enum status process_hand_over(struct process *process, bool commits, struct error *error);
/** Commits after process_hand_over, so that nothing is spilled. */
enum status process_commit(struct process *process, struct error *error);
/** Whether a slow task (turns.h) has records to run, so that the worker is not idle. */
bool process_awaits_turn(const struct process *process);

#endif
