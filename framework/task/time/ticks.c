/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the periodic timers (*ticks*) that one operator has set with leat_schedule, and finds the
 * next one to fire. A tick goes by the watermark (LEAT_STREAM_TIME) or by the wall clock. Ticks are
 * in memory only. If several intervals have passed, a tick fires once, with the newest time.
 */
#include "task/time/ticks.h"

#include "base/bytes.h"
#include "base/status.h"

#define NOT_STARTED INT64_MIN

struct tick {
    leat_time_kind kind;
    uint32_t id;
    int64_t interval_ms, next_ms;
};

struct ticks {
    size_t count;
    struct tick items[];
};

void ticks_add(struct ticks **ticks, leat_time_kind kind, uint32_t id, int64_t interval_ms,
               int64_t now_ms)
{
    ensure(interval_ms > 0);
    size_t count = *ticks == NULL ? 0 : (*ticks)->count;
    *ticks = memory_resize(*ticks, sizeof **ticks + (count + 1) * sizeof(struct tick));
    (*ticks)->count = count + 1;
    (*ticks)->items[count] =
        (struct tick){kind, id, interval_ms, now_ms < 0 ? NOT_STARTED : now_ms + interval_ms};
}

bool ticks_have(const struct ticks *ticks, leat_time_kind kind)
{
    bool found = false;
    for (size_t i = 0; ticks != NULL && i < ticks->count; i++) {
        found |= ticks->items[i].kind == kind;
    }
    return found;
}

/* Returns the newest time of the tick that is due, or else its next time. */
static int64_t firing_time(const struct tick *tick, int64_t now_ms)
{
    return tick->next_ms > now_ms ? tick->next_ms
                                  : now_ms - (now_ms - tick->next_ms) % tick->interval_ms;
}

/* Finds the next tick. Ticks of event time are ordered by the time with which they will fire.
   Otherwise a tick that has missed intervals would move the time past timers that have not fired.
   Among ticks of wall time the longest overdue comes first, so that none starves. */
struct tick *ticks_next(struct ticks *ticks, leat_time_kind kind, int64_t now_ms, int64_t *time_ms)
{
    struct tick *next = NULL;
    *time_ms = INT64_MAX;
    for (struct tick *tick = ticks->items; tick < ticks->items + ticks->count; tick++) {
        if (tick->kind != kind) {
            continue;
        }
        if (tick->next_ms == NOT_STARTED) {
            tick->next_ms = now_ms + tick->interval_ms;
        }
        int64_t own_ms = kind == LEAT_STREAM_TIME ? firing_time(tick, now_ms) : tick->next_ms;
        if (own_ms < *time_ms) {
            *time_ms = own_ms;
            next = tick;
        }
    }
    return next;
}

leat_timer tick_begin(struct tick *tick, int64_t now_ms)
{
    ensure(tick->next_ms <= now_ms);
    tick->next_ms = firing_time(tick, now_ms);
    return (leat_timer){.kind = tick->kind, .id = tick->id, .time_ms = tick->next_ms};
}

void tick_pass(struct tick *tick)
{
    tick->next_ms += tick->interval_ms;
}
