/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Panes: time is cut into panes as long as `advance`. A record is written once, into its pane,
 * however many windows overlap there. A window adds up its panes when it closes. Without a window
 * there is one pane for all time.
 *
 * The timer NEXT goes from window to window. When panes are left for later windows, it sets itself
 * for the next one and leaves the result to a timer REPORT: if the result is bad, its callback is
 * undone, and the next window must come all the same. With `fill` it goes on through empty windows.
 *
 * Starts and ends are local times here, in the store and in timers' keys, so that every day has 24
 * hours. `instant` converts them where they meet timestamps. In UTC the two are the same.
 */
#include "base/stored.h"
#include "equality.h"
#include "months.h"
#include "ranks.h"
#include "windows.h"

#include <string.h>

enum { TIMER_REPORT = 0, TIMER_NEXT = 1 }; /* of one time, the report of a key comes first */

static int64_t instant(const struct windows *windows, int64_t local)
{
    return windows->zone == NULL ? local : leat_zone_to_utc(windows->zone, local);
}

/* The bound of a pane that is `length` after this one, in the unit of `size`. */
static int64_t plus(const struct windows *windows, int64_t bound, int64_t length)
{
    return windows->months
               ? months_start(months_of(bound - windows->offset) + length) + windows->offset
               : bound + length;
}

/* Where the pane begins that a local time lies in; with an offset it may be before 1970. */
static inline int64_t local_start(const struct windows *windows, int64_t time)
{
    int64_t advance = windows->advance, start = time - windows->offset;
    start = windows->months ? months_start(calendar_divide(months_of(start), advance) * advance)
                            : calendar_divide(start, advance) * advance;
    return start + windows->offset;
}

/* The same for a timestamp. */
static int64_t pane_start(const struct windows *windows, int64_t time)
{
    int64_t advance = windows->advance, start = local_start(windows, time);
    if (windows->zone == NULL) {
        return start;
    }
    while (instant(windows, start) > time) {
        start = plus(windows, start, -advance);
    }
    while (instant(windows, plus(windows, start, advance)) <= time) {
        start = plus(windows, start, advance);
    }
    return start;
}

/* The T of a pane. One that begins before 1970 has 0: then there is none that begins at 0. */
static int64_t pane_time(int64_t start)
{
    return start < 0 ? 0 : start;
}

/* Sets a timer for the close of the window that ends at `end`, but not before `earliest`. */
static leat_status set_timer(const struct windows *windows, leat_context *ctx, uint32_t id,
                             int64_t end, leat_bytes key, int64_t earliest)
{
    int64_t time = instant(windows, end) + windows->grace;
    unsigned char *made = leat_scratch(ctx, 8 + key.size);
    stored_put(made, (uint64_t)end, 8);
    memcpy(made + 8, key.data, key.size);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, id, time > earliest ? time : earliest,
                          (leat_bytes){made, 8 + key.size});
}

/* ---- Updates of hopping windows ---- */

