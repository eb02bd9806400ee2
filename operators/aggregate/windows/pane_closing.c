/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The timer WINDOW begins to close a window. Each key is then closed by a STEP of its own, which
 * sets the next one (record/extensions/parts.h). So a result is retried, fails and gets its sort
 * key alone, and a commit may fall between any two. The key of each timer is the window's end and a
 * record key.
 *
 * The *bounds* are one entry in the store `windows`, which exists while `panes` has any:
 *  - Windows close in order and once, also if `grace` changes, when their timers may not.
 *  - It has the hash of the parameters where init looks for it.
 *  - Release 0.2.0 does not know `panes`, and stops only at a store of its own that is not empty.
 */
#include "pane_closing.h"

#include "aggregate/window_values.h"
#include "base/try.h"
#include "cumulating.h"
#include "old_panes.h"
#include "pane_timers.h"
#include "pane_times.h"
#include "record/bytes.h"
#include "record/extensions/store_format.h"
#include "record/extensions/timer_roles.h"

#include <stdlib.h>

enum { TIMER_SWEEP = PANE_TIMER_WINDOW + 1 };

/* This is only a cache of what the stores hold. */
struct closing {
    struct pane_merge merge; /* of the window that closes */
    int64_t end;             /* of that window */
    struct window_values values;
    bool has_old; /* There may be old panes. */
};

/* Both are the ends of windows. */
struct bounds {
    int64_t closed; /* the last that has begun to close, or INT64_MIN */
    int64_t next;   /* the first that waits, or INT64_MAX */
};

/* This key is shorter than that of any pane or session, and sorts before them. */
static const leat_bytes bounds_key = {"\0\0\0\0\0\0\0\0", 8};

/* Call it only in a callback that has moved no key, since an undo would bring that one back. */
static leat_status look_for_old(const struct windows *windows, leat_context *ctx)
{
    leat_bytes key = {0};
    leat_status status = old_panes_find(windows, ctx, key, &key);
    windows->closing->has_old = status != LEAT_OK || key.data != NULL;
    return status;
}

