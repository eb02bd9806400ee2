/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ttl: what happens to a key without a window when it expires (base/expiry.h).
 * For a running count or sum, `windows` has only `results`.
 *
 * The timer that removes a key leaves the tombstone to a second one. So if a node downstream
 * rejects the tombstone, the key is gone all the same.
 */
#ifndef LEAT_AGGREGATE_TTL_H
#define LEAT_AGGREGATE_TTL_H

#include "aggregate/windows/windows.h"
#include "base/expiry.h"

/** The id of that second timer, plus the number of the key's ranks. Windows have those below. */
enum { TTL_TIMER_TOMBSTONE = 2 };

/** Before the record is added, if `expiry` is active. Removes its key if that has expired. */
leat_status ttl_process(struct expiry *expiry, const struct windows *windows, leat_context *ctx,
                        const leat_record *record);
/** Handles the timers from TTL_TIMER_TOMBSTONE on. */
leat_status ttl_timer(const struct expiry *expiry, const struct windows *windows, leat_context *ctx,
                      const leat_timer *timer);

#endif
