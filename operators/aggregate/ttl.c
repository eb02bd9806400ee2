/* SPDX-License-Identifier: Apache-2.0 */
#include "ttl.h"

#include "aggregate/functions/ranks.h"
#include "base/stored.h"
#include "base/try.h"
#include "old_rows.h"

/* What the readers of the output have of a key. */
struct shown {
    bool any;
    uint32_t ranks; /* 0: the node has no ranks. */
};

static leat_status count_ranks(const struct windows *windows, leat_context *ctx, leat_bytes key,
                               leat_bytes value, struct shown *shown)
{
    struct total *totals = totals_none(ctx, &windows->columns);
    leat_status status = windows_load(windows, ctx, &value, totals);
    if (windows->held != NULL) {
        ranks_report_old(&windows->columns, windows->held, ctx, key, totals->text);
    }
    shown->ranks = ranks_count(totals);
    shown->any = shown->ranks > 0;
    return status;
}

/* Removes a key from all stores but `touched`. It need not exist. */
static leat_status remove_key(const struct expiry *expiry, const struct windows *windows,
                              leat_context *ctx, leat_bytes key, leat_bytes stored_key,
                              struct shown *shown)
{
    leat_bytes value;
    *shown = (struct shown){0};
    leat_status status = leat_get(expiry->keys, stored_key, &value);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    TRY(windows->held == NULL ? LEAT_OK : old_rows_report(windows, ctx, key, value));
    status = windows->columns.ranking != NULL
                 ? count_ranks(windows, ctx, key, value, shown)
                 : results_expire(windows->results, ctx, key, &shown->any);
    if (status == LEAT_OK && windows->entries != NULL) {
        const struct entries entries = windows_entries(windows, ctx, key);
        status = entries_remove(&entries, NULL, &(int64_t){0});
    }
    return status == LEAT_OK ? leat_remove(expiry->keys, stored_key) : status;
}

static leat_status forward_tombstones(leat_context *ctx, leat_bytes key, uint32_t ranks,
                                      int64_t time_ms)
{
    const leat_record tombstone = {.key = key, .timestamp_ms = time_ms};
    return ranks > 0 ? ranks_withdraw(ctx, tombstone, ranks) : leat_forward(ctx, 0, &tombstone);
}

leat_status ttl_process(struct expiry *expiry, const struct windows *windows, leat_context *ctx,
                        const leat_record *record)
{
    leat_bytes key = record->key;
    leat_status status = expiry_take_record(expiry, ctx, record);
    /* Without a key the record fails when it is added, with the message for that. */
    if (status != LEAT_OK || expiry->ttl_ms == 0 || key.data == NULL ||
        (windows->store == NULL && key.size > STORED_KEY_LIMIT)) {
        return status;
    }
    leat_bytes stored_key = windows->store == NULL ? stored_key_of(key) : windows_key(ctx, key, 0);
    int64_t expired_ms = EXPIRY_ALIVE;
    status = expiry_touch(expiry, ctx, stored_key, 0, &expired_ms);
    if (status != LEAT_OK || expired_ms == EXPIRY_ALIVE) {
        return status;
    }
    struct shown shown;
    status = remove_key(expiry, windows, ctx, key, stored_key, &shown);
    return status == LEAT_OK && shown.any ? forward_tombstones(ctx, key, shown.ranks, expired_ms)
                                          : status;
}

leat_status ttl_timer(const struct expiry *expiry, const struct windows *windows, leat_context *ctx,
                      const leat_timer *timer)
{
    if (!expiry_owns(timer)) {
        return forward_tombstones(ctx, timer->key, timer->id - TTL_TIMER_TOMBSTONE, timer->time_ms);
    }
    bool expires = false;
    leat_status status = expiry_timer(expiry, ctx, timer, &expires);
    if (status != LEAT_OK || !expires) {
        return status;
    }
    leat_bytes key = stored_record_key(timer->key), rest = timer->key;
    if (windows->store != NULL && !stored_key_take(ctx, &rest, &key)) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "the key of a timer ends too early");
    }
    struct shown shown;
    status = remove_key(expiry, windows, ctx, key, timer->key, &shown);
    return status == LEAT_OK && shown.any
               ? leat_timer_set(ctx, LEAT_STREAM_TIME, TTL_TIMER_TOMBSTONE + shown.ranks,
                                timer->time_ms, key)
               : status;
}
