/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the cost of a record independent of the length of its list. Until a window
 * closes, nobody needs that list sorted. So whenever the items in a total have grown to a certain
 * size, they move to the store, and the result sorts them all once.
 *
 *   chunk  an entry of the store `entries` that holds such items
 *   chain  the chunks under one record key, time and column. The time lies in their pane or
 *          session. The total's head (functions/ordered.h) lists its chains, of which a merged
 *          session or a hopping window has several.
 *
 * Chunks also hold repeats and items beyond `list_limit`. They are rewritten without those once
 * they have twice the items that the result is known to need.
 *
 * A list without ORDER BY moves its items too, unless it is a set. Their order counts, so each
 * chain stands at its place among the total's items (functions/lists.h).
 */
#ifndef LEAT_AGGREGATE_LONG_LISTS_H
#define LEAT_AGGREGATE_LONG_LISTS_H

#include "aggregate/columns.h"

/** The store `windows` gets this format with its first long list without ORDER BY. */
enum { LONG_LISTS_FORMAT = 3 };

/** The long lists of one record key. */
struct long_lists {
    leat_context *ctx;
    leat_store *store, *windows; /* The first has the chunks, and the second the totals' format. */
    const struct columns *columns;
    leat_bytes key;
};

/** Returns whether a column may become a long list. */
bool long_lists_may_occur(const struct columns *columns);
/** Call this after a record was added, and then store the totals. `moves` lets items move to the
 *  store, which only pays if the result comes at the close. */
leat_status long_lists_store(struct long_lists lists, struct total *totals, int64_t time,
                             bool moves);
/** Makes the lists whole and sorted for a result. These totals are not to be stored. */
leat_status long_lists_load(struct long_lists lists, struct total *totals);
/** Removes the chunks of totals as they were stored. */
leat_status long_lists_remove(struct long_lists lists, struct total *totals);

#endif
