/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/timer_heap.h"

#include "base/status.h"

#include <stdlib.h>

static bool is_before(const struct changes *changes, struct deferred_timer a,
                      struct deferred_timer b)
{
    return a.time_ms != b.time_ms
               ? a.time_ms < b.time_ms
               : bytes_compare(changes->items[a.change].key, changes->items[b.change].key) < 0;
}

void timer_heap_finish(struct timer_heap *heap)
{
    free(heap->items);
    *heap = (struct timer_heap){0};
}

void timer_heap_push(struct timer_heap *heap, const struct changes *changes,
                     struct deferred_timer timer)
{
    ensure(timer.change < changes->count && changes->items[timer.change].deferred);
    if (heap->count == heap->capacity) {
        heap->capacity = heap->capacity == 0 ? 16 : heap->capacity * 2;
        heap->items = memory_resize(heap->items, heap->capacity * sizeof *heap->items);
    }
    size_t at = heap->count++;
    for (; at > 0 && is_before(changes, timer, heap->items[(at - 1) / 2]); at = (at - 1) / 2) {
        heap->items[at] = heap->items[(at - 1) / 2];
    }
    heap->items[at] = timer;
}

static void remove_first(struct timer_heap *heap, const struct changes *changes)
{
    ensure(heap->count > 0);
    struct deferred_timer *items = heap->items;
    const struct deferred_timer last = items[--heap->count];
    size_t at = 0;
    for (size_t child = 1; child < heap->count; at = child, child = 2 * at + 1) {
        if (child + 1 < heap->count && is_before(changes, items[child + 1], items[child])) {
            child++;
        }
        if (!is_before(changes, items[child], last)) {
            break;
        }
        items[at] = items[child];
    }
    items[at] = last;
}

const struct deferred_timer *timer_heap_first(struct timer_heap *heap,
                                              const struct changes *changes)
{
    for (; heap->count > 0; remove_first(heap, changes)) {
        ensure(heap->items[0].change < changes->count);
        if (changes->items[heap->items[0].change].deferred) {
            return &heap->items[0];
        }
    }
    return NULL;
}
