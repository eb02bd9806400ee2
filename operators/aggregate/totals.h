/* SPDX-License-Identifier: Apache-2.0 */
/* Totals: an array of one total for each column, in scratch memory. */
#ifndef LEAT_AGGREGATE_TOTALS_H
#define LEAT_AGGREGATE_TOTALS_H

#include "columns.h"

/** In init. Sets `repeats_number` of the columns. */
void totals_find_repeats(struct columns *columns);
/** Totals of no records. */
struct total *totals_none(leat_context *ctx, const struct columns *columns);
/** Sets totals of no records to those of one. They hold views of it, so they are for reading only.
 *  LEAT_ERR_RECORD: an argument is not what its function needs. `skipped` has a bit for each column
 *  that stays empty. */
leat_status totals_read_except(leat_context *ctx, const struct columns *columns, uint64_t skipped,
                               const leat_record *record, struct total *totals);
static inline leat_status totals_read(leat_context *ctx, const struct columns *columns,
                                      const leat_record *record, struct total *totals)
{
    return totals_read_except(ctx, columns, 0, record, totals);
}
/** The same for a row of a table. A column that reads only unchanged large values keeps its total
 *  of `old`, the totals of the row before, unless that is NULL. */
leat_status totals_read_row(leat_context *ctx, const struct columns *columns,
                            const leat_record *record, const struct total *old,
                            struct total *totals);
/** Adds the totals of later records, and keeps no view of them. LEAT_ERR_RECORD: a sum is too
 *  large. A count(DISTINCT x) is only taken over where there is none; distinct.h adds those. */
leat_status totals_add(leat_context *ctx, const struct columns *columns, struct total *totals,
                       const struct total *later);

/** The number of columns before the unknown ones, which are always the last. */
static inline size_t totals_known(const struct columns *columns, const struct total *totals)
{
    size_t count = columns->count;
    while (count > 0 && totals[count - 1].unknown) {
        count--;
    }
    return count;
}
/** Makes the columns from `known` on unknown, and the others known. */
void totals_set_known(const struct columns *columns, struct total *totals, size_t known);

/** `head`, then the known columns in the layout of the store (docs/internals/stored-formats.md); in
 *  scratch memory. */
leat_bytes totals_store(leat_context *ctx, const struct columns *columns,
                        const struct total *totals, leat_bytes head);
/** Reads `count` columns of that layout and moves on. The others become unknown, or empty without
 *  a window. The totals hold views of it, so they are for reading only. */
leat_status totals_load(leat_context *ctx, const struct columns *columns, size_t count,
                        leat_bytes *stored, struct total *totals);
/** As totals_load and totals_add. */
leat_status totals_add_stored(leat_context *ctx, const struct columns *columns, size_t count,
                              struct total *totals, leat_bytes stored);
/** The same for merged partials, which lack the columns with DISTINCT. It moves on. */
leat_status totals_add_merged(leat_context *ctx, const struct columns *columns, size_t count,
                              struct total *totals, leat_bytes *merged);

/** `head`, then the values of the columns that name the group; in scratch memory. */
leat_bytes totals_store_group(leat_context *ctx, const struct columns *columns,
                              const struct total *totals, leat_bytes head);
/** Gives those columns views of the values, as far as `stored` has them. */
void totals_load_group(const struct columns *columns, leat_bytes stored, struct total *totals);

/** Sets the value of a result that has its key: a JSON object of `bounds`, which is empty or
 *  members that end with a comma, and the columns. LEAT_ERR_RECORD: a formula has failed. */
leat_status totals_result(leat_context *ctx, const struct columns *columns, struct total *totals,
                          leat_bytes bounds, leat_record *result);
/** Fails a record whose null value the node cannot take. */
leat_status totals_refuse_null(leat_context *ctx);

#endif
