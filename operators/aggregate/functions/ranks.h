/* SPDX-License-Identifier: Apache-2.0 */
/* Ranks: the results of a node with row_number or rank, which gives one for each item (top.h). */
#ifndef LEAT_AGGREGATE_RANKS_H
#define LEAT_AGGREGATE_RANKS_H

#include "aggregate/columns.h"
#include "aggregate/results.h"
#include "record/extensions/emit.h"

/** Forwards the record once for each rank of a window. `bounds` is that of totals_result. */
leat_status ranks_forward(const struct columns *columns, const struct results *results,
                          leat_context *ctx, leat_record record, struct total *totals,
                          leat_bytes bounds);
/** Without a window: forwards the ranks that differ from the items `before`, as KEY#RANK. */
leat_status ranks_update(const struct columns *columns, const struct leat_held_results *held,
                         leat_context *ctx, leat_record record, struct total *totals,
                         leat_bytes before);
/** Without a window: forwards all ranks of a key, and a tombstone for each vacant one. */
leat_status ranks_rewrite(const struct columns *columns, leat_context *ctx, leat_record record,
                          struct total *totals);
/** Without a window: how many ranks a key has. */
uint32_t ranks_count(const struct total *totals);
/** Forwards the tombstone for each of them. */
leat_status ranks_withdraw(leat_context *ctx, leat_record tombstone, uint32_t count);
/** Reports the ranks of a key as old rows (aggregate/old_rows.h). */
void ranks_report_old(const struct columns *columns, const struct leat_held_results *held,
                      leat_context *ctx, leat_bytes key, leat_bytes items);

#endif
