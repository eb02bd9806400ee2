/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the periodic timers (*ticks*) that one operator has set with leat_schedule. They are in
 * memory only, so their intervals begin anew after a restart or an aborted transaction. If several
 * intervals have passed, a tick fires once, with the newest time.
 *
 * A tick's `kind` selects its clock, the watermark or the wall clock. `now_ms` is on that clock.
 */
#ifndef LEAT_TASK_TICKS_H
#define LEAT_TASK_TICKS_H

#include "leat/operator.h"

struct ticks;
struct tick;

/** Adds a periodic timer to `*ticks`, which may be NULL and is released with free. The first
 *  interval begins at `now_ms`, or if that is negative, at the first call of ticks_next. */
void ticks_add(struct ticks **ticks, leat_time_kind kind, uint32_t id, int64_t interval_ms,
               int64_t now_ms);
/** Returns whether there is a periodic timer of this kind. `ticks` may be NULL. */
bool ticks_have(const struct ticks *ticks, leat_time_kind kind);
/** Returns the tick of this kind that fires next, or NULL, and sets `*time_ms` to its time. The
 *  tick is due if that time is not after `now_ms`. */
struct tick *ticks_next(struct ticks *ticks, leat_time_kind kind, int64_t now_ms, int64_t *time_ms);

/** Returns the argument for the callback of a due tick. The tick stays due until tick_pass. */
leat_timer tick_begin(struct tick *tick, int64_t now_ms);
/** Advances the tick by one interval, after it has fired or been skipped. */
void tick_pass(struct tick *tick);

#endif
