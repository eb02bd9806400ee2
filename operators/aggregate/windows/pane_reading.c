/* SPDX-License-Identifier: Apache-2.0 */
/* Shows the open windows of panes. A reader may not write, so it does not migrate old panes. */
#include "old_panes.h"
#include "pane_closing.h"
#include "pane_times.h"
#include "record/bytes.h"

/* All panes of a key, and a window that moves over them, with those from `first` to before `end`.
 * Each pane before `split` holds the total from itself up to there, and `rest` has the others. So a
 * pane is added twice, however many windows overlap. */
struct reading {
    size_t count, first, split, end;
    int64_t closed; /* See closing_find_last. */
    int64_t *times;
    struct total **panes, *rest;
};

static leat_status load_all(const struct windows *windows, leat_context *ctx,
                            const struct pane *panes, struct reading *reading)
{
    leat_status status = LEAT_OK;
    reading->times = leat_scratch(ctx, reading->count * sizeof *reading->times);
    reading->panes = (struct total **)leat_scratch(ctx, reading->count * sizeof(struct total *));
    for (size_t i = 0; status == LEAT_OK && i < reading->count; i++) {
        reading->times[i] = panes[i].time;
        reading->panes[i] = totals_none(ctx, &windows->columns);
        status = windows_add(windows, ctx, panes[i].value, reading->panes[i]);
    }
    return status;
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
        status = panes_add_up_to(columns, ctx, reading->panes + reading->first,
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
                               struct reading *reading, int64_t end)
{
    int64_t start = pane_window_start(windows, end);
    int64_t from = pane_instant(windows, start), to = pane_instant(windows, end);
    if (end <= reading->closed || to + windows->grace <= leat_stream_time(ctx) || from == to) {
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

static leat_status read_key(const struct windows *windows, leat_context *ctx, leat_bytes key,
                            const struct pane *panes, size_t count)
{
    const leat_record row = {.key = key, .timestamp_ms = -1};
    struct reading reading = {.count = count};
    leat_status status = closing_find_last(windows, ctx, &reading.closed);
    status = status == LEAT_OK && count > 0 ? load_all(windows, ctx, panes, &reading) : status;
    int64_t end = INT64_MIN;
    for (; status == LEAT_OK && reading.first < reading.count; reading.first++) {
        int64_t pane = pane_local_start(windows, reading.times[reading.first]);
        int64_t earliest = pane_plus(windows, pane, windows->advance),
                last = pane_last_end(windows, pane);
        for (end = end > earliest ? end : earliest; status == LEAT_OK && end <= last;
             end = pane_plus(windows, end, windows->advance)) {
            status = read_window(windows, ctx, row, &reading, end);
        }
    }
    return status;
}

/* Forwards the windows of `*key`, which has old panes, and finds the next such key. */
static leat_status read_old(const struct windows *windows, leat_context *ctx, leat_bytes *key)
{
    struct pane *panes = NULL;
    size_t count = 0;
    leat_status status = old_panes_list(windows, ctx, *key, &panes, &count);
    status = status == LEAT_OK ? read_key(windows, ctx, *key, panes, count) : status;
    char *after = memcpy(leat_scratch(ctx, key->size + 1), key->data, key->size);
    after[key->size] = 0;
    return status == LEAT_OK ? old_panes_find(windows, ctx, (leat_bytes){after, key->size + 1}, key)
                             : status;
}

leat_status pane_read(const struct windows *windows, leat_context *ctx, leat_bytes from,
                      leat_bytes to)
{
    struct pane_merge merge = {0};
    leat_bytes old = {0};
    leat_status status = pane_merge_open(&merge, ctx, windows->panes, from, to, INT64_MAX);
    status = status == LEAT_OK ? old_panes_find(windows, ctx, from, &old) : status;
    while (status == LEAT_OK) {
        leat_bytes bound = merge.key.data != NULL ? merge.key : to;
        if (old.data != NULL && (bound.data == NULL || leat_bytes_compare(old, bound) < 0)) {
            status = read_old(windows, ctx, &old);
        } else if (merge.key.data != NULL) {
            status = read_key(windows, ctx, merge.key, merge.panes, merge.count);
            status = status == LEAT_OK ? pane_merge_next(&merge, ctx) : status;
        } else {
            break;
        }
    }
    pane_merge_close(&merge);
    return status;
}
