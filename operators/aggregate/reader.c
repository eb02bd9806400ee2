/* SPDX-License-Identifier: Apache-2.0 */
/*
 * All entries of a record key begin with its escaped form, which sorts as the record keys do. So
 * the reader goes from key to key with one search each, however many sessions or records a key has.
 */
#include "reader.h"

#include "aggregate/functions/ranks.h"
#include "aggregate/windows/sliding.h"
#include "base/stored.h"
#include "base/try.h"
#include "groups.h"

static leat_bytes bound_of(leat_context *ctx, leat_bytes key)
{
    if (key.data == NULL) {
        return key;
    }
    struct stored_key made = stored_key_begin(ctx, key, 0);
    return stored_key_bytes(&made);
}

/* Sets `*key` to the first record key from `*place` on, and moves `*place` past its entries. */
static leat_status next_key(const struct windows *windows, leat_context *ctx, leat_bytes *place,
                            leat_bytes end, leat_bytes *key)
{
    TRY(stored_first_key(ctx, windows->store, *place, end, key));
    struct stored_key after = stored_key_begin(ctx, *key, 0);
    after.data[after.size - 1] = 1;
    *place = stored_key_bytes(&after);
    return LEAT_OK;
}

/* With `as_results`, each rank has its own key, as in the node's output. */
static leat_status read_running(const struct windows *windows, const struct expiry *expiry,
                                leat_context *ctx, leat_record row, bool as_results)
{
    leat_bytes stored_key = windows_key(ctx, row.key, 0), value;
    int64_t expired_ms = EXPIRY_ALIVE;
    leat_status status =
        expiry->ttl_ms > 0 ? expiry_check(expiry, ctx, stored_key, &expired_ms) : LEAT_OK;
    if (status != LEAT_OK || expired_ms != EXPIRY_ALIVE) {
        return status;
    }
    struct total *totals = totals_none(ctx, &windows->columns);
    TRY(leat_get(windows->store, stored_key, &value));
    TRY(windows_add(windows, ctx, value, totals));
    return as_results && windows->columns.ranking != NULL
               ? ranks_rewrite(&windows->columns, ctx, row, totals)
               : windows_forward(windows, ctx, row, 0, 0, totals, true);
}

static leat_status read_group(const struct windows *windows, leat_context *ctx, leat_record row)
{
    struct group group;
    bool open = true;
    leat_status status = group_load(&group, windows, ctx, row.key, false);
    if (status == LEAT_OK && windows->kind == WINDOW_SLIDING) {
        status = sliding_prepare_read(&group, &open);
    }
    if (status != LEAT_OK || !open) {
        return status;
    }
    TRY(group_result(&group, &row));
    return leat_forward(ctx, 0, &row);
}

static leat_status read_key(const struct windows *windows, const struct expiry *expiry,
                            leat_context *ctx, leat_record row)
{
    if (windows->columns.retracts) {
        return read_group(windows, ctx, row);
    }
    if (windows->kind == WINDOW_NONE) {
        return read_running(windows, expiry, ctx, row, false);
    }
    return session_read(windows, ctx, row);
}

leat_status reader_forward(const struct windows *windows, const struct expiry *expiry,
                           leat_context *ctx, leat_bytes from, leat_bytes to)
{
    struct windows plain = *windows;
    plain.results = NULL;
    if (windows->panes != NULL) {
        return pane_read(&plain, ctx, from, to);
    }
    leat_bytes place = bound_of(ctx, from), end = bound_of(ctx, to);
    leat_record row = {.timestamp_ms = -1};
    leat_status status = LEAT_OK;
    while (status == LEAT_OK &&
           (status = next_key(&plain, ctx, &place, end, &row.key)) == LEAT_OK) {
        status = read_key(&plain, expiry, ctx, row);
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

leat_status reader_rewrite(const struct windows *windows, const struct expiry *expiry,
                           leat_context *ctx, leat_record row, leat_bytes *place)
{
    TRY(next_key(windows, ctx, place, (leat_bytes){0}, &row.key));
    if (!windows->columns.retracts) {
        return read_running(windows, expiry, ctx, row, true);
    }
    struct group group;
    TRY(group_load(&group, windows, ctx, row.key, false));
    TRY(group_result(&group, &row));
    return results_forward(windows->results, ctx, &row, 0, false);
}
