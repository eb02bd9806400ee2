/* SPDX-License-Identifier: Apache-2.0 */
#include "sliding.h"

#include "base/stored.h"
#include "base/try.h"
#include "record/extensions/store_format.h"
#include "short_rows.h"

/* With a longer key, a counted value may be too long for an entry. That must fail the value's own
 * record, and not the one that makes the window long. */
enum { SHORT_KEY_LIMIT = STORED_KEY_LIMIT / 4 };

/* When this timer has fired, a record is late unless it is more than `size` after the last one. */
static leat_status set_timer(const struct group *group)
{
    return leat_timer_set(group->ctx, LEAT_STREAM_TIME, 0,
                          group->last_time + group->windows->size + 1, group->key);
}

/* Columns are only ever appended, so the oldest record has the fewest. */
static leat_status note_oldest(struct group *group, leat_bytes stored)
{
    return windows_take_hash(group->windows, group->ctx, &stored, &group->known);
}

/* Reads a row of a long window, and gives its key. */
static leat_status get_row(const struct group *group, int64_t number, leat_bytes *key,
                           leat_bytes *stored)
{
    *key = windows_key(group->ctx, group->key, number);
    leat_status status = leat_get(group->windows->store, *key, stored);
    return status == LEAT_NOT_FOUND ? columns_refuse_loss(group->ctx) : status;
}

static leat_status put_row(struct group *group, leat_bytes stored)
{
    return leat_put(group->windows->store, windows_key(group->ctx, group->key, group->next++),
                    stored);
}

/* ---- Between the two forms ---- */

static leat_status lengthen(struct group *group)
{
    struct total *row = totals_none(group->ctx, &group->windows->columns);
    for (leat_bytes stored; short_rows_take(&group->rows, &stored);) {
        TRY(put_row(group, stored));
        TRY(windows_load(group->windows, group->ctx, &stored, row));
        TRY(group_change_entries(group, row, true));
    }
    group->rows = (leat_bytes){0};
    return LEAT_OK;
}

/* Makes a long or new window short if it has few rows, and if a row of `size` bytes then fits. That
 * size also serves as an estimate for the others, so that most calls read none of them. */
static leat_status shorten(struct group *group, size_t size)
{
    const struct windows *windows = group->windows;
    leat_bytes rows = {"", 0}, key, stored;
    if ((size_t)(group->next - group->oldest) * size > SHORT_ROWS_LIMIT / 3 ||
        size > SHORT_ROWS_LIMIT || group->key.size > SHORT_KEY_LIMIT) {
        return LEAT_OK;
    }
    for (int64_t number = group->oldest; number < group->next; number++) {
        TRY(get_row(group, number, &key, &stored));
        if (rows.size + SHORT_ROW_HEAD_SIZE + stored.size > SHORT_ROWS_LIMIT / 3) {
            return LEAT_OK;
        }
        rows = short_rows_append(group->ctx, rows, stored);
    }
    struct total *row = totals_none(group->ctx, &windows->columns);
    for (group->rows = rows; short_rows_take(&rows, &stored); group->oldest++) {
        TRY(windows_load(windows, group->ctx, &stored, row));
        TRY(group_change_entries(group, row, false));
        TRY(leat_remove(windows->store, windows_key(group->ctx, group->key, group->oldest)));
    }
    return leat_raise_format(group->ctx, windows->store, WINDOWS_FORMAT_SHORT);
}

/* ---- Records and timers ---- */

static leat_status evict_short(struct group *group, int64_t until)
{
    struct total *row = totals_none(group->ctx, &group->windows->columns);
    for (leat_bytes rest = group->rows, stored; short_rows_take(&rest, &stored);
         group->rows = rest) {
        if (windows_time(stored) > until) {
            return note_oldest(group, stored);
        }
        TRY(windows_load(group->windows, group->ctx, &stored, row));
        TRY(group_change(group, row, false));
    }
    return LEAT_OK;
}

/* Takes out the records up to that time. Sets `*unfinished` if some are left for a later step
 * (steps.h). */
