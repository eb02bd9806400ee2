/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Results: what happens to a result on its way out: `window_key` and `having`.
 *
 * Where the output is a table, an entry in the store `entries` says that the last result of a key
 * or window failed `having`, so the readers have no row. The results from before `having` was added
 * have no entry, and count as passed. Computing the earlier result again would not do, because
 * `having` may read the timestamp and the headers, and may change while there is state.
 */
#ifndef LEAT_AGGREGATE_RESULTS_H
#define LEAT_AGGREGATE_RESULTS_H

#include "leat/operator.h"

struct results;

/** In init. Reads and checks the parameters. `*made` stays NULL if results leave unchanged; all
 *  functions here take that. */
leat_status results_open(leat_context *ctx, struct results **made);
void results_close(struct results *results);
/** While this is set, each result that fails `having` gives a tombstone. */
void results_repeat_tombstones(struct results *results, bool repeats);

/* `start` is that of the window, or 0 without one. `first` says that it had no result before. */

leat_status results_apply(const struct results *results, leat_context *ctx,
                          const leat_record *result, int64_t start, bool first);
/** Forwards a result or a tombstone. It has the key of the records. */
static inline leat_status results_forward(const struct results *results, leat_context *ctx,
                                          const leat_record *result, int64_t start, bool first)
{
    return results == NULL ? leat_forward(ctx, 0, result)
                           : results_apply(results, ctx, result, start, first);
}
/** The same without a window, but leaves the result out if the readers have it already. `old_row`
 *  is the key's row before the record, even if it has failed `having`. It may be null. */
leat_status results_forward_change(const struct results *results, leat_context *ctx,
                                   const leat_record *result, leat_bytes old_row, bool first);
/** Forwards the result of a window without records, and tells the host if it passes `having`. */
leat_status results_forward_empty(const struct results *results, leat_context *ctx,
                                  const leat_record *result, int64_t start);
/** With `window_key`, sends a tombstone for a session start that the record has ended. */
leat_status results_withdraw(const struct results *results, leat_context *ctx,
                             const leat_record *record, int64_t start);
/** Removes what is kept of the results of a window that has closed. */
leat_status results_forget(const struct results *results, leat_context *ctx, leat_bytes key,
                           int64_t start);
/** The same for a key without a window. Sets `*passed` to whether its last result was forwarded. */
leat_status results_expire(const struct results *results, leat_context *ctx, leat_bytes key,
                           bool *passed);
/** Only sets `*passed`. */
leat_status results_have_passed(const struct results *results, leat_context *ctx, leat_bytes key,
                                bool *passed);

#endif