leat_status closing_open(leat_context *ctx, struct windows *windows)
{
    windows->closing = calloc(1, sizeof *windows->closing);
    if (windows->closing == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    TRY(look_for_old(windows, ctx));
    return leat_store_open(ctx, PANE_STORE, &windows->panes);
}

void closing_close(struct closing *closing)
{
    if (closing != NULL) {
        pane_merge_close(&closing->merge);
        window_values_clear(&closing->values);
        free(closing);
    }
}

void closing_forget(struct closing *closing, int64_t start)
{
    closing->merge.key.data = NULL;
    if (start < closing->values.end) {
        window_values_clear(&closing->values);
    }
}

/* ---- Bounds ---- */

static leat_status load_bounds(const struct windows *windows, leat_context *ctx,
                               struct bounds *bounds)
{
    leat_bytes value;
    *bounds = (struct bounds){INT64_MIN, INT64_MAX};
    leat_status status = leat_get(windows->store, bounds_key, &value);
    if (status == LEAT_OK) {
        status = windows_take_hash(windows, ctx, &value, &(size_t){0});
        (void)stored_take_time(&value, &bounds->closed);
        (void)stored_take_time(&value, &bounds->next);
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

leat_status closing_find_last(const struct windows *windows, leat_context *ctx, int64_t *end)
{
    struct bounds bounds;
    leat_status status = load_bounds(windows, ctx, &bounds);
    *end = bounds.closed;
    return status;
}

static leat_status save_bounds(const struct windows *windows, leat_context *ctx,
                               struct bounds bounds)
{
    unsigned char value[4 + 8 + 8];
    stored_put(value, windows->hash, 4);
    stored_put(value + 4, (uint64_t)bounds.closed, 8);
    stored_put(value + 12, (uint64_t)bounds.next, 8);
    TRY(leat_raise_format(ctx, windows->store, WINDOWS_FORMAT_PANES));
    return leat_put(windows->store, bounds_key, (leat_bytes){value, sizeof value});
}

/* The first window from `end` on that has not begun to close. */
static int64_t first_unclosed(const struct windows *windows, struct bounds bounds, int64_t end)
{
    return end > bounds.closed ? end : pane_plus(windows, bounds.closed, windows->advance);
}

/* The first window from `end` on that ends after the timestamp. */
static int64_t first_ending_after(const struct windows *windows, int64_t end, int64_t time)
{
    return pane_instant(windows, end) > time
               ? end
               : pane_plus(windows, pane_start(windows, time), windows->advance);
}

/* Sets a timer for the close of the window that ends at `end`, but not before `earliest`. */
static leat_status set_timer(const struct windows *windows, leat_context *ctx, uint32_t id,
                             int64_t end, leat_bytes key, int64_t earliest)
{
    int64_t time = pane_due_time(windows, end);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, id, time > earliest ? time : earliest,
                          pane_key(ctx, end, key));
}

/* Lets the window wait for its timer. */
static leat_status schedule(const struct windows *windows, leat_context *ctx, struct bounds bounds,
                            int64_t end, int64_t earliest)
{
    end = first_unclosed(windows, bounds, end);
    leat_status status = set_timer(windows, ctx, PANE_TIMER_WINDOW, end, (leat_bytes){0}, earliest);
    return status == LEAT_OK && end < bounds.next
               ? save_bounds(windows, ctx, (struct bounds){bounds.closed, end})
               : status;
}

/* At the time 0, it comes before any window closes. */
static leat_status set_sweep(const struct windows *windows, leat_context *ctx)
{
    return windows->closing->has_old
               ? leat_timer_set(ctx, LEAT_STREAM_TIME, TIMER_SWEEP, 0, (leat_bytes){0})
               : LEAT_OK;
}

/* ---- New panes ---- */

leat_status closing_find_old(const struct windows *windows, leat_context *ctx, leat_bytes key,
                             bool *found)
{
    size_t moved_size = 0;
    leat_status status =
        windows->closing->has_old ? old_panes_move(windows, ctx, key, &moved_size) : LEAT_OK;
    *found = moved_size > 0;
    return status == LEAT_OK ? set_sweep(windows, ctx) : status;
}

leat_status closing_add_pane(const struct windows *windows, leat_context *ctx, int64_t start,
                             bool *late)
{
    struct bounds bounds;
    leat_status status = load_bounds(windows, ctx, &bounds);
    *late = pane_last_end(windows, start) <= bounds.closed;
    if (status != LEAT_OK || *late) {
        return status;
    }
    int64_t end = pane_plus(windows, start, windows->advance);
    end = first_unclosed(windows, bounds, first_ending_after(windows, end, leat_closed_time(ctx)));
    int64_t now = leat_stream_time(ctx);
    if (pane_due_time(windows, end) > now) {
        return schedule(windows, ctx, bounds, end, INT64_MIN);
    }
    /* The window has ended for this record, but another partition of the source may still bring
       records for it. The window's timer decides that. The record's first open window waits in
       any case. */
    TRY(set_timer(windows, ctx, PANE_TIMER_WINDOW, end, (leat_bytes){0}, INT64_MIN));
    end = first_unclosed(windows, bounds, first_ending_after(windows, end, now - windows->grace));
    bounds.next = end < bounds.next ? end : bounds.next;
    return save_bounds(windows, ctx, bounds);
}

/* ---- One key of a window ---- */

/* Marks the current key for `fill`, with the end of this window and the fields of `by`. After a
 * failed result the panes were not `added`, so the last one gives those fields. */
static leat_status put_mark(const struct windows *windows, leat_context *ctx, struct total *totals,
                            bool added)
{
    const struct closing *closing = windows->closing;
    if (!added) {
        (void)windows_add(windows, ctx, closing->merge.panes[closing->merge.count - 1].value,
                          totals);
    }
    leat_bytes end = pane_key(ctx, closing->end, (leat_bytes){0});
    return leat_put(windows->panes, pane_key(ctx, PANE_MARK, closing->merge.key),
                    totals_store_group(ctx, &windows->columns, totals, end));
}

/* Reads the mark of the current key, and removes it after its last window. Sets `*filled` if the
 * window gives a result although it is `empty`, and gives that result the fields of `by`. */
static leat_status use_mark(const struct windows *windows, leat_context *ctx, bool empty,
                            struct total *totals, bool *filled)
{
    const struct closing *closing = windows->closing;
    leat_bytes mark = closing->merge.mark;
    int64_t marked = 0;
    if (!stored_take_time(&mark, &marked)) {
        return LEAT_OK;
    }
    if (empty) {
        totals_load_group(&windows->columns, mark, totals);
    }
    *filled = marked + windows->fill_ms >= closing->end;
    return marked + windows->fill_ms > closing->end
               ? LEAT_OK
               : leat_remove(windows->panes, pane_key(ctx, PANE_MARK, closing->merge.key));
}

static leat_status add_up(const struct windows *windows, leat_context *ctx,
                          const struct pane *panes, size_t count, struct total *totals)
{
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < count; i++) {
        status = windows_add(windows, ctx, panes[i].value, totals);
    }
    if (status == LEAT_OK) {
        status = windows_load_lists(windows, ctx, windows->closing->merge.key, totals);
    }
    if (status != LEAT_OK || windows->entries == NULL || count == 0) {
        return status;
    }
    int64_t *times = leat_scratch(ctx, count * sizeof *times);
    for (size_t i = 0; i < count; i++) {
        times[i] = panes[i].time;
    }
    enum { MANY_PANES = 4 }; /* With fewer, merging them again costs as little as the cache. */
    struct closing *closing = windows->closing;
    struct entries entries = windows_entries(windows, ctx, closing->merge.key);
    if (windows->kind == WINDOW_HOPPING && count >= MANY_PANES && !closing->has_old) {
        window_values_begin(
            &closing->values, pane_plus(windows, closing->end, -windows->advance), closing->end,
            pane_plus(windows, pane_window_start(windows, closing->end), windows->advance));
        entries.cache = &closing->values;
    }
    return entries_finish(&entries, totals, times, count);
}

/* Removes the current key's panes before the time `kept`, with their counted values. */
static leat_status remove_panes(const struct windows *windows, leat_context *ctx, int64_t kept)
{
    const struct pane_merge *merge = &windows->closing->merge;
    const struct entries entries = windows_entries(windows, ctx, merge->key);
    leat_status status = LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < merge->count && merge->panes[i].time < kept; i++) {
        TRY(windows_remove_lists(windows, ctx, merge->key, merge->panes[i].value));
        status = leat_remove(windows->panes, pane_key(ctx, merge->panes[i].time, merge->key));
        if (status == LEAT_OK && windows->entries != NULL) {
            status = entries_remove(&entries, NULL, &merge->panes[i].time);
        }
    }
    return status;
}

