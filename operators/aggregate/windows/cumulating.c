/* SPDX-License-Identifier: Apache-2.0 */
#include "cumulating.h"

#include "base/try.h"
#include "long_lists.h"
#include "pane_closing.h"
#include "pane_times.h"

/* A merged pane must not begin again, since the total may still have long lists under its time. */
leat_status cumulating_find_open_pane(const struct windows *windows, leat_context *ctx,
                                      int64_t *start, bool *late)
{
    int64_t closed = INT64_MIN, end = pane_last_end(windows, *start);
    TRY(closing_find_last(windows, ctx, &closed));
    if (pane_due_time(windows, *start + windows->advance) <= leat_stream_time(ctx)) {
        *start = pane_start(windows, leat_stream_time(ctx) - windows->grace);
    }
    *start = *start > closed ? *start : closed;
    *late = *start >= end;
    return LEAT_OK;
}

leat_status cumulating_merge(const struct windows *windows, leat_context *ctx, leat_bytes key,
                             const struct pane *panes, size_t count, struct pane *total,
                             bool *unfinished)
{
    if (count == 1 && panes->time == total->time) {
        *total = *panes;
        return LEAT_OK;
    }
    const struct entries entries = windows_entries(windows, ctx, key);
    struct total *totals = totals_none(ctx, &windows->columns);
    int64_t room = STEP_SIZE / 2; /* A move takes two writes. */
    for (const struct pane *pane = panes; pane < panes + count; pane++) {
        if (pane->time != total->time) {
            TRY(entries_move(&entries, totals, pane->time, total->time, &room));
            *unfinished = room <= 0;
            if (*unfinished) {
                break;
            }
            TRY(leat_remove(windows->panes, pane_key(ctx, pane->time, key)));
        }
        TRY(windows_add(windows, ctx, pane->value, totals));
    }
    if (windows->chunks != NULL) {
        const struct long_lists lists = {ctx, windows->chunks, &windows->columns, key};
        TRY(long_lists_store(lists, totals, total->time, true));
    }
    total->value = windows_value(windows, ctx, 0, totals);
    return leat_put(windows->panes, pane_key(ctx, total->time, key), total->value);
}