static leat_status evict_long(struct group *group, int64_t until, bool *unfinished)
{
    const struct windows *windows = group->windows;
    leat_context *ctx = group->ctx;
    struct total *row = totals_none(ctx, &windows->columns);
    size_t size = 0;
    leat_status status = LEAT_OK;
    *unfinished = false;
    for (; status == LEAT_OK && group->oldest < group->next; group->oldest++) {
        leat_bytes key, stored;
        TRY(get_row(group, group->oldest, &key, &stored));
        if (windows_time(stored) > until) {
            return note_oldest(group, stored);
        }
        if (size >= STEP_SIZE) {
            *unfinished = true;
            return LEAT_OK;
        }
        size += stored.size + (windows->columns.count + 1) * (key.size + WRITE_OVERHEAD);
        status = windows_load(windows, ctx, &stored, row);
        if (status == LEAT_OK) {
            status = group_change(group, row, false);
        }
        if (status == LEAT_OK) {
            status = leat_remove(windows->store, key);
        }
    }
    return status;
}

static leat_status append(struct group *group, struct total *row, int64_t time)
{
    const struct windows *windows = group->windows;
    leat_context *ctx = group->ctx;
    unsigned char end[sizeof time];
    struct total stored = {.text = windows_value(windows, ctx, 0, row)};
    stored_put(end, (uint64_t)time, sizeof end);
    total_append(ctx, &stored, (leat_bytes){end, sizeof end});
    group->last_time = time;
    size_t size = SHORT_ROW_HEAD_SIZE + stored.text.size;
    if (!group_is_short(group)) {
        TRY(shorten(group, size));
    } else if (group->rows.size + size > SHORT_ROWS_LIMIT) {
        TRY(lengthen(group));
    }
    if (group_is_short(group)) {
        group->rows = short_rows_append(ctx, group->rows, stored.text);
    } else {
        TRY(put_row(group, stored.text));
    }
    return group_change(group, row, true);
}

static leat_status slide(struct group *group, struct arrivals *arrivals, int64_t time)
{
    const struct windows *windows = group->windows;
    leat_record result = *arrivals->record;
    bool unfinished = false;
    TRY(arrivals_take(arrivals, group->ctx, &windows->columns, windows->one));
    TRY(group_is_short(group) ? evict_short(group, time - windows->size)
                              : evict_long(group, time - windows->size, &unfinished));
    if (unfinished) {
        TRY(group_store(group, false));
        return steps_suspend(windows->steps, group->ctx, STEP_PROCESS, arrivals->record);
    }
    TRY(append(group, windows->one, time));
    TRY(group_result(group, &result));
    TRY(group_store(group, false));
    if (group->first) {
        TRY(set_timer(group));
    }
    return results_forward(windows->results, group->ctx, &result, 0, true);
}

leat_status sliding_process(const struct windows *windows, leat_context *ctx,
                            struct arrivals *arrivals)
{
    const leat_record *record = arrivals->record;
    struct group group;
    TRY(windows_check_record(windows, ctx, record));
    TRY(group_load(&group, windows, ctx, record->key, true));
    /* The sorter's delay has been taken off the watermark, so no record may be behind that. */
    int64_t now = leat_stream_time(ctx), time = record->timestamp_ms;
    now = now > group.last_time ? now : group.last_time;
    if (time < now) {
        int64_t behind = now - time < TIME_LIMIT_MS ? now - time : TIME_LIMIT_MS;
        return windows_late(windows, ctx, arrivals, windows->grace + behind);
    }
    /* A tombstone has the broker's timestamp, which may be years after the source's event time. */
    return slide(&group, arrivals, record->value.data == NULL ? now : time);
}

leat_status sliding_timer(const struct windows *windows, leat_context *ctx, const leat_timer *timer)
{
    struct group group;
    leat_status status = group_load(&group, windows, ctx, timer->key, true);
    if (status != LEAT_OK || group.first) {
        return status;
    }
    if (group.last_time + windows->size >= timer->time_ms) {
        return set_timer(&group);
    }
    bool unfinished = false;
    TRY(group_is_short(&group) ? LEAT_OK : evict_long(&group, group.last_time, &unfinished));
    TRY(group_store(&group, !unfinished));
    if (!unfinished) {
        return LEAT_OK;
    }
    leat_request_commit(ctx);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, timer->time_ms, timer->key);
}

leat_status sliding_prepare_read(struct group *group, bool *open)
{
    const struct windows *windows = group->windows;
    leat_bytes rows = group->rows, stored;
    *open = leat_stream_time(group->ctx) <= group->last_time + windows->size;
    if (!short_rows_take(&rows, &stored)) {
        TRY(leat_get(windows->store, windows_key(group->ctx, group->key, group->oldest), &stored));
    }
    return note_oldest(group, stored);
}
