/* SPDX-License-Identifier: Apache-2.0 */
#include "versions.h"

#include "base/joined.h"
#include "base/try.h"
#include "record/extensions/timer_roles.h"

#include <string.h>

enum { TIME_SIZE = 8, KEY_END_SIZE = 2, NONE = -1 };

struct version {
    int64_t time_ms; /* NONE if there is no such version */
    leat_bytes row;  /* null for a tombstone */
};

static leat_bytes place_of(leat_context *ctx, leat_bytes key, int64_t time_ms)
{
    struct stored_key place = stored_key_begin(ctx, key, TIME_SIZE);
    stored_key_add_time(&place, time_ms);
    return stored_key_bytes(&place);
}

static int64_t time_of(leat_bytes place)
{
    leat_bytes time = {(const char *)place.data + place.size - TIME_SIZE, TIME_SIZE};
    int64_t time_ms = 0;
    (void)stored_take_time(&time, &time_ms);
    return time_ms;
}

/* The first version from `from` to before `to`, or with LEAT_REVERSE the last one. Its row is in
 * scratch memory if `copy` is set, and else not read. */
static leat_status find(leat_store *store, leat_context *ctx, leat_bytes from, leat_bytes to,
                        uint32_t flags, bool copy, struct version *found)
{
    leat_cursor *cursor = NULL;
    leat_bytes place, row;
    *found = (struct version){.time_ms = NONE};
    leat_status status = leat_scan(store, from, to, flags, &cursor);
    if (status == LEAT_OK && (status = leat_next(cursor, &place, &row)) == LEAT_OK) {
        found->time_ms = time_of(place);
        if (copy && row.size > 0) {
            found->row = joined_bytes(ctx, row, (leat_bytes){"", 0});
        }
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

leat_status versions_any(const struct versions *versions, leat_cursor **cursor, leat_bytes *key)
{
    leat_bytes row;
    leat_status status = leat_scan(versions->store, (leat_bytes){0}, (leat_bytes){0}, 0, cursor);
    if (status == LEAT_OK && (status = leat_next(*cursor, key, &row)) == LEAT_OK) {
        key->size -= key->size > TIME_SIZE + KEY_END_SIZE ? TIME_SIZE + KEY_END_SIZE : 0;
    }
    return status;
}

/* ---- Writing ---- */

static leat_status adopt_row(const struct versions *versions, leat_context *ctx, leat_bytes key)
{
    leat_bytes row;
    leat_status status = joined_row(versions->table, key, &row);
    if (status != LEAT_OK || row.data == NULL) {
        return status;
    }
    TRY(leat_put(versions->store, place_of(ctx, key, 0), row));
    return leat_remove(versions->table, key);
}

static int64_t expiry_of(const struct versions *versions, leat_bytes place)
{
    return time_of(place) + versions->keep_ms + 1;
}

static leat_status set_timer(const struct versions *versions, leat_context *ctx, leat_bytes place)
{
    return leat_timer_set(ctx, LEAT_STREAM_TIME, VERSIONS_TIMER, expiry_of(versions, place), place);
}

static leat_bytes stored_row(const leat_record *record)
{
    return record->value.data == NULL ? (leat_bytes){"", 0} : record->value;
}

/* Finds whether a deletion has made this version, and the running change follows that deletion in
   its partition. The time of a partition never falls, so a change at an earlier one does not. */
static leat_status follows_deletion(const struct versions *versions, leat_context *ctx,
                                    leat_bytes place, bool *follows)
{
    leat_bytes mark;
    leat_status status = leat_get(versions->deletions, place, &mark);
    *follows =
        status == LEAT_OK && (mark.size != TIME_SIZE || time_of(mark) <= leat_partition_time(ctx));
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

static leat_status mark_deletion(const struct versions *versions, leat_context *ctx,
                                 leat_bytes place)
{
    int64_t partition_ms = leat_partition_time(ctx);
    leat_bytes timed = place_of(ctx, (leat_bytes){"", 0}, partition_ms < 0 ? 0 : partition_ms);
    leat_bytes mark = {(const char *)timed.data + timed.size - TIME_SIZE,
                       partition_ms < 0 ? 0 : TIME_SIZE};
    return leat_put(versions->deletions, place, mark);
}

static leat_status unmark(const struct versions *versions, leat_bytes place)
{
    leat_status status = leat_get(versions->deletions, place, &(leat_bytes){0});
    status = status == LEAT_OK ? leat_remove(versions->deletions, place) : status;
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* A deletion never precedes the row that it deletes, which is no later than its partition. A second
   tombstone takes the place of the first, and so changes nothing. */
static leat_status find_deletion_time(const struct versions *versions, leat_context *ctx,
                                      const leat_record *record, int64_t *time_ms)
{
    int64_t partition_ms = leat_partition_time(ctx);
    int64_t until_ms = partition_ms > record->timestamp_ms ? partition_ms : record->timestamp_ms;
    struct version last;
    TRY(find(versions->store, ctx, place_of(ctx, record->key, 0),
             place_of(ctx, record->key, until_ms + (until_ms < INT64_MAX)), LEAT_REVERSE, true,
             &last));
    bool repeats = last.time_ms != NONE && last.row.data == NULL && record->value.data == NULL;
    *time_ms = repeats || last.time_ms > record->timestamp_ms ? last.time_ms : record->timestamp_ms;
    return LEAT_OK;
}

static leat_status is_stored(const struct versions *versions, leat_bytes place, leat_bytes row,
                             bool *stored)
{
    leat_bytes old;
    leat_status status = leat_get(versions->store, place, &old);
    *stored =
        status == LEAT_OK && old.size == row.size && memcmp(old.data, row.data, row.size) == 0;
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* Lets no deletion outlast a change that follows it. The deletions directly after `time_ms` are
   removed. If other versions lie between, the change replaces a deletion that is the newest one. A
   change that a connector repeats leaves older deletions alone. `*next` gets the next version. */
static leat_status end_deletions(const struct versions *versions, leat_context *ctx,
                                 const leat_record *record, int64_t time_ms, struct version *next)
{
    leat_bytes key = record->key, from = place_of(ctx, key, time_ms + 1),
               end = place_of(ctx, key, INT64_MAX);
    struct version last;
    bool repeats = false, follows = false;
    TRY(is_stored(versions, place_of(ctx, key, time_ms), stored_row(record), &repeats));
    TRY(find(versions->store, ctx, from, end, LEAT_REVERSE, false, &last));
    for (;;) {
        TRY(find(versions->store, ctx, from, end, 0, false, next));
        if (next->time_ms == NONE) {
            return LEAT_OK;
        }
        leat_bytes place = place_of(ctx, key, next->time_ms);
        TRY(follows_deletion(versions, ctx, place, &follows));
        if (!follows || (repeats && next->time_ms != last.time_ms)) {
            break;
        }
        TRY(leat_remove(versions->store, place));
        TRY(leat_remove(versions->deletions, place));
    }
    leat_bytes newest = place_of(ctx, key, last.time_ms);
    TRY(follows_deletion(versions, ctx, newest, &follows));
    return follows ? leat_put(versions->store, newest, stored_row(record)) : LEAT_OK;
}

leat_status versions_put(const struct versions *versions, leat_context *ctx,
                         const leat_record *record, bool *newest)
{
    leat_bytes key = record->key, end = place_of(ctx, key, INT64_MAX);
    bool is_deletion = leat_is_deletion(ctx);
    int64_t time_ms = record->timestamp_ms;
    TRY(stored_check_key(ctx, end, ""));
    TRY(adopt_row(versions, ctx, key));
    TRY(is_deletion ? find_deletion_time(versions, ctx, record, &time_ms) : LEAT_OK);
    leat_bytes place = place_of(ctx, key, time_ms);
    struct version before, after;
    TRY(find(versions->store, ctx, place_of(ctx, key, 0), place, LEAT_REVERSE, false, &before));
    TRY(find(versions->store, ctx, place, end, 0, false, &after));
    if (after.time_ms != NONE) {
        TRY(end_deletions(versions, ctx, record, time_ms, &after));
        TRY(unmark(versions, place));
    }
    *newest = after.time_ms == NONE;
    TRY(leat_put(versions->store, place, stored_row(record)));
    TRY(is_deletion ? mark_deletion(versions, ctx, place) : LEAT_OK);
    if (is_deletion || record->value.data == NULL || before.time_ms != NONE) {
        TRY(set_timer(versions, ctx, place));
    }
    return *newest ? LEAT_OK : set_timer(versions, ctx, place_of(ctx, key, after.time_ms));
}

/* ---- Reading ---- */

leat_status versions_get(const struct versions *versions, leat_context *ctx, leat_bytes key,
                         int64_t time_ms, leat_bytes *row, bool *too_early)
{
    leat_bytes behind = place_of(ctx, key, time_ms + 1);
    struct version found;
    *too_early = false;
    if (key.size == 0 || behind.size > STORED_KEY_LIMIT) {
        return joined_row(versions->table, key, row);
    }
    leat_status status =
        find(versions->store, ctx, place_of(ctx, key, 0), behind, LEAT_REVERSE, true, &found);
    *row = found.row;
    if (status != LEAT_OK || found.time_ms != NONE) {
        return status;
    }
    status = find(versions->store, ctx, behind, place_of(ctx, key, INT64_MAX), 0, false, &found);
    *too_early = found.time_ms != NONE;
    return status == LEAT_OK ? joined_row(versions->table, key, row) : status;
}

/* ---- Removing ---- */

static leat_status remove_range(leat_store *store, leat_context *ctx, leat_bytes from,
                                leat_bytes to)
{
    leat_cursor *cursor = NULL;
    leat_bytes place, row;
    leat_status status = leat_scan(store, from, to, 0, &cursor);
    while (status == LEAT_OK && (status = leat_next(cursor, &place, &row)) == LEAT_OK) {
        status = leat_remove(store, joined_bytes(ctx, place, (leat_bytes){"", 0}));
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* Removes the versions before the one at `last`, unless that one is gone itself. */
static leat_status remove_ended(const struct versions *versions, leat_context *ctx, leat_bytes last)
{
    leat_bytes row;
    leat_status status = leat_get(versions->store, last, &row);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    if (row.size == 0) { /* A tombstone has nothing left to hide. */
        TRY(leat_remove(versions->store, last));
    }
    return remove_range(versions->store, ctx, (leat_bytes){last.data, last.size - TIME_SIZE}, last);
}

leat_status versions_expire_overdue(const struct versions *versions, leat_context *ctx,
                                    leat_bytes key, int64_t time_ms)
{
    if (time_ms + versions->keep_ms >= leat_stream_time(ctx)) {
        return LEAT_OK;
    }
    int64_t kept_from_ms = leat_fired_time(ctx) - versions->keep_ms;
    leat_bytes first = place_of(ctx, key, 0);
    if (time_ms >= kept_from_ms || first.size > STORED_KEY_LIMIT) {
        return LEAT_OK;
    }
    struct version last;
    TRY(find(versions->store, ctx, first, place_of(ctx, key, kept_from_ms), LEAT_REVERSE, false,
             &last));
    return last.time_ms == NONE ? LEAT_OK
                                : remove_ended(versions, ctx, place_of(ctx, key, last.time_ms));
}

leat_status versions_expire(const struct versions *versions, leat_context *ctx,
                            const leat_timer *timer)
{
    leat_bytes last = timer->key;
    if (last.size <= TIME_SIZE) {
        return LEAT_OK; /* It is a timer of an operator that the node had before. */
    }
    if (expiry_of(versions, last) > timer->time_ms) { /* `history` has grown since. */
        return set_timer(versions, ctx, last);
    }
    TRY(unmark(versions, last));
    return remove_ended(versions, ctx, last);
}
