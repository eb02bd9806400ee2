/* SPDX-License-Identifier: Apache-2.0 */
#include "cumulating.h"

#include "base/try.h"
#include "long_lists.h"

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
        const struct long_lists lists = {ctx, windows->chunks, windows->store, &windows->columns,
                                         key};
        TRY(long_lists_store(lists, totals, total->time, true));
    }
    total->value = windows_value(windows, ctx, 0, totals);
    return leat_put(windows->panes, pane_key(ctx, total->time, key), total->value);
}
