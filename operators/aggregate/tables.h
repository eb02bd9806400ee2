/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tables: `"table": true`, in two halves with the repartition of `by` between them. The first half
 * (part_rows.c) keeps each row's group and totals, and turns records into changes. The second half
 * applies the changes to the totals of the groups.
 *
 * A change has the key of its group. Its value is one byte of CHANGE_ flags, and then for each flag
 * the totals of one row as windows_value writes them, the old ones first.
 */
#ifndef LEAT_AGGREGATE_TABLES_H
#define LEAT_AGGREGATE_TABLES_H

#include "aggregate/windows/windows.h"

/** The first half. `windows` was opened on the store `rows`. */
leat_status tables_process_row(const struct windows *windows, leat_context *ctx,
                               const leat_record *record, bool grouped);
/** The first half sends a change without rows, so that the group of `lasting_key` gives its result
 *  even if no row ever joins it. */
leat_status tables_touch_lasting(const struct windows *windows, leat_context *ctx,
                                 const leat_record *cause);
/** In init of the second half, and of a running count or sum. These two keep their results in
 *  different stores, so the hash cannot tell that `table` was added or removed. */
leat_status tables_check_state(leat_context *ctx, bool table);
/** The second half. */
leat_status tables_process_change(const struct windows *windows, leat_context *ctx,
                                  const leat_record *change);
/** The second half gives the result of a group without rows, unless the key has a group. */
leat_status tables_begin_empty(const struct windows *windows, leat_context *ctx,
                               const leat_record *cause);

#endif
