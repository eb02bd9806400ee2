/* SPDX-License-Identifier: Apache-2.0 */
/* Closing: the timers of the windows that are made of panes (pane_times.h). */
#ifndef LEAT_AGGREGATE_PANE_CLOSING_H
#define LEAT_AGGREGATE_PANE_CLOSING_H

#include "windows.h"

/** Call it before a record changes the pane with this start. INT64_MIN stands for any pane. */
void closing_forget(struct closing *closing, int64_t start);
/** For a record that finds no pane. Sets `*found` if the key had old panes, which have moved. */
leat_status closing_find_old(const struct windows *windows, leat_context *ctx, leat_bytes key,
                             bool *found);
/** Makes sure that the windows of a new pane will close. Sets `*late` if all have closed already.
 *  They can still look open by their times, if `grace` has been raised since. */
leat_status closing_add_pane(const struct windows *windows, leat_context *ctx, int64_t start,
                             bool *late);
/** Finds the end of the last window that has begun to close, or INT64_MIN. After `grace` was raised
 *  such a window looks open by its time, but lacks panes. */
leat_status closing_find_last(const struct windows *windows, leat_context *ctx, int64_t *end);
/** Whether only panes use the timer's id. Other kinds of window use the ids 0 and 1 too. */
bool closing_owns(const leat_timer *timer);
/** Whether a key of the store `windows` is that of the bounds, which are for all record keys. */
bool closing_is_bounds(leat_bytes key);

#endif
