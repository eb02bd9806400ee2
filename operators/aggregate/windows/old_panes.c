/* SPDX-License-Identifier: Apache-2.0 */
#include "old_panes.h"

enum { SWEEP_SIZE = 32 * 1024 }; /* This is enough for about 1,000 small panes. */

leat_status old_panes_find(const struct windows *windows, leat_context *ctx, leat_bytes from,
                           leat_bytes *key)
{
    *key = (leat_bytes){0};
    leat_status status =
        stored_first_key(ctx, windows->store, windows_key(ctx, from, 0), (leat_bytes){0}, key);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

leat_status old_panes_list(const struct windows *windows, leat_context *ctx, leat_bytes key,
                           struct pane **panes, size_t *count)
{
    leat_cursor *cursor = NULL;
    leat_bytes found, value;
    size_t capacity = 0;
    *count = 0;
    leat_status status = leat_scan(windows->store, windows_key(ctx, key, 0),
                                   windows_key(ctx, key, INT64_MAX), 0, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &found, &value)) == LEAT_OK) {
        if (*count == capacity) {
            capacity = 2 * capacity + 8;
            struct pane *larger = leat_scratch(ctx, capacity * sizeof *larger);
            *panes = *count == 0 ? larger : memcpy(larger, *panes, *count * sizeof *larger);
        }
        value.data = memcpy(leat_scratch(ctx, value.size), value.data, value.size);
        (*panes)[(*count)++] = (struct pane){windows_time(found), value};
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

leat_status old_panes_move(const struct windows *windows, leat_context *ctx, leat_bytes key,
                           size_t *moved_size)
{
    struct pane *panes = NULL;
    size_t count = 0;
    leat_status status = old_panes_list(windows, ctx, key, &panes, &count);
    for (size_t i = 0; status == LEAT_OK && i < count; i++) {
        leat_bytes new_key = pane_key(ctx, panes[i].time, key);
        *moved_size += new_key.size + panes[i].value.size;
        status = leat_put(windows->panes, new_key, panes[i].value);
        if (status == LEAT_OK) {
            status = leat_remove(windows->store, windows_key(ctx, key, panes[i].time));
        }
    }
    return status;
}

leat_status old_panes_sweep(const struct windows *windows, leat_context *ctx, bool *left)
{
    leat_bytes key = {0};
    size_t moved_size = 0;
    leat_status status = old_panes_find(windows, ctx, key, &key);
    while (status == LEAT_OK && key.data != NULL && moved_size < SWEEP_SIZE) {
        status = old_panes_move(windows, ctx, key, &moved_size);
        status = status == LEAT_OK ? old_panes_find(windows, ctx, key, &key) : status;
    }
    *left = status != LEAT_OK || key.data != NULL;
    return status;
}