/* Adds the key's panes that begin in [first, to) to `panes`, which has NULL for each. */
static leat_status load_panes(const struct windows *windows, leat_context *ctx, leat_bytes key,
                              int64_t first, int64_t to, struct total **panes)
{
    leat_cursor *cursor = NULL;
    leat_bytes found, value;
    leat_status status = leat_scan(windows->store, windows_key(ctx, key, pane_time(first)),
                                   windows_key(ctx, key, to), 0, &cursor);
    while (status == LEAT_OK) {
        status = leat_next(cursor, &found, &value);
        if (status != LEAT_OK) {
            break;
        }
        struct total *totals = totals_none(ctx, &windows->columns);
        panes[(windows_time(found) - first) / windows->advance] = totals;
        status = windows_add(windows, ctx, value, totals);
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* Makes each of the panes up to `own` the total from itself to `own`. */
static leat_status add_up_to(const struct columns *columns, leat_context *ctx, struct total **panes,
                             size_t own)
{
    leat_status status = LEAT_OK;
    for (size_t i = own; status == LEAT_OK && i-- > 0;) {
        if (panes[i] == NULL) {
            panes[i] = panes[i + 1];
        } else {
            status = totals_add(ctx, columns, panes[i], panes[i + 1]);
        }
    }
    return status;
}

/* Forwards the result of each open window that has the record's pane. A window is its panes up to
 * that one, plus those behind it. Both sums are shared, so the cost is linear in the overlap. */
static leat_status update_windows(const struct windows *windows, leat_context *ctx,
                                  const leat_record *record, int64_t pane, bool begins)
{
    const struct columns *columns = &windows->columns;
    int64_t start = pane - windows->size + windows->advance;
    while (instant(windows, start + windows->size) + windows->grace <= leat_stream_time(ctx)) {
        start += windows->advance;
    }
    size_t overlap = (size_t)(windows->size / windows->advance);
    size_t own = (size_t)((pane - start) / windows->advance);
    size_t size = (own + overlap) * sizeof(struct total *);
    struct total **panes = memset(leat_scratch(ctx, size), 0, size);
    leat_status status = load_panes(windows, ctx, record->key, start, pane + windows->size, panes);
    size_t alone = own; /* The windows from this one on have no pane before the record's. */
    while (alone > 0 && panes[alone - 1] == NULL) {
        alone--;
    }
    if (status == LEAT_OK) {
        status = add_up_to(columns, ctx, panes, own);
    }
    struct total *behind = totals_none(ctx, columns);
    for (size_t i = 0, next = own + 1; status == LEAT_OK && i <= own; i++) {
        for (; status == LEAT_OK && next < i + overlap; next++) {
            if (panes[next] != NULL) {
                begins = false;
                status = totals_add(ctx, columns, behind, panes[next]);
            }
        }
        struct total *totals = totals_none(ctx, columns);
        if (status == LEAT_OK) {
            status = totals_add(ctx, columns, totals, panes[i]);
        }
        if (status == LEAT_OK) {
            status = totals_add(ctx, columns, totals, behind);
        }
        if (status == LEAT_OK) {
            status = windows_forward(windows, ctx, *record, instant(windows, start),
                                     instant(windows, start + windows->size), totals,
                                     begins && i >= alone);
        }
        start += windows->advance;
    }
    return status;
}

/* ---- Records ---- */

int64_t pane_close_time(const struct windows *windows, int64_t time)
{
    return instant(windows, plus(windows, pane_start(windows, time), windows->advance)) +
           windows->grace;
}

/* Adds the next record. Those after it follow if they belong to the pane and need no report. */
static leat_status add_records(const struct windows *windows, leat_context *ctx,
                               struct arrivals *arrivals, int64_t start, struct total *totals)
{
    leat_status status = windows_add_record(windows, ctx, arrivals, pane_time(start), totals);
    if (!arrivals->more || windows->update) {
        return status;
    }
    int64_t from = instant(windows, start),
            to = instant(windows, plus(windows, start, windows->advance));
    bool open = to + windows->grace > leat_stream_time(ctx);
    while (status == LEAT_OK && open && arrivals->more && arrivals->time >= from &&
           arrivals->time < to) {
        status = windows_add_record(windows, ctx, arrivals, pane_time(start), totals);
    }
    return status;
}

/* Forwards what a record has changed. `before` is the first column's text without the record. */
static leat_status update(const struct windows *windows, leat_context *ctx,
                          const leat_record *record, int64_t start, struct total *totals,
                          leat_bytes before, bool begins)
{
    if (windows->columns.ranking != NULL) {
        return ranks_update(&windows->columns, ctx, *record, totals, before);
    }
    if (windows->kind == WINDOW_HOPPING) {
        return update_windows(windows, ctx, record, start, begins);
    }
    return windows_forward(windows, ctx, *record, instant(windows, start),
                           instant(windows, plus(windows, start, windows->size)), totals, begins);
}

/* Sets the timer of a new pane's first window. Even if that is over for this record, another
 * partition of the source may still bring some of it. */
static leat_status begin_pane(const struct windows *windows, leat_context *ctx, leat_bytes key,
                              int64_t start)
{
    leat_status status = windows->fill.length_ms > 0 ? fill_check_key(ctx, key) : LEAT_OK;
    int64_t end = plus(windows, start, windows->advance);
    return status == LEAT_OK ? set_timer(windows, ctx, TIMER_NEXT, end, key, INT64_MIN) : status;
}

static leat_status add_to_pane(const struct windows *windows, leat_context *ctx,
                               struct arrivals *arrivals, int64_t start)
{
    const leat_record record = arrivals_next(arrivals);
    struct total *totals = totals_none(ctx, &windows->columns);
    leat_bytes key = windows_key(ctx, record.key, pane_time(start)), stored;
    leat_status status = leat_get(windows->store, key, &stored);
    bool begins = status == LEAT_NOT_FOUND;
    if (status == LEAT_OK) {
        status = windows_add(windows, ctx, stored, totals);
    }
    leat_bytes before = totals->text;
    if (status == LEAT_OK || begins) {
        status = add_records(windows, ctx, arrivals, start, totals);
    }
    if (status == LEAT_OK && windows->update && windows->columns.ranking != NULL &&
        before.size == totals->text.size &&
        (before.size == 0 || equality_compare(before, totals->text) == 0)) {
        return LEAT_OK; /* Most records change no rank. */
    }
    if (status == LEAT_OK) {
        status = windows_put(windows, ctx, key, 0, totals);
    }
    if (status == LEAT_OK && begins && windows->kind != WINDOW_NONE) {
        status = begin_pane(windows, ctx, record.key, start);
    }
    return status == LEAT_OK && windows->update
               ? update(windows, ctx, &record, start, totals, before, begins)
               : status;
}

leat_status pane_process(const struct windows *windows, leat_context *ctx,
                         struct arrivals *arrivals)
{
    if (windows->kind == WINDOW_NONE) {
        return add_to_pane(windows, ctx, arrivals, 0);
    }
    int64_t start = pane_start(windows, arrivals->time), now = leat_stream_time(ctx);
    int64_t first_end = instant(windows, plus(windows, start, windows->advance));
    if (first_end + windows->grace <= now) {
        if (instant(windows, plus(windows, start, windows->size)) + windows->grace <= now) {
            return windows_late(windows, ctx, arrivals, now - first_end + 1);
        }
        leat_report_late(ctx, LEAT_LATE_IN_PART, now - first_end + 1);
    }
    return add_to_pane(windows, ctx, arrivals, start);
}

/* ---- Closing ---- */

/* A window that closes. */
struct closing {
    leat_bytes key;
    int64_t start, end;
    int64_t kept; /* The panes from here on belong to later windows too. */
    struct total *totals;
    size_t count;   /* of its panes */
    int64_t *times; /* T of each pane, if a column has counted values */
};

static leat_status remove_values(const struct windows *windows, leat_context *ctx, leat_bytes key,
                                 int64_t time)
{
    const struct entries entries = windows_entries(windows, ctx, key);
    return windows->entries != NULL ? entries_remove(&entries, NULL, &time) : LEAT_OK;
}

static leat_status add_pane(const struct windows *windows, leat_context *ctx,
                            struct closing *closing, int64_t time, leat_bytes value)
{
    if (closing->times != NULL) {
        closing->times[closing->count] = time;
    }
    closing->count++;
    return windows->update ? LEAT_OK : windows_add(windows, ctx, value, closing->totals);
}

/* Adds up the panes of the window, and removes those that no later window needs: also older ones,
 * which are left when a result was bad. */
static leat_status add_panes(const struct windows *windows, leat_context *ctx,
                             struct closing *closing)
{
    leat_cursor *cursor = NULL;
    leat_bytes key = closing->key, found, value;
    leat_status status = leat_scan(windows->store, windows_key(ctx, key, 0),
                                   windows_key(ctx, key, closing->end), 0, &cursor);
    while (status == LEAT_OK) {
        status = leat_next(cursor, &found, &value);
        if (status != LEAT_OK) {
            break;
        }
        int64_t time = windows_time(found);
        status = time >= closing->start ? add_pane(windows, ctx, closing, time, value)
                                        : remove_values(windows, ctx, key, time);
        if (status == LEAT_OK && time < closing->kept) {
            status = leat_remove(windows->store, windows_key(ctx, key, time));
        }
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* Reads the counted values of the window, and then removes those of its first pane. */
static leat_status close_values(const struct windows *windows, leat_context *ctx,
                                const struct closing *closing)
{
    const struct entries entries = windows_entries(windows, ctx, closing->key);
    leat_status status = entries_finish(&entries, closing->totals, closing->times, closing->count);
    if (status != LEAT_OK || closing->times[0] >= closing->kept) {
        return status;
    }
    return entries_remove(&entries, NULL, closing->times);
}

/* A timer keeps the `grace` that it was set with. So the timer of a later window may come first,
 * and take this one's panes for those of a bad result. */
static void warn_if_overtaken(const struct windows *windows, leat_context *ctx, int64_t end)
{
    int64_t next_end = instant(windows, plus(windows, end, windows->advance));
    if (!windows->update && leat_stream_time(ctx) >= next_end + windows->grace) {
        leat_warn_once(ctx, "grace",
                       "`grace` was lowered by more than the step of the windows, so a window "
                       "that was open then may have no result; lower it in smaller steps, or "
                       "compute the windows again with topology reset");
    }
}

/* With `fills`, a window without records gives a result too. */
static leat_status close_window(const struct windows *windows, leat_context *ctx, leat_bytes key,
                                int64_t end, bool fills)
{
    int64_t start = plus(windows, end, -windows->size);
    struct closing closing = {key, start, end, plus(windows, start, windows->advance),
                              totals_none(ctx, &windows->columns)};
    if (windows->entries != NULL) {
        size_t overlap = (size_t)(windows->size / windows->advance);
        closing.times = leat_scratch(ctx, overlap * sizeof *closing.times);
    }
    leat_status status = add_panes(windows, ctx, &closing);
    if (status == LEAT_OK && closing.count > 0 && closing.times != NULL) {
        status = close_values(windows, ctx, &closing);
    }
    if (status != LEAT_OK) {
        return status;
    }
    if (closing.count == 0 && !fills) {
        warn_if_overtaken(windows, ctx, end);
        return LEAT_OK;
    }
    start = instant(windows, start);
    end = instant(windows, end);
    if (windows->update) {
        return results_forget(windows->results, ctx, key, start);
    }
    if (start == end) {
        return LEAT_OK; /* The time zone has skipped this day. */
    }
    leat_record result = {.key = key, .timestamp_ms = end - 1};
    return windows_forward(windows, ctx, result, start, end, closing.totals, true);
}

/* The timer NEXT, at the time `now`. */
static leat_status go_on(const struct windows *windows, leat_context *ctx, leat_bytes key,
                         int64_t end, int64_t now)
{
    int64_t start = plus(windows, end, -windows->size), pane = 0, last_end = INT64_MIN;
    int64_t kept = pane_time(plus(windows, start, windows->advance));
    leat_status status = windows_find(windows, ctx, key, kept, end, &pane);
    bool more = pane < end;
    if (status == LEAT_OK && windows->fill.entries != NULL && !more) {
        status = windows_find(windows, ctx, key, pane_time(start), kept, &pane);
    }
    if (status == LEAT_OK && windows->fill.entries != NULL) {
        status = fill_close(&windows->fill, ctx, key, end, pane >= end, &last_end);
    }
    if (status == LEAT_OK && (more || last_end > end)) {
        status =
            set_timer(windows, ctx, TIMER_NEXT, plus(windows, end, windows->advance), key, now);
    }
    if (status != LEAT_OK) {
        return status;
    }
    return more || (windows->fill.length_ms > 0 && last_end >= end)
               ? set_timer(windows, ctx, TIMER_REPORT, end, key, now)
               : close_window(windows, ctx, key, end, false);
}

leat_status pane_timer(const struct windows *windows, leat_context *ctx, const leat_timer *timer)
{
    leat_bytes key = timer->key;
    int64_t end = 0;
    (void)stored_take_time(&key, &end);
    int64_t now = timer->time_ms; /* It is after the close if `grace` was more when it was set. */
    if (instant(windows, end) + windows->grace > now) { /* `grace` was less when it was set. */
        return set_timer(windows, ctx, timer->id, end, key, now);
    }
    if (leat_stream_time(ctx) >= now) {
        /* It was closed before the pane began: on to the first that is open. */
        int64_t open = pane_start(windows, leat_stream_time(ctx) - windows->grace);
        return set_timer(windows, ctx, timer->id, plus(windows, open, windows->advance), key, now);
    }
    return timer->id == TIMER_NEXT
               ? go_on(windows, ctx, key, end, now)
               : close_window(windows, ctx, key, end, windows->fill.length_ms > 0);
}

/* ---- Reading ---- */

/* All panes of a key, and a window that moves over them, with those from `first` to before `end`.
 * Each pane before `split` holds the total from itself up to there, and `rest` has the others. So a
 * pane is added twice, however many windows overlap. */
struct reading {
    size_t count, first, split, end;
    int64_t *times;
    struct total **panes, *rest;
};

static void *grown(leat_context *ctx, const void *items, size_t size)
{
    void *larger = leat_scratch(ctx, 2 * size + sizeof(int64_t));
    return size == 0 ? larger : memcpy(larger, items, size);
}

static leat_status load_all(const struct windows *windows, leat_context *ctx, leat_bytes key,
                            struct reading *reading)
{
    leat_cursor *cursor = NULL;
    leat_bytes found, value;
    leat_status status = leat_scan(windows->store, windows_key(ctx, key, 0),
                                   windows_key(ctx, key, INT64_MAX), 0, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &found, &value)) == LEAT_OK) {
        size_t i = reading->count++;
        if ((i & (i - 1)) == 0) {
            reading->times = grown(ctx, reading->times, i * sizeof *reading->times);
            reading->panes = (struct total **)grown(ctx, (const void *)reading->panes,
                                                    i * sizeof(struct total *));
        }
        reading->times[i] = windows_time(found);
        reading->panes[i] = totals_none(ctx, &windows->columns);
        status = windows_add(windows, ctx, value, reading->panes[i]);
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* Adds up the panes from `first` on that begin before `end`. There is at least one. */
static leat_status add_window(const struct columns *columns, leat_context *ctx,
                              struct reading *reading, int64_t end, struct total *totals)
{
    size_t added = reading->end;
    leat_status status = LEAT_OK;
    reading->end = added > reading->first ? added : reading->first + 1;
    while (reading->end < reading->count && reading->times[reading->end] < end) {
        reading->end++;
    }
    if (reading->first >= reading->split) {
        added = reading->split = reading->end;
        reading->rest = totals_none(ctx, columns);
        status = add_up_to(columns, ctx, reading->panes + reading->first,
                           reading->end - reading->first - 1);
    }
    for (; status == LEAT_OK && added < reading->end; added++) {
        status = totals_add(ctx, columns, reading->rest, reading->panes[added]);
    }
    if (status == LEAT_OK) {
        status = totals_add(ctx, columns, totals, reading->panes[reading->first]);
    }
    return status == LEAT_OK ? totals_add(ctx, columns, totals, reading->rest) : status;
}

static leat_status read_window(const struct windows *windows, leat_context *ctx, leat_record row,
                               struct reading *reading, int64_t start)
{
    int64_t end = plus(windows, start, windows->size);
    int64_t from = instant(windows, start), to = instant(windows, end);
    if (to + windows->grace <= leat_stream_time(ctx) || from == to) {
        return LEAT_OK;
    }
    struct total *totals = totals_none(ctx, &windows->columns);
    leat_status status = add_window(&windows->columns, ctx, reading, end, totals);
    if (status == LEAT_OK && windows->entries != NULL) {
        const struct entries entries = windows_entries(windows, ctx, row.key);
        status = entries_finish(&entries, totals, reading->times + reading->first,
                                reading->end - reading->first);
    }
    return status == LEAT_OK ? windows_forward(windows, ctx, row, from, to, totals, true) : status;
}

leat_status pane_read(const struct windows *windows, leat_context *ctx, leat_record row)
{
    struct reading reading = {0};
    leat_status status = load_all(windows, ctx, row.key, &reading);
    int64_t start = INT64_MIN;
    for (; status == LEAT_OK && reading.first < reading.count; reading.first++) {
        int64_t pane = local_start(windows, reading.times[reading.first]);
        int64_t earliest = plus(windows, pane, windows->advance - windows->size);
        for (start = start > earliest ? start : earliest; status == LEAT_OK && start <= pane;
             start = plus(windows, start, windows->advance)) {
            status = read_window(windows, ctx, row, &reading, start);
        }
    }
    return status;
}
