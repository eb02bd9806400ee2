/* SPDX-License-Identifier: Apache-2.0 */
#include "fill.h"

#include "base/stored.h"

/* Counted values have the number of a column in this place, and `having` has UINT32_MAX. */
static leat_bytes mark_key(leat_context *ctx, leat_bytes key)
{
    struct stored_key made = stored_key_begin(ctx, key, 8 + 4);
    stored_key_add_time(&made, 0);
    stored_key_add_number(&made, UINT32_MAX - 1);
    return stored_key_bytes(&made);
}

leat_status fill_check_key(leat_context *ctx, leat_bytes key)
{
    if (mark_key(ctx, key).size <= STORED_KEY_LIMIT) {
        return LEAT_OK;
    }
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "the key has %zu bytes, which is too long for the store with `fill`",
                     key.size);
}

leat_status fill_close(const struct fill *fill, leat_context *ctx, leat_bytes key, int64_t end,
                       bool empty, int64_t *last_end)
{
    leat_bytes mark = mark_key(ctx, key), stored;
    *last_end = empty ? INT64_MIN : end + fill->length_ms;
    if (!empty && fill->length_ms > 0) {
        unsigned char value[FILL_MARK_SIZE];
        stored_put(value, fill->hash, 4);
        stored_put(value + 4, (uint64_t)end, 8);
        return leat_put(fill->entries, mark, (leat_bytes){value, sizeof value});
    }
    leat_status status = leat_get(fill->entries, mark, &stored);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    uint32_t hash = 0;
    int64_t marked = 0;
    if (empty && stored_take_number(&stored, &hash) && stored_take_time(&stored, &marked)) {
        if (marked >= end) { /* A lower `grace` lets a window close twice. */
            return LEAT_OK;
        }
        *last_end = marked + fill->length_ms;
    }
    return *last_end > end ? LEAT_OK : leat_remove(fill->entries, mark);
}
