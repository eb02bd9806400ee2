/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sessions: those of a key lie more than `gap` apart from each other. Their timers are lazy: a
 * session that has grown still has its first timer, which then sets itself again.
 */
#include "base/key_times.h"
#include "base/stored.h"
#include "base/try.h"
#include "record/extensions/timer_roles.h"
#include "windows.h"

enum { TOUCHED = 2 /* sessions that a record can join, since they lie apart */ };

/* The sessions that a record joins, latest first, and what becomes of them. */
struct joined {
    int64_t starts[TOUCHED];
    int count;
    int64_t start, last;
    bool due; /* one of them should be closed by now */
};

/* Returns when a session closes whose last record has this time. */
static int64_t session_close_time(const struct windows *windows, int64_t last)
{
    return last + 1 + windows->gap + windows->grace;
}

static leat_status find(const struct windows *windows, leat_context *ctx,
                        const struct arrivals *arrivals, struct joined *joined)
{
    const leat_record *record = arrivals->record;
    int64_t time = arrivals->time;
    leat_cursor *cursor = NULL;
    leat_bytes key, value;
    *joined = (struct joined){.start = time, .last = time};
    leat_status status =
        leat_scan(windows->store, windows_key(ctx, record->key, 0),
                  windows_key(ctx, record->key, time + windows->gap + 1), LEAT_REVERSE, &cursor);
    while (status == LEAT_OK && joined->count < TOUCHED) {
        int64_t last = 0;
        status = leat_next(cursor, &key, &value);
        if (status != LEAT_OK || !stored_take_time(&value, &last) || last + windows->gap < time) {
            break;
        }
        int64_t start = windows_time(key);
        joined->starts[joined->count++] = start;
        joined->start = start < joined->start ? start : joined->start;
        joined->last = last > joined->last ? last : joined->last;
        joined->due = joined->due || session_close_time(windows, last) <= leat_stream_time(ctx);
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* With emit "update" timers may lag, so those of the sessions that the record meets fire here. A
   session that is not over yet only gets its timer again. */
static leat_status find_open(const struct windows *windows, leat_context *ctx,
                             const struct arrivals *arrivals, struct joined *joined)
{
    TRY(find(windows, ctx, arrivals, joined));
    if (!windows->update || !joined->due) {
        return LEAT_OK;
    }
    for (int i = 0; i < joined->count; i++) {
        const leat_timer timer = {.time_ms = leat_fired_time(ctx),
                                  .key =
                                      windows_key(ctx, arrivals->record->key, joined->starts[i])};
        TRY(session_timer(windows, ctx, &timer));
    }
    leat_note_timer(ctx, leat_fired_time(ctx));
    return find(windows, ctx, arrivals, joined);
}

static leat_status set_timer(const struct windows *windows, leat_context *ctx, int64_t last,
                             leat_bytes stored_key)
{
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, session_close_time(windows, last), stored_key);
}

static leat_status merge_values(const struct windows *windows, leat_context *ctx, leat_bytes key,
                                leat_bytes value, struct total *totals)
{
    const struct entries entries = windows_entries(windows, ctx, key);
    struct total *other = totals_none(ctx, &windows->columns);
    TRY(windows_load(windows, ctx, &value, other));
    return entries_merge(&entries, totals, other);
}

/* Adds up what is joined, in order of time, and removes what now has an earlier start. */
static leat_status merge(const struct windows *windows, leat_context *ctx, leat_bytes key,
                         const struct joined *joined, struct total *totals)
{
    leat_status status = LEAT_OK;
    for (int i = joined->count - 1; status == LEAT_OK && i >= 0; i--) {
        leat_bytes value, stored_key = windows_key(ctx, key, joined->starts[i]);
        status = leat_get(windows->store, stored_key, &value);
        if (status == LEAT_OK && windows->entries != NULL) {
            status = merge_values(windows, ctx, key, value, totals);
        }
        if (status == LEAT_OK) {
            status = windows_add(windows, ctx, value, totals);
        }
        if (status == LEAT_OK && joined->starts[i] != joined->start) {
            status = leat_remove(windows->store, stored_key);
        }
    }
    return status;
}

/* Whether no session had this start before. */
static bool begins(const struct joined *joined)
{
    return joined->count == 0 || joined->start != joined->starts[joined->count - 1];
}

/* Withdraws the starts that the record has ended, earliest first, and forwards its session. */
static leat_status update(const struct windows *windows, leat_context *ctx,
                          const leat_record *record, const struct joined *joined,
                          struct total *totals)
{
    for (int i = joined->count - 1; i >= 0; i--) {
        if (joined->starts[i] == joined->start) {
            continue;
        }
        TRY(results_withdraw(windows->results, ctx, record, joined->starts[i]));
    }
    return windows_forward(windows, ctx, *record, joined->start, joined->last + 1, totals,
                           begins(joined));
}

/* Adds the next record, and those after it that keep the start and touch no other session. */
static leat_status add_records(const struct windows *windows, leat_context *ctx,
                               struct arrivals *arrivals, struct joined *joined,
                               struct total *totals)
{
    int64_t next_start = INT64_MAX;
    leat_status status = windows_add_record(windows, ctx, arrivals, arrivals->time, totals);
    if (status != LEAT_OK || !arrivals->more || windows->update) {
        return status;
    }
    status =
        windows_find(windows, ctx, arrivals->record->key, joined->last + 1, INT64_MAX, &next_start);
    while (status == LEAT_OK && arrivals->more && arrivals->time >= joined->start &&
           arrivals->time <= joined->last + windows->gap &&
           arrivals->time + windows->gap < next_start) {
        joined->last = arrivals->time > joined->last ? arrivals->time : joined->last;
        status = windows_add_record(windows, ctx, arrivals, arrivals->time, totals);
    }
    return status;
}

/* A record that is further out of order than `grace` may belong to a session that has closed. */
static void report_disorder(const struct windows *windows, leat_context *ctx,
                            const struct arrivals *arrivals, int64_t now)
{
    if (windows->closed == NULL) {
        leat_report_late(ctx, LEAT_LATE_BUT_KEPT, now - arrivals->time);
    } else if (key_times_may_have(windows->closed, arrivals->record->key,
                                  arrivals->time - windows->gap, INT64_MAX)) {
        leat_report_late(ctx, LEAT_LATE_IN_PART, now - arrivals->time);
    }
}

leat_status session_process(const struct windows *windows, leat_context *ctx,
                            struct arrivals *arrivals)
{
    const leat_record record = arrivals_next(arrivals);
    struct joined joined;
    leat_status status = find_open(windows, ctx, arrivals, &joined);
    if (status == LEAT_OK && windows->steps->unfinished) {
        /* The closed session still has counted values, perhaps under this record's time. Records
           with such values come one by one, never as partials. */
        arrivals->more = false;
        return steps_suspend(windows->steps, ctx, STEP_PROCESS, arrivals->record);
    }
    int64_t now = leat_stream_time(ctx);
    if (status == LEAT_OK && session_close_time(windows, joined.last) <= now) {
        return windows_late(windows, ctx, arrivals, now - joined.last - windows->gap);
    }
    if (arrivals->time + windows->grace < now) {
        report_disorder(windows, ctx, arrivals, now);
    }
    struct total *totals = totals_none(ctx, &windows->columns);
    leat_bytes key = windows_key(ctx, record.key, joined.start);
    if (status == LEAT_OK) {
        status = merge(windows, ctx, record.key, &joined, totals);
    }
    if (status == LEAT_OK) {
        status = add_records(windows, ctx, arrivals, &joined, totals);
    }
    if (status == LEAT_OK && windows->entries != NULL) {
        const struct entries entries = windows_entries(windows, ctx, record.key);
        status = entries_remove_unknown(&entries, totals);
    }
    if (status == LEAT_OK) {
        status = windows_put(windows, ctx, key, joined.last, totals);
    }
    /* A session that is due has lost its timer if its result has failed. */
    if (status == LEAT_OK && (begins(&joined) || joined.due)) {
        status = set_timer(windows, ctx, joined.last, key);
    }
    return status == LEAT_OK && windows->update ? update(windows, ctx, &record, &joined, totals)
                                                : status;
}

leat_status session_timer(const struct windows *windows, leat_context *ctx, const leat_timer *timer)
{
    leat_bytes rest = timer->key, value, after_last;
    leat_record result = {0};
    int64_t last = 0;
    leat_status status = leat_get(windows->store, timer->key, &value);
    if (status != LEAT_OK) {
        /* A missing session has been merged into one with an earlier start. */
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    after_last = value;
    if (!stored_take_time(&after_last, &last) || !stored_key_take(ctx, &rest, &result.key)) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "a stored session ends too early");
    }
    if (session_close_time(windows, last) > timer->time_ms) {
        return set_timer(windows, ctx, last, timer->key);
    }
    struct total *totals = totals_none(ctx, &windows->columns);
    TRY(windows_add(windows, ctx, value, totals));
    TRY(windows_load_lists(windows, ctx, result.key, totals));
    TRY(windows_remove_lists(windows, ctx, result.key, value));
    status = leat_remove(windows->store, timer->key);
    if (status == LEAT_OK && windows->entries != NULL) {
        const struct entries entries = windows_entries(windows, ctx, result.key);
        status = entries_finish(&entries, totals, NULL, 1);
        status = status == LEAT_OK ? entries_remove(&entries, totals, NULL) : status;
    }
    if (status != LEAT_OK) {
        return status;
    }
    int64_t start = windows_time(timer->key);
    result.timestamp_ms = last;
    TRY(windows->update ? results_forget(windows->results, ctx, result.key, start)
                        : windows_forward(windows, ctx, result, start, last + 1, totals, true));
    if (windows->closed != NULL) {
        key_times_add(windows->closed, result.key, last);
    }
    return LEAT_OK;
}

static leat_status read_session(const struct windows *windows, leat_context *ctx, leat_record row,
                                int64_t start, leat_bytes value)
{
    leat_bytes head = value;
    int64_t last = 0;
    if (stored_take_time(&head, &last) &&
        session_close_time(windows, last) <= leat_stream_time(ctx)) {
        return LEAT_OK;
    }
    struct total *totals = totals_none(ctx, &windows->columns);
    leat_status status = windows_add(windows, ctx, value, totals);
    if (status == LEAT_OK && windows->entries != NULL) {
        const struct entries entries = windows_entries(windows, ctx, row.key);
        status = entries_finish(&entries, totals, NULL, 1);
    }
    return status == LEAT_OK ? windows_forward(windows, ctx, row, start, last + 1, totals, true)
                             : status;
}

leat_status session_read(const struct windows *windows, leat_context *ctx, leat_record row)
{
    leat_cursor *cursor = NULL;
    leat_bytes found, value;
    leat_status status = leat_scan(windows->store, windows_key(ctx, row.key, 0),
                                   windows_key(ctx, row.key, INT64_MAX), 0, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &found, &value)) == LEAT_OK) {
        status = read_session(windows, ctx, row, windows_time(found), value);
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}