/* Closes the window for the current key. Without `reports`, no record can make this fail. If it
 * sets `*unfinished`, the key needs another step. */
static leat_status close_key(const struct windows *windows, leat_context *ctx, bool reports,
                             bool *unfinished)
{
    const struct pane_merge *merge = &windows->closing->merge;
    int64_t end = windows->closing->end, start = pane_window_start(windows, end);
    bool cumulates = windows->kind == WINDOW_CUMULATING;
    bool is_last = end == pane_last_end(windows, start); /* No later window has its first pane. */
    size_t first = 0; /* Earlier releases left panes behind when a result was bad. */
    while (first < merge->count && merge->panes[first].time < start) {
        first++;
    }
    bool empty = first == merge->count, filled = false;
    int64_t from = pane_instant(windows, start), to = pane_instant(windows, end);
    bool marks = !empty && windows->fill_ms > 0;
    struct total *totals = totals_none(ctx, &windows->columns);
    leat_status status = marks ? LEAT_OK : use_mark(windows, ctx, empty, totals, &filled);
    /* The time zone may have skipped a whole window, or the last step of a cumulating one. */
    int64_t begun = cumulates ? pane_instant(windows, end - windows->advance) : from;
    reports = reports && !windows->update && (!empty || filled) && begun != to;
    if (status == LEAT_OK && reports && !is_last) {
        struct pane total = {pane_time(start)};
        TRY(cumulating_merge(windows, ctx, merge->key, merge->panes + first, merge->count - first,
                             &total, unfinished));
        if (*unfinished) {
            return LEAT_OK;
        }
        status = add_up(windows, ctx, &total, 1, totals);
    } else if (status == LEAT_OK && reports) {
        status = add_up(windows, ctx, merge->panes + first, merge->count - first, totals);
    }
    if (status == LEAT_OK && marks) {
        status = put_mark(windows, ctx, totals, reports);
    }
    if (status == LEAT_OK && is_last) {
        status = remove_panes(windows, ctx,
                              cumulates ? end : pane_plus(windows, start, windows->advance));
    }
    if (status == LEAT_OK && windows->update) {
        status = results_forget(windows->results, ctx, merge->key, from);
    }
    const leat_record result = {.key = merge->key, .timestamp_ms = to - 1};
    if (status != LEAT_OK || !reports) {
        return status;
    }
    return empty ? windows_forward_empty(windows, ctx, result, from, to, totals)
                 : windows_forward(windows, ctx, result, from, to, totals, true);
}

