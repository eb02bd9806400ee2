/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The calls for "emit": "commit" (docs/internals/protocol.md). They are extensions, and no part of
 * the ABI. leat_extension returns each only to the nodes for which the plan has chosen it.
 */
#ifndef LEAT_RECORD_EMIT_H
#define LEAT_RECORD_EMIT_H

#include "leat/operator.h"

#define LEAT_HELD_RESULTS "leat.held_results/1"
#define LEAT_MERGE_BUFFER "leat.merge_buffer/1"

/** The operator forwards every update, and the host holds the last of each key until the commit.
 *  The host drops it if it equals the *old row*, which is what the readers already have. */
struct leat_held_results {
    /** Returns true at the first call for a key in a transaction, unless it has had a result. */
    bool (*needs_old_row)(leat_context *, leat_bytes key);
    /** May follow such a call, before any result. Null says that there is no row. What the operator
     *  has counted between the two calls is discarded. */
    void (*set_old_row)(leat_context *, leat_bytes value);
};

/** Forwards what a group has merged. The host calls it for each group before the commit. */
typedef leat_status leat_send_group(void *self, leat_context *ctx, leat_bytes key, void *group);

/** Memory in which part_combine merges records. It lasts until the transaction ends. */
struct leat_merge_buffer {
    /** In init. */
    void (*declare)(leat_context *, size_t group_size, leat_send_group *send);
    /** Returns the group of a key that is not empty. A new one is all zero. */
    void *(*group)(leat_context *, leat_bytes key);
    /** Returns memory that is all zero. */
    void *(*take)(leat_context *, size_t size);
    /** Call this before such memory changes. If the record fails in any node, it is restored. */
    void (*save)(leat_context *, void *memory, size_t size);
};

#endif
