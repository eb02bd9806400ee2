/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the timers of the loaded key (key_state.h) by their ids. The first few are in its head, and
 * any others in a map, so a change costs the same however many a key has.
 *
 * Invariant: for each of them the task has a timer with the same kind, id, time and key
 * (time/timer.h). That one decides when it fires.
 */
#ifndef LEAT_TASK_KEYED_TIMERS_H
#define LEAT_TASK_KEYED_TIMERS_H

#include "task/keyed/key_state.h"

bool key_timers_find(struct key_state *key, uint32_t id, struct key_timer *timer);
/** Finds the timer of event time that fires first. It reads all timers of the key. */
bool key_timers_first(struct key_state *key, struct key_timer *timer);
/** Returns whether `timer` fires before `other`. */
static inline bool key_timer_is_before(const struct key_timer *timer, const struct key_timer *other)
{
    return timer->time_ms != other->time_ms ? timer->time_ms < other->time_ms
                                            : timer->id < other->id;
}
static inline leat_time_kind key_timer_kind(const struct key_timer *timer)
{
    return timer->by_clock ? LEAT_WALL_TIME : LEAT_STREAM_TIME;
}
/** Sets a timer, or moves the one with its id. */
void key_timers_set(struct key_state *key, const struct key_timer *timer);
void key_timers_cancel(struct key_state *key, uint32_t id);
/** Cancels all timers. items_clear must follow, which empties the map. */
void key_timers_clear(struct key_state *key);

#endif
