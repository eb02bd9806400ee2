/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fill: which empty windows give a result. The store `entries` has a *mark* for each key, with the
 * end of its last window that had records, until `fill` has passed since.
 */
#ifndef LEAT_AGGREGATE_FILL_H
#define LEAT_AGGREGATE_FILL_H

#include "leat/operator.h"

/** The value of a mark: the hash of the parameters, then that end. No other entry has this size. */
enum { FILL_MARK_SIZE = 4 + 8 };

struct fill {
    leat_store *entries;
    int64_t length_ms; /* It is 0 if `fill` was removed while there were marks. */
    uint32_t hash;
};

/** LEAT_ERR_RECORD if the key is too long for a mark. */
leat_status fill_check_key(leat_context *ctx, leat_bytes key);
/** For the key's window that closes now. Sets `*last_end` to the end of the last window that gives
 *  a result if no more records come, or to less than `end` if this one gives none. */
leat_status fill_close(const struct fill *fill, leat_context *ctx, leat_bytes key, int64_t end,
                       bool empty, int64_t *last_end);

#endif
