/* SPDX-License-Identifier: Apache-2.0 */
#include "groups.h"

#include "base/joined.h"
#include "base/scratch.h"
#include "base/try.h"
#include "record/bytes.h"

enum { SUMMARY_SIZE = 4 + 4 + 8 + 8 + 8 };

struct ranked_row {
    leat_bytes order, value;
};

struct ranked_rows {
    struct ranked_row *items;
    uint32_t count;
};

/* ---- The store ---- */

leat_status group_load(struct group *group, int64_t end_ms)
{
    struct stored_key prefix = stored_key_begin(group->ctx, group->key, sizeof end_ms);
    if (group->ranking->has_windows) {
        stored_key_add_time(&prefix, end_ms);
    }
    group->prefix = stored_key_bytes(&prefix);
    leat_bytes stored;
    leat_status status = leat_get(group->store, group->prefix, &stored);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    (void)stored_take_number(&stored, &group->count);
    (void)stored_take_number(&stored, &group->unsent);
    (void)stored_take(&stored, &group->serial, sizeof group->serial);
    (void)stored_take_time(&stored, &group->newest_ms);
    (void)stored_take_time(&stored, &group->timer_ms);
    group->last_order = scratch_copy(group->ctx, stored.data, stored.size);
    return LEAT_OK;
}

leat_status group_save(const struct group *group)
{
    if (group->count == 0 && group->unsent == 0) {
        return leat_remove(group->store, group->prefix);
    }
    struct stored_key summary = {leat_scratch(group->ctx, SUMMARY_SIZE), 0};
    stored_key_add_number(&summary, group->count);
    stored_key_add_number(&summary, group->unsent);
    stored_key_add_time(&summary, (int64_t)group->serial);
    stored_key_add_time(&summary, group->newest_ms);
    stored_key_add_time(&summary, group->timer_ms);
    return leat_put(group->store, group->prefix,
                    joined_bytes(group->ctx, stored_key_bytes(&summary), group->last_order));
}

/* A null row removes the entry, and an empty order does nothing. */
static leat_status put_row(const struct group *group, leat_bytes order, leat_bytes row)
{
    return order.size == 0
               ? LEAT_OK
               : leat_put(group->store, joined_bytes(group->ctx, group->prefix, order), row);
}

