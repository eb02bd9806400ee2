/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the timers that operators set for a key and a time, in the task's store, so that they
 * survive a restart. scheduler.h decides when they fire.
 *
 *   work item  the processing of one record or timer, which succeeds or is undone as a whole
 *   step       a timer that a firing timer sets for its own time, to go on with long work
 *
 * Invariants
 *  - A timer is an entry of the table TIMER_TABLE. It is changelogged, undone and restored like any
 *    other write, and is removed in the work item that runs its callback.
 *  - Its key is its *identity*, and sorts in the order of firing within a node:
 *      kind, time, node, NUL, id, null mark, key
 *    The sign bit of the time is flipped, so that byte order is numeric order.
 *  - A step (record/extensions/timer_roles.h) stays in memory if it fires next. It is written
 *    before any other work item runs, when its own work item fails, and before a commit.
 *  - A timer of a node that the topology no longer has, or that takes no timers, stays where it is.
 */
#ifndef LEAT_TASK_TIMER_H
#define LEAT_TASK_TIMER_H

#include "task/task.h"

/** Finds the instance that an identity belongs to, or NULL. Fills `timer` with views. */
struct instance *timer_parse(struct task *task, struct bytes stored, leat_timer *timer);
/** Fills `counts`, which is by node of the graph and zeroed. It reads at most `*budget` timers, and
 *  takes their number off it. */
enum status task_count_timers(struct task *task, struct open_timers *counts, int64_t *budget,
                              struct error *error);

/* ---- For task/ only ---- */

struct timers *timers_create(void);
void timers_destroy(struct timers *timers);
/** Forgets what memory has of the timers, a step included, since writes were taken back. */
void task_forget_timers(struct task *task);

/** These implement leat_timer_set and leat_timer_cancel. */
enum status timer_set(struct instance *instance, leat_time_kind kind, uint32_t id, int64_t time_ms,
                      leat_bytes key);
enum status timer_cancel(struct instance *instance, leat_time_kind kind, uint32_t id,
                         int64_t time_ms, leat_bytes key);
/** Notes that the instance has a timer for this time. */
void timer_note_set(struct instance *instance, leat_time_kind kind, int64_t time_ms);
/** Writes the step to the store, if there is one. No undo takes that back. */
enum status task_save_step(struct task *task, struct error *error);

/** Returns a lower bound of the times of the instance's timers. INT64_MAX: it has none. */
int64_t timer_bound(const struct instance *instance, leat_time_kind kind);
/** Searches until that bound is the time of the first timer, or is after `now_ms`. */
enum status timer_search(struct instance *instance, leat_time_kind kind, int64_t now_ms,
                         struct error *error);
/** Finds the time of the first timer of event time that may give a result, or INT64_MAX. */
enum status timer_first_result(struct instance *instance, int64_t *time_ms, struct error *error);
/** Finds whether the instance may have a timer. Each call continues a search of bounded length. */
enum status timer_find_any(struct instance *instance, leat_time_kind kind, bool *found,
                           struct error *error);
/** Returns the watermark at which a timer of event time is due: its time plus the node's extra
 *  grace. */
int64_t timer_due_time(const struct instance *instance, int64_t time_ms);

/** Takes the timer that timer_search has found, for the running work item to call. Its identity
 *  becomes task->work->timer. After a failure the transaction must abort. */
enum status timer_take(struct instance *instance, leat_time_kind kind, leat_timer *timer,
                       struct error *error);
/** Keeps that timer due after its work item was undone. */
enum status timer_put_back(struct task *task, struct error *error);
/** Removes that timer after its work item was undone. */
void timer_drop(struct task *task);
/** Makes the identity of a periodic timer, which no stored timer has, in the arena. */
struct bytes timer_tick_identity(struct instance *instance, const leat_timer *tick);

#endif
