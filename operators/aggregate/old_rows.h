/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Old rows: what the readers have of a key, so that a result that has not changed can be dropped.
 * The row is computed from the state before a record, or for the host (record/extensions/emit.h)
 * before the key's first change in a transaction. Where that is not possible, the next result
 * counts as changed.
 */
#ifndef LEAT_AGGREGATE_OLD_ROWS_H
#define LEAT_AGGREGATE_OLD_ROWS_H

#include "groups.h"

/** For "emit": "change". Call this before a key's state changes. `*old_row` is null if the next
 *  result counts as changed. `loaded` is the group of a table, and else NULL. */
leat_status old_rows_find(const struct windows *windows, leat_context *ctx, leat_bytes key,
                          leat_bytes stored, const struct group *loaded, leat_bytes *old_row);
/** Call this before the state of a key changes, if `windows->held` is set. `stored` is the key's
 *  value in the store, or null. Ranks have rows of their own: see functions/ranks.h. */
leat_status old_rows_report(const struct windows *windows, leat_context *ctx, leat_bytes key,
                            leat_bytes stored);

#endif
