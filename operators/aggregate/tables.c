/* SPDX-License-Identifier: Apache-2.0 */
#include "tables.h"

#include "base/scratch.h"
#include "base/stored.h"
#include "base/try.h"
#include "base/unchanged.h"
#include "groups.h"
#include "old_rows.h"
#include "record/bytes.h"
#include "record/extensions/flags.h"
#include "record/extensions/parts.h"

enum { CHANGE_REMOVES = 1, CHANGE_ADDS = 2 };

/* ---- Rows ---- */

/* All are null if there is no such row. */
struct row {
    leat_bytes totals, group;
    struct total *loaded; /* the totals of a row that was in the store */
};

static leat_status load_row(const struct windows *windows, leat_context *ctx, leat_bytes key,
                            struct row *row)
{
    leat_bytes stored;
    *row = (struct row){{0}};
    leat_status status = leat_get(windows->store, stored_key_of(key), &stored);
    if (status != LEAT_OK) {
        return status == LEAT_NOT_FOUND ? LEAT_OK : status;
    }
    struct total copy = {0}; /* The next write ends the view. */
    total_append(ctx, &copy, stored);
    row->group = copy.text;
    row->loaded = totals_none(ctx, &windows->columns);
    status = windows_load(windows, ctx, &row->group, row->loaded);
    row->totals = (leat_bytes){copy.own, stored.size - row->group.size};
    return status;
}

/* Takes the group from the header that `by` has appended, and removes that header. */
static leat_status take_group(leat_context *ctx, leat_record *record, leat_bytes *group)
{
    if (record->header_count == 0 ||
        strcmp(record->headers[record->header_count - 1].name, "leat.group") != 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "a row came without its group; write `by` beside `use`, not in `params`");
    }
    *group = record->headers[--record->header_count].value;
    return LEAT_OK;
}

/* Returns whether the new row can neither change its group nor give a result. */
static bool is_unchanged(const struct windows *windows, const struct row *old,
                         const struct row *new)
{
    return windows->drops_same_rows && old->group.data != NULL &&
           new->group.data != NULL &&leat_bytes_equal(old->totals, new->totals) &&
           leat_bytes_equal(old->group, new->group);
}

static leat_status put_row(const struct windows *windows, leat_context *ctx,
                           const leat_record *record, const struct row *old, struct row *row)
{
    /* The second half must not refuse a row that this half has stored. */
    if (windows_key(ctx, row->group, 0).size + 4 > STORED_KEY_LIMIT) {
        return leat_fail(
            ctx, LEAT_ERR_RECORD,
            "the key of the row's group has %zu bytes, which is too long for the store",
            row->group.size);
    }
    struct total *totals = totals_none(ctx, &windows->columns);
    leat_status status = totals_read_row(ctx, &windows->columns, record, old->loaded, totals);
    if (status == LEAT_OK && (windows->columns.traits & IN_ENTRIES) != 0) {
        const struct entries entries = windows_entries(windows, ctx, row->group);
        status = entries_check(&entries, totals);
    }
    if (status != LEAT_OK) {
        return status;
    }
    row->totals = windows_value(windows, ctx, 0, totals);
    if (is_unchanged(windows, old, row)) {
        return LEAT_OK;
    }
    struct total stored = {0};
    total_append(ctx, &stored, row->totals);
    total_append(ctx, &stored, row->group);
    return leat_put(windows->store, stored_key_of(record->key), stored.text);
}

static leat_status send_change(leat_context *ctx, leat_record change, leat_bytes group,
                               leat_bytes removed, leat_bytes added)
{
    unsigned char flags =
        (removed.data == NULL ? 0 : CHANGE_REMOVES) | (added.data == NULL ? 0 : CHANGE_ADDS);
    if (flags == 0) {
        return LEAT_OK;
    }
    struct total value = {0};
    total_append(ctx, &value, (leat_bytes){&flags, 1});
    if (removed.data != NULL) {
        total_append(ctx, &value, removed);
    }
    if (added.data != NULL) {
        total_append(ctx, &value, added);
    }
    change.key = group;
    change.value = value.text;
    return leat_forward(ctx, 0, &change);
}

static leat_status send_changes(leat_context *ctx, const leat_record *record, const struct row *old,
                                const struct row *new)
{
    const leat_bytes none = {0};
    if (old->group.data != NULL && new->group.data != NULL &&
        leat_bytes_compare(old->group, new->group) == 0) {
        return send_change(ctx, *record, new->group, old->totals, new->totals);
    }
    TRY(send_change(ctx, *record, old->group, old->totals, none));
    return send_change(ctx, *record, new->group, none, new->totals);
}

static leat_status replace_row(const struct windows *windows, leat_context *ctx,
                               leat_record *record, bool grouped, const struct row *old,
                               struct row *row)
{
    if (record->value.data == NULL) {
        return leat_remove(windows->store, stored_key_of(record->key));
    }
    row->group = record->key;
    TRY(grouped ? take_group(ctx, record, &row->group) : LEAT_OK);
    row->group = row->group.data == NULL ? old->group : row->group;
    if (row->group.data == NULL) {
        leat_bytes note = unchanged_note(record);
        return leat_fail(
            ctx, LEAT_ERR_RECORD,
            "by: the row is new here, and Debezium left out its unchanged large values "
            "(TOAST) %.*s; set REPLICA IDENTITY FULL on the source table",
            (int)note.size, (const char *)note.data);
    }
    return put_row(windows, ctx, record, old, row);
}

