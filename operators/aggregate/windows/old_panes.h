/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Old panes: releases up to 0.2.0 kept panes in the store `windows` by key and time, with timers
 * for each key. All panes of a key move to `panes` together, so a key is in only one of the two.
 *
 * A key moves when it gets a record, or when its old timer fires. Such a release may have stopped
 * in the middle of a window. The keys that it has reported then have a timer for the next window,
 * and stay out of this one by not moving. So the *sweep*, which moves all others, begins only after
 * a record or a close, when no window is half done.
 */
#ifndef LEAT_AGGREGATE_OLD_PANES_H
#define LEAT_AGGREGATE_OLD_PANES_H

#include "pane_merge.h"
#include "windows.h"

/** Finds the first record key from `from` on that has old panes, in scratch memory, or null. */
leat_status old_panes_find(const struct windows *windows, leat_context *ctx, leat_bytes from,
                           leat_bytes *key);
/** Lists the old panes of a key, earliest first, in scratch memory. */
leat_status old_panes_list(const struct windows *windows, leat_context *ctx, leat_bytes key,
                           struct pane **panes, size_t *count);
/** Moves them, and adds their bytes to `*moved_size`. */
leat_status old_panes_move(const struct windows *windows, leat_context *ctx, leat_bytes key,
                           size_t *moved_size);
/** Moves as many keys as suit one callback. `*left` says whether there are more. */
leat_status old_panes_sweep(const struct windows *windows, leat_context *ctx, bool *left);

#endif
