/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Merge: goes through the store `panes` in the order of the record keys, and gives each key with
 * its panes. A *run* is the entries of one time. The merge reads a little of each run ahead, into
 * memory of its own. So it outlasts a callback, but it does not see what is written ahead of it.
 */
#ifndef LEAT_AGGREGATE_PANE_MERGE_H
#define LEAT_AGGREGATE_PANE_MERGE_H

#include "base/stored.h"

/** The marks of `fill` have this in place of a time. It sorts last. */
enum { PANE_MARK = -1 };

struct pane {
    int64_t time;
    leat_bytes value;
};

/** Zeroed, it is closed. */
struct pane_merge {
    /* The current key. Its data are NULL after the last one. The views end with the next call. */
    leat_bytes key;
    struct pane *panes; /* earliest first */
    size_t count;
    leat_bytes mark; /* The value of its mark, or null. */

    leat_store *store;
    leat_bytes to;
    struct pane_run *runs;
    size_t run_count, run_capacity;
    /* While `is_heap` is set, this has the indexes of the runs with entries as a binary heap. Those
     * of the current key follow it. */
    size_t *heap, heap_size, taken_count;
    bool is_heap;
};

/** A time and then a record key, in scratch memory: the key of a pane, or that of a timer. */
static inline leat_bytes pane_key(leat_context *ctx, int64_t time, leat_bytes key)
{
    unsigned char *made = leat_scratch(ctx, 8 + key.size);
    stored_put(made, (uint64_t)time, 8);
    if (key.size > 0) {
        memcpy(made + 8, key.data, key.size);
    }
    return (leat_bytes){made, 8 + key.size};
}

/** Goes to the first key in [from, to) that has a mark, or a pane with a time before `end`. A null
 *  `to` is no bound, and any other must last as long as the merge. Close it also after a
 *  failure. */
leat_status pane_merge_open(struct pane_merge *merge, leat_context *ctx, leat_store *store,
                            leat_bytes from, leat_bytes to, int64_t end);
/** Goes to the next key. */
leat_status pane_merge_next(struct pane_merge *merge, leat_context *ctx);
void pane_merge_close(struct pane_merge *merge);

#endif