/* ---- A window ---- */

/* Finds the time of the first entry of `panes` from a time on. */
static leat_status find_time(const struct windows *windows, leat_context *ctx, int64_t *time)
{
    leat_cursor *cursor = NULL;
    leat_bytes key, value;
    leat_status status = leat_scan(windows->panes, pane_key(ctx, *time, (leat_bytes){0}),
                                   (leat_bytes){0}, 0, &cursor);
    if (status == LEAT_OK && (status = leat_next(cursor, &key, &value)) == LEAT_OK) {
        (void)stored_take_time(&key, time);
    }
    leat_cursor_close(cursor);
    return status;
}

/* After the last key: schedules the next window that has a mark or a pane. */
static leat_status finish_window(const struct windows *windows, leat_context *ctx, int64_t now)
{
    const struct bounds bounds = {windows->closing->end, INT64_MAX};
    pane_merge_close(&windows->closing->merge);
    window_values_end(&windows->closing->values);
    int64_t time = PANE_MARK;
    leat_status status = windows->closing->has_old ? look_for_old(windows, ctx) : LEAT_OK;
    status = status == LEAT_OK ? set_sweep(windows, ctx) : status;
    status = status == LEAT_OK ? find_time(windows, ctx, &time) : status;
    if (status == LEAT_OK) {
        return schedule(windows, ctx, bounds, bounds.closed, now);
    }
    time = 0;
    status = status == LEAT_NOT_FOUND ? find_time(windows, ctx, &time) : status;
    if (status == LEAT_OK) {
        int64_t end = pane_plus(windows, pane_local_start(windows, time), windows->advance);
        return schedule(windows, ctx, bounds, end, now);
    }
    return status != LEAT_NOT_FOUND    ? status
           : windows->closing->has_old ? LEAT_OK
                                       : leat_remove(windows->store, bounds_key);
}

/* Sets the step for the key that the merge stands on. */
static leat_status go_on(const struct windows *windows, leat_context *ctx, int64_t now)
{
    const struct closing *closing = windows->closing;
    return closing->merge.key.data == NULL
               ? finish_window(windows, ctx, now)
               : leat_timer_set(ctx, LEAT_STREAM_TIME, PANE_TIMER_STEP, now,
                                pane_key(ctx, closing->end, closing->merge.key));
}

static leat_status open_merge(const struct windows *windows, leat_context *ctx, int64_t end,
                              leat_bytes from)
{
    windows->closing->end = end;
    return pane_merge_open(&windows->closing->merge, ctx, windows->panes, from, (leat_bytes){0},
                           end);
}

/* After a restart, an undo or a record, the merge stands on another key or on none. After a split,
   another task may have the timer's key. The next key of this task then gets a step of its own. */
