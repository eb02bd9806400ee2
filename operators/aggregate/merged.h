/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Merged partials: the totals and the distinct values that the records of one key have in one
 * transaction. part_combine makes them for "emit": "commit", and the node takes them whatever its
 * `emit` is. docs/internals/stored-formats.md has the layout.
 */
#ifndef LEAT_AGGREGATE_MERGED_H
#define LEAT_AGGREGATE_MERGED_H

#include "aggregate/windows/windows.h"

/** Whether the records of these columns can be merged. */
bool merged_takes(const struct columns *columns);

/* ---- Before the repartition ---- */

struct merger {
    const struct leat_merge_buffer *buffer;
    const struct windows *windows; /* It has no columns for a running count or sum. */
};

/** Returns the size of a group in the merge buffer. */
size_t merged_group_size(const struct columns *columns);
/** Whether the distinct values of a record are short enough to be merged. */
bool merged_takes_values(const struct columns *columns, const struct total *one);
/** Adds a record with the totals `one`, or `amount` to a running count or sum. A group that has
 *  become large is forwarded. */
leat_status merged_add(const struct merger *merger, leat_context *ctx, const leat_record *record,
                       const struct total *one, int64_t amount);
/** Forwards what the group has merged, if anything, and empties it. */
leat_status merged_send(const struct merger *merger, leat_context *ctx, leat_bytes key,
                        void *memory);

/* ---- After the repartition ---- */

/** Adds merged partials to the totals and the counted values of their key. */
leat_status merged_take(const struct windows *windows, leat_context *ctx, struct arrivals *arrivals,
                        struct total *totals);

#endif
