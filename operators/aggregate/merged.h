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

/** What one key has merged. It lies in the merge buffer. */
struct merged_group;

struct merger {
    const struct leat_merge_buffer *buffer;
    const struct windows *windows; /* It has no columns for a running count or sum. */
    /* A group has totals only for the columns without DISTINCT. These are copies of those columns
     * for totals_store, and their indexes. */
    struct columns plain;
    size_t *indexes;
    uint64_t
        constants; /* Each bit is a plain column that has one value for all records of a key. */
    size_t group_size;
};

/** In init, with `buffer` and `windows` set. Finish the merger also after a failure. */
leat_status merger_init(struct merger *merger, leat_context *ctx);
void merger_finish(struct merger *merger);
/** Returns a bit for each column that a record of this time cannot change, and need not read. */
uint64_t merged_settled_columns(const struct merger *merger, const struct merged_group *group,
                                int64_t timestamp_ms);
/** Adds a record with the totals `one`, or `amount` to a running count or sum. A group that has
 *  become large is flushed. */
leat_status merged_add(const struct merger *merger, leat_context *ctx, struct merged_group *group,
                       const leat_record *record, const struct total *one, int64_t amount);
/** Both forward what the group has merged, if anything. The second also empties the group. */
leat_status merged_send(const struct merger *merger, leat_context *ctx, leat_bytes key,
                        const struct merged_group *group);
leat_status merged_flush(const struct merger *merger, leat_context *ctx, leat_bytes key,
                         struct merged_group *group);

/* ---- After the repartition ---- */

/** Adds merged partials to the totals and the counted values of their key. */
leat_status merged_take(const struct windows *windows, leat_context *ctx, struct arrivals *arrivals,
                        struct total *totals);

#endif