static leat_status step(const struct windows *windows, leat_context *ctx, const leat_timer *timer,
                        int64_t end, leat_bytes key)
{
    struct closing *closing = windows->closing;
    struct pane_merge *merge = &closing->merge;
    bool stands =
        merge->key.data != NULL && closing->end == end && leat_bytes_compare(merge->key, key) == 0;
    leat_status status = stands ? LEAT_OK : open_merge(windows, ctx, end, key);
    if (status == LEAT_OK && merge->key.data != NULL && leat_bytes_compare(merge->key, key) == 0) {
        bool unfinished = false;
        TRY(close_key(windows, ctx, timer->id == PANE_TIMER_STEP, &unfinished));
        status = unfinished ? open_merge(windows, ctx, end, key) : pane_merge_next(merge, ctx);
    }
    return status == LEAT_OK ? go_on(windows, ctx, timer->time_ms) : status;
}

/* If `grace` was lowered, an earlier window may still wait for its timer. Then that closes
 * first. */
static leat_status begin_window(const struct windows *windows, leat_context *ctx,
                                struct bounds bounds, int64_t end, int64_t now)
{
    end = end < bounds.next ? end : bounds.next;
    TRY(save_bounds(windows, ctx, (struct bounds){end, INT64_MAX}));
    TRY(open_merge(windows, ctx, end, (leat_bytes){0}));
    return go_on(windows, ctx, now);
}

/* Takes over a timer of an earlier release, which closed the next window of one key. The bounds do
   not have that window yet, so a later window may have closed first. */
static leat_status adopt(const struct windows *windows, leat_context *ctx, struct bounds bounds,
                         int64_t end, leat_bytes key, int64_t now)
{
    size_t moved_size = 0;
    closing_forget(windows->closing, INT64_MIN);
    leat_status status = old_panes_move(windows, ctx, key, &moved_size);
    int64_t next_end = pane_plus(windows, end, windows->advance);
    if (moved_size == 0 && !windows->update &&
        leat_stream_time(ctx) >= pane_due_time(windows, next_end)) {
        leat_warn_once(ctx, "grace",
                       "`grace` was lowered by more than the step of the windows while the node "
                       "had state of an earlier release, so a window that was open then may have "
                       "no result; to compute the windows again, use topology reset");
    }
    return status == LEAT_OK ? schedule(windows, ctx, bounds, end, now) : status;
}

static leat_status sweep(const struct windows *windows, leat_context *ctx)
{
    closing_forget(windows->closing, INT64_MIN);
    TRY(old_panes_sweep(windows, ctx, &windows->closing->has_old));
    return set_sweep(windows, ctx);
}

bool closing_is_bounds(leat_bytes key)
{
    return key.size == bounds_key.size;
}

bool closing_owns(const leat_timer *timer)
{
    return timer->id >= PANE_TIMER_STEP && timer->id <= TIMER_SWEEP;
}

leat_status closing_timer(const struct windows *windows, leat_context *ctx, const leat_timer *timer)
{
    leat_bytes key = timer->key;
    /* If `grace` has been lowered, this time lies after the close. */
    int64_t end = 0, now = timer->time_ms;
    if (timer->id == TIMER_SWEEP) {
        return sweep(windows, ctx);
    }
    (void)stored_take_time(&key, &end);
    if (timer->id == PANE_TIMER_STEP || timer->id == PANE_TIMER_SKIP) {
        return step(windows, ctx, timer, end, key);
    }
    if (pane_due_time(windows, end) > now) { /* `grace` has been raised since the timer was set. */
        return set_timer(windows, ctx, timer->id, end, key, now);
    }
    struct bounds bounds;
    TRY(load_bounds(windows, ctx, &bounds));
    int64_t stream_time = leat_stream_time(ctx);
    /* With emit "update" the timer may lag, and closing only removes panes. */
    bool past = stream_time >= now && !(windows->update && timer->id == PANE_TIMER_WINDOW);
    if (past) { /* The window closed before the pane began, so go to the first open window. */
        end = pane_start(windows, stream_time - windows->grace);
        end = pane_plus(windows, end, windows->advance);
    }
    if (timer->id != PANE_TIMER_WINDOW) {
        return adopt(windows, ctx, bounds, end, key, now);
    }
    if (past) {
        return schedule(windows, ctx, bounds, end, now);
    }
    return end > bounds.closed ? begin_window(windows, ctx, bounds, end, now) : LEAT_OK;
}
