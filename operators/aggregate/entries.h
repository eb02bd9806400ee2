/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Entries: the *counted values* of a column that needs all its values, as count(DISTINCT x), a
 * percentile, or the min of a table. Each value is an entry of the store `entries`, under the
 * record key, a time and the column's number, and holds how often it occurs. So a record makes one
 * read and at most one write, however many values there are. Where no record is ever taken out
 * again, the entries of count(DISTINCT x) are empty, and only a new value is written. Several such
 * columns may share their entries (shared_entries.h).
 *
 * The time is the start of a pane. A session takes the timestamp of its first value, which no other
 * session of the key can have, and keeps it in the column's total when its start moves.
 */
#ifndef LEAT_AGGREGATE_ENTRIES_H
#define LEAT_AGGREGATE_ENTRIES_H

#include "columns.h"
#include "steps.h"

/** The counted values of one record key. Each function here passes over the other columns. */
struct entries {
    leat_context *ctx;
    leat_store *store;
    const struct columns *columns;
    leat_bytes key;
    struct steps *steps;
    struct window_values *cache; /* It is NULL unless a hopping window closes. */
};

/** LEAT_ERR_RECORD if a value of the record is too long for an entry. It needs no store. */
leat_status entries_check(const struct entries *entries, struct total *record);
/** Counts the values of a record, or with `more` -1 takes them out. Call it before the record is
 *  added to `totals`. A total without values so far takes `time` as its time. */
leat_status entries_count(const struct entries *entries, struct total *totals, struct total *record,
                          int64_t time, int more);
/** Joins the values of another session, by moving those of the smaller one. Call it before `other`
 *  is added to `totals`. */
leat_status entries_merge(const struct entries *entries, struct total *totals,
                          const struct total *other);
/** Moves the values of the pane with the time `from` to the pane `to`, whose totals these are. Call
 *  it before the totals of the two panes are added. It stops when `*room` (steps.h) is used up. */
leat_status entries_move(const struct entries *entries, struct total *totals, int64_t from,
                         int64_t to, int64_t *room);

/* Below, NULL in place of the times of panes stands for the time that each total has. */

/** Computes the columns from the values of these panes, whose totals have been added. */
leat_status entries_finish(const struct entries *entries, struct total *totals,
                           const int64_t *panes, size_t count);
/** Removes the values of a session's unknown columns, whose totals are not stored. */
leat_status entries_remove_unknown(const struct entries *entries, const struct total *totals);
/** Removes the values of one pane, or those of `totals`. If there are many, it leaves the rest to
 *  later steps, and the callback must count no value under the same time. */
leat_status entries_remove(const struct entries *entries, const struct total *totals,
                           const int64_t *pane);
/** Removes the values with this prefix. It is the next step of such a removal. */
leat_status entries_remove_prefix(const struct entries *entries, leat_bytes prefix);

#endif
