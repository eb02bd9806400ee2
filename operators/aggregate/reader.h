/* SPDX-License-Identifier: Apache-2.0 */
/* Reader: the results so far of a node with columns, for leat_declare_reader. */
#ifndef LEAT_AGGREGATE_READER_H
#define LEAT_AGGREGATE_READER_H

#include "aggregate/windows/windows.h"
#include "base/expiry.h"

/** Forwards the rows of the record keys in [from, to), without `having` and `window_key`. */
leat_status reader_forward(const struct windows *windows, const struct expiry *expiry,
                           leat_context *ctx, leat_bytes from, leat_bytes to);
/** Without a window: forwards the result of the key whose entries begin at `*place` with the
 *  timestamp of `row`, as after a record. Moves `*place` past those entries. */
leat_status reader_rewrite(const struct windows *windows, const struct expiry *expiry,
                           leat_context *ctx, leat_record row, leat_bytes *place);

#endif
