/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The versions of a table's rows, for join_table with `history`.
 *
 * Invariants
 *  - A key has a row in `table` or versions, never both. A row in `table` counts from time 0.
 *  - A version that ends another one, and a tombstone, have a timer that removes what has ended.
 *  - A version that a deletion has made (leat_is_deletion) is marked, since a change with an
 *    earlier time may still follow it (D2 in docs/internals/protocol.md).
 */
#ifndef LEAT_OPERATORS_VERSIONS_H
#define LEAT_OPERATORS_VERSIONS_H

#include "leat/operator.h"

enum { VERSIONS_TIMER = 1 };

struct versions {
    leat_store *store;     /* K T -> the row from that time on, or no bytes for a tombstone */
    leat_store *deletions; /* K T of a deletion's version -> T of its partition, or no bytes */
    leat_store *table;     /* key -> a row that was stored without `history` */
    int64_t keep_ms;       /* how long a version is kept behind its end */
};

/** Some key that has versions, as K writes it; LEAT_NOT_FOUND if none has. It lives until the
 *  cursor is closed, which is due in any case. */
leat_status versions_any(const struct versions *versions, leat_cursor **cursor, leat_bytes *key);
/** Stores a row or tombstone with a key and a time. `*newest` says that no version is later. */
leat_status versions_put(const struct versions *versions, leat_context *ctx,
                         const leat_record *record, bool *newest);
/** The row at that time, or null; it lives until the callback returns or a store is written.
 *  `*too_early` says that the key has versions, and all are later. */
leat_status versions_get(const struct versions *versions, leat_context *ctx, leat_bytes key,
                         int64_t time_ms, leat_bytes *row, bool *too_early);
/** Timers may lag. Before a row of this time is stored, this removes those versions of its key
 *  whose timers are overdue, if they could hide the row or remove it later. */
leat_status versions_expire_overdue(const struct versions *versions, leat_context *ctx,
                                    leat_bytes key, int64_t time_ms);
/** Handles a timer with the id VERSIONS_TIMER. */
leat_status versions_expire(const struct versions *versions, leat_context *ctx,
                            const leat_timer *timer);

#endif
