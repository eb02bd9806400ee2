/* SPDX-License-Identifier: Apache-2.0 */
/*
 * count(DISTINCT x). Each value is an entry of the store `entries`, under the record key, the time
 * of the column's total and the column's number. The total holds only how many entries there are,
 * so a record makes one read and at most one write, however many that is.
 *
 * The time is the start of a pane. A session takes the timestamp of its first value, which no other
 * session of the key can have, and keeps it when its start moves.
 */
#ifndef LEAT_AGGREGATE_DISTINCT_H
#define LEAT_AGGREGATE_DISTINCT_H

#include "totals.h"

/** The distinct values of one record key. */
struct distinct {
    leat_context *ctx;
    leat_store *entries;
    const struct columns *columns;
    leat_bytes key;
};

/** Counts the new values of a record. A total without values so far takes `time` as its time. */
leat_status distinct_add(const struct distinct *distinct, struct total *totals,
                         const struct total *record, int64_t time);
/** Joins the values of another session, by moving those of the smaller one. */
leat_status distinct_merge(const struct distinct *distinct, struct total *totals,
                           const struct total *other);
/** Sets the counts to those of the union of these panes, whose totals have been added. */
leat_status distinct_unite(const struct distinct *distinct, struct total *totals,
                           const int64_t *panes, size_t count);
/** Removes the values of a pane. */
leat_status distinct_remove_pane(const struct distinct *distinct, int64_t time);
/** Removes the values of a session. */
leat_status distinct_remove(const struct distinct *distinct, const struct total *totals);

#endif
