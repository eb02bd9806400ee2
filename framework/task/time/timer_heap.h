/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Orders the deferred timers of one instance as the store would. They are entries of `changes` that
 * the store gets only at the commit (writes.c). During a backlog most of them fire before that.
 *
 * Invariants
 *  - A timer is deferred when it enters the heap. One that fires, or is cancelled or undone, stays
 *    in the heap until it comes first.
 *  - Each item names an entry of `changes`, so the heap is emptied before `changes` is reset.
 */
#ifndef LEAT_TASK_TIME_TIMER_HEAP_H
#define LEAT_TASK_TIME_TIMER_HEAP_H

#include "task/stores/changes.h"

struct deferred_timer {
    int64_t time_ms;
    size_t change; /* The index in `changes`, whose key is the timer's identity. */
};

struct timer_heap {
    struct deferred_timer *items;
    size_t count, capacity;
};

void timer_heap_finish(struct timer_heap *heap);
void timer_heap_push(struct timer_heap *heap, const struct changes *changes,
                     struct deferred_timer timer);
/** Returns the first timer that is still deferred, or NULL. It is valid until the next call. */
const struct deferred_timer *timer_heap_first(struct timer_heap *heap,
                                              const struct changes *changes);

/** Returns a lower bound of the times of the timers, or INT64_MAX. */
static inline int64_t timer_heap_bound(const struct timer_heap *heap)
{
    return heap->count > 0 ? heap->items[0].time_ms : INT64_MAX;
}

#endif
