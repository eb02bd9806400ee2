/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the periodic timers (*ticks*) that one operator has set with leat_schedule.
 *
 * A tick of the wall clock is in memory only. It counts from the operator's init, and if several
 * intervals have passed, it fires once, with the newest time. If the clock is set back, the tick
 * counts from the new time.
 *
 * A tick of event time counts from the first record, and is stored, so that no restart moves it.
 * Where only the records of one partition move the watermark, it skips missed intervals too. Any
 * other watermark advances in steps that depend on timing, so there it fires for each interval.
 *
 * Invariants
 *  - A tick fires only once its first interval has begun.
 *  - Once it has fired, its next time goes back only with the clock. Skipping moves it by whole
 *    intervals.
 */
#ifndef LEAT_TASK_TICKS_H
#define LEAT_TASK_TICKS_H

#include "task/task.h"

struct tick;

/** Adds a periodic timer, in the operator's init. instance->ticks is released with free. */
void ticks_add(struct instance *instance, leat_time_kind kind, uint32_t id, int64_t interval_ms);
/** Sets the ticks of event time to their stored times, after the operator's init. */
enum status ticks_load(struct instance *instance, struct error *error);
/** Stores the ticks of event time that have changed. Call it before each commit. */
enum status task_save_ticks(struct task *task, struct error *error);

/** Returns whether there is a periodic timer of this kind. `ticks` may be NULL. */
bool ticks_have(const struct ticks *ticks, leat_time_kind kind);
/** Notes that the operator gets a record, whose period no tick has ended yet. */
void ticks_note_record(struct ticks *ticks);
/** Returns the time of the first tick that ends a period with records, or INT64_MAX. `ticks` may be
 *  NULL. */
int64_t ticks_first_awaited(const struct ticks *ticks);
/** Returns the time of the next tick of event time, or INT64_MAX. If the operator is closed, that
 *  is read from the store, and a store that fails gives 0. */
int64_t ticks_first(const struct instance *instance);
/** Returns whether the period that the tick ends has begun by `end_ms`, or has had a record. */
bool tick_has_begun(const struct tick *tick, int64_t end_ms);
/** Returns the time of the first tick of event time for which that is true, or INT64_MAX. */
int64_t ticks_first_begun(const struct ticks *ticks, int64_t end_ms);

/** Returns whether a tick of event time would skip an interval at this time. */
bool ticks_would_skip(const struct ticks *ticks, int64_t now_ms);
/** Returns the tick of this kind that fires next, or NULL, and sets `*time_ms` to its time. A tick
 *  that skips intervals does so up to `now_ms`, which is on the clock of that kind. */
struct tick *ticks_next(struct instance *instance, leat_time_kind kind, int64_t now_ms,
                        int64_t *time_ms);
/** Returns the argument for the callback of a due tick. The tick stays due until tick_pass. */
leat_timer tick_begin(struct tick *tick, int64_t now_ms);
/** Advances the tick by one interval, after it has fired or been skipped. */
void tick_pass(struct tick *tick);
/** Notes after tick_pass that the passed tick has failed for one of the job's `limits`. */
void tick_note_exceeded(struct tick *tick);
/** Returns whether that was noted of the tick before the next one. */
bool tick_follows_exceeded(const struct tick *tick);
/** Returns how often the tick would fire up to `until_ms`, or 0 if it skips intervals anyway. */
int64_t tick_count_until(const struct tick *tick, int64_t until_ms);
/** Skips all times of the tick up to `until_ms` but the newest. */
void tick_skip_gap(struct tick *tick, int64_t until_ms);

#endif