leat_status tables_process_row(const struct windows *windows, leat_context *ctx,
                               const leat_record *record, bool grouped)
{
    leat_record change = *record;
    struct row old, new = {{0}};
    TRY(stored_check_key(ctx, record->key, "it names the row of a table"));
    TRY(load_row(windows, ctx, record->key, &old));
    TRY(replace_row(windows, ctx, &change, grouped, &old, &new));
    if (is_unchanged(windows, &old, &new)) {
        leat_count_filtered(ctx);
        return LEAT_OK;
    }
    /* The note on unchanged columns describes the input row, and must not reach the results. */
    if (unchanged_note(&change).data != NULL) {
        scratch_set_header(ctx, &change, UNCHANGED_HEADER, (leat_bytes){0});
    }
    return send_changes(ctx, &change, &old, &new);
}

leat_status tables_touch_lasting(const struct windows *windows, leat_context *ctx,
                                 const leat_record *cause)
{
    const leat_bytes none = windows_value(windows, ctx, 0, totals_none(ctx, &windows->columns));
    return send_change(ctx, *cause, windows->lasting_key, none, none);
}

/* ---- Groups ---- */

leat_status tables_check_state(leat_context *ctx, bool table)
{
    leat_store *other = NULL;
    leat_cursor *cursor = NULL;
    leat_bytes key, value;
    TRY(leat_store_open(ctx, table ? "state" : "windows", &other));
    TRY(leat_scan(other, (leat_bytes){0}, (leat_bytes){0}, 0, &cursor));
    leat_status status = leat_next(cursor, &key, &value);
    bool changed = status == LEAT_OK && (table || windows_time(key) == GROUP_TIME);
    leat_cursor_close(cursor);
    if (changed) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "`table` was %s while it has state; give the node a new name or restore "
                         "its parameters",
                         table ? "added" : "removed");
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}

/* Takes the totals of a row from the change, and adds them to the group or subtracts them. */
static leat_status apply_row(struct group *group, leat_bytes *change, bool adds, bool *has_row)
{
    struct total *row = totals_none(group->ctx, &group->windows->columns);
    TRY(windows_load(group->windows, group->ctx, change, row));
    *has_row = row[group->windows->columns.shown].count > 0;
    return *has_row ? group_change(group, row, adds) : LEAT_OK;
}

static leat_status apply(struct group *group, leat_bytes change, bool *has_row)
{
    uint64_t flags = 0;
    if (!stored_take(&change, &flags, 1) || flags == 0 || flags > (CHANGE_REMOVES | CHANGE_ADDS)) {
        return leat_fail(group->ctx, LEAT_ERR_FATAL,
                         "a record is not a change of a table, so `table` was added while records "
                         "were on their way; give the node a new name or restore its parameters");
    }
    leat_status status = LEAT_OK;
    if ((flags & CHANGE_REMOVES) != 0) {
        status = apply_row(group, &change, false, has_row);
    }
    if (status != LEAT_OK || (flags & CHANGE_ADDS) == 0) {
        return status;
    }
    return apply_row(group, &change, true, has_row);
}

leat_status tables_process_change(const struct windows *windows, leat_context *ctx,
                                  const leat_record *change)
{
    struct group group;
    leat_status status = group_load(&group, windows, ctx, change->key, false);
    if (status == LEAT_OK && windows->held != NULL) {
        status = old_rows_report(windows, ctx, change->key, group.stored);
    }
    leat_bytes old_row = {0};
    if (status == LEAT_OK) {
        status = old_rows_find(windows, ctx, change->key, group.stored, &group, &old_row);
    }
    bool has_row = false;
    if (status == LEAT_OK) {
        status = apply(&group, change->value, &has_row);
    }
    if (status != LEAT_OK || (!has_row && !group.first)) {
        return status;
    }
    bool lasts =
        windows->lasting_key.size > 0 && leat_bytes_equal(change->key, windows->lasting_key);
    bool empty = group.totals[windows->columns.shown].count == 0 && !lasts;
    bool silent = (change->flags & RECORD_WITHOUT_RESULT) != 0;
    leat_record result = *change;
    result.value = (leat_bytes){0};
    if (!empty && !silent) {
        status = group_result(&group, &result);
    }
    if (status == LEAT_OK) {
        status = group_store(&group, empty);
    }
    if (status != LEAT_OK) {
        return status;
    }
    if (silent) {
        return empty ? results_forget(windows->results, ctx, change->key, 0) : LEAT_OK;
    }
    if (windows->only_keys && !group.first && !empty) {
        leat_count_filtered(ctx);
        return LEAT_OK;
    }
    return results_forward_change(windows->results, ctx, &result, old_row, group.first);
}

leat_status tables_begin_empty(const struct windows *windows, leat_context *ctx,
                               const leat_record *cause)
{
    struct total change = {0};
    total_append(ctx, &change, (leat_bytes){&(unsigned char){CHANGE_ADDS}, 1});
    total_append(ctx, &change, windows_value(windows, ctx, 0, totals_none(ctx, &windows->columns)));
    leat_record record = *cause;
    record.value = change.text;
    return tables_process_change(windows, ctx, &record);
}