/* Copies the first `most` rows. */
static leat_status read_rows(const struct group *group, uint32_t most, struct ranked_rows *rows)
{
    leat_cursor *cursor = NULL;
    leat_bytes key, value;
    *rows = (struct ranked_rows){leat_scratch(group->ctx, most * sizeof *rows->items), 0};
    leat_status status =
        leat_scan(group->store, group->prefix, (leat_bytes){0}, LEAT_PREFIX, &cursor);
    while (status == LEAT_OK && rows->count < most &&
           (status = leat_next(cursor, &key, &value)) == LEAT_OK) {
        key = stored_after(key, group->prefix.size);
        if (key.size > 0) {
            rows->items[rows->count++] =
                (struct ranked_row){scratch_copy(group->ctx, key.data, key.size),
                                    scratch_copy(group->ctx, value.data, value.size)};
        }
    }
    leat_cursor_close(cursor);
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

leat_status group_remove(struct group *group)
{
    struct ranked_rows rows;
    TRY(read_rows(group, group->count, &rows));
    for (uint32_t i = 0; i < rows.count; i++) {
        TRY(put_row(group, rows.items[i].order, (leat_bytes){0}));
    }
    *group = (struct group){group->ranking, group->ctx, group->store, group->key, group->prefix};
    return group_save(group);
}

/* ---- Results ---- */

static uint32_t larger(uint32_t one, uint32_t other)
{
    return one > other ? one : other;
}

/* Returns the value of a rank's result, or null if the rank is vacant. */
static leat_bytes value_at(const struct group *group, struct ranked_rows rows, uint32_t index)
{
    return index < rows.count ? ranking_add_rank(group->ctx, rows.items[index].value,
                                                 group->ranking->rank, index + 1)
                              : (leat_bytes){0};
}

static leat_status send_changed(const struct group *group, struct ranked_rows before,
                                struct ranked_rows after, leat_record result)
{
    const struct ranking *ranking = group->ranking;
    leat_context *ctx = group->ctx;
    leat_bytes key;
    TRY(ranking_group_object(ranking, ctx, group->key, &key));
    for (uint32_t i = 0; i < larger(larger(before.count, after.count), group->unsent); i++) {
        if (i >= group->unsent && i < before.count && i < after.count &&
            leat_bytes_compare(before.items[i].value, after.items[i].value) == 0) {
            continue;
        }
        result.key = ranking_add_rank(ctx, key, ranking->rank_in_key, i + 1);
        result.value = value_at(group, after, i);
        if (ranking->held != NULL && i >= group->unsent &&
            ranking->held->needs_old_row(ctx, result.key)) {
            ranking->held->set_old_row(ctx, value_at(group, before, i));
        }
        TRY(leat_forward(ctx, 0, &result));
    }
    return LEAT_OK;
}

leat_status group_rewrite(const struct group *group, const leat_record *cause)
{
    struct group unsent = *group;
    struct ranked_rows rows;
    unsent.unsent = group->ranking->limit;
    TRY(read_rows(group, group->count, &rows));
    return send_changed(&unsent, rows, rows, *cause);
}

leat_status group_withdraw(const struct group *group, int64_t time_ms)
{
    struct ranked_rows rows;
    TRY(read_rows(group, group->count, &rows));
    return send_changed(group, rows, (struct ranked_rows){0},
                        (leat_record){.timestamp_ms = time_ms});
}

leat_status group_show(const struct group *group, int64_t time_ms)
{
    struct ranked_rows rows;
    TRY(read_rows(group, group->count, &rows));
    for (uint32_t i = 0; i < rows.count; i++) {
        const leat_record result = {
            group->key,
            ranking_add_rank(group->ctx, rows.items[i].value, group->ranking->rank, i + 1),
            .timestamp_ms = time_ms};
        TRY(leat_forward(group->ctx, 0, &result));
    }
    return LEAT_OK;
}

/* ---- Changes ---- */

static bool has_rank(const struct group *group, leat_bytes order)
{
    return order.size > 0 && (group->count < group->ranking->limit ||
                              leat_bytes_compare(order, group->last_order) <= 0);
}

static leat_status write_change(const struct group *group, struct change change)
{
    TRY(put_row(group, change.removed, (leat_bytes){0}));
    return put_row(group, change.added, change.row);
}

leat_status group_note_duplicates(const struct group *group, leat_store *duplicates)
{
    struct ranked_rows rows;
    leat_bytes listed;
    TRY(read_rows(group, 2, &rows));
    leat_status status = leat_get(duplicates, stored_key_of(group->key), &listed);
    TRY(status == LEAT_NOT_FOUND ? LEAT_OK : status);
    if ((rows.count > 1) == (status == LEAT_OK)) {
        return LEAT_OK;
    }
    return leat_put(duplicates, stored_key_of(group->key),
                    (leat_bytes){rows.count > 1 ? "" : NULL, 0});
}

leat_status group_change(struct group *group, struct change change, const leat_record *cause)
{
    const struct ranking *ranking = group->ranking;
    if (!has_rank(group, change.removed) && !has_rank(group, change.added)) {
        return ranking->is_table ? write_change(group, change) : LEAT_OK;
    }
    bool was_full = group->count >= ranking->limit;
    struct ranked_rows before, after;
    TRY(read_rows(group, cause == NULL ? 0 : group->count, &before));
    change.removed = was_full && !ranking->is_table ? group->last_order : change.removed;
    TRY(write_change(group, change));
    TRY(read_rows(group, was_full ? ranking->limit : group->count + 1, &after));
    if (cause != NULL) {
        TRY(send_changed(group, before, after, *cause));
    }
    group->unsent = cause != NULL ? 0 : larger(group->unsent, larger(group->count, after.count));
    group->count = after.count;
    group->serial++;
    group->last_order = after.count > 0 ? after.items[after.count - 1].order : (leat_bytes){"", 0};
    return group_save(group);
}
