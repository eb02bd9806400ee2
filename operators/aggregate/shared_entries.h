/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared entries: columns of count(DISTINCT x) that differ only in FILTER count the same values. A
 * value then has one entry (entries.h) for all these columns, with a *mask* of those that count it.
 * The first 64 columns of count(DISTINCT) have a bit each, whatever their arguments are. So no
 * accepted edit of the columns changes the meaning of a bit.
 *
 * Invariant: in one pane, session or group, the columns with a bit either all share their entries
 * under one time, or all have their own. The first value decides, and `shared` of each total with
 * values records it. So state from before 0.6.0, or before a column was appended, keeps its form.
 */
#ifndef LEAT_AGGREGATE_SHARED_ENTRIES_H
#define LEAT_AGGREGATE_SHARED_ENTRIES_H

#include "columns.h"

/** This stands in the key of a shared entry in place of a column's number. */
#define SHARED_ENTRIES_NUMBER UINT32_C(0x80000000)

/** The entry of one value. */
struct shared_entry {
    leat_context *ctx;
    leat_store *store;
    const struct columns *columns;
    leat_bytes key;
    int64_t time; /* The time in that key. */
};

/** Returns the index of the column with the lowest bit of a mask, which is not 0. */
static inline size_t shared_entries_column(const struct columns *columns, uint64_t mask)
{
    return columns->of_bit[__builtin_ctzll(mask)];
}

/** Returns the first total that has shared entries, or NULL. */
const struct total *shared_entries_find(const struct columns *columns, const struct total *totals);
/** Returns the sum of the counts of the columns with a bit. */
uint64_t shared_entries_sum(const struct columns *columns, const struct total *totals);
/** Whether the next value of these totals gets a shared entry. If they have such entries already,
 *  it sets `*time` to the time of those. */
bool shared_entries_are_used(const struct columns *columns, const struct total *totals,
                             int64_t *time);
/** Counts the value once for each column of the mask, or with `more` -1 takes it out. */
leat_status shared_entries_change(const struct shared_entry *entry, struct total *totals,
                                  uint64_t mask, int more);

#endif
