/* SPDX-License-Identifier: Apache-2.0 */
#include "old_rows.h"

#include "base/try.h"
#include "groups.h"

/* LEAT_ERR_RECORD: the row is not known. `loaded` may be NULL. */
static leat_status compute_row(const struct windows *windows, leat_context *ctx, leat_bytes stored,
                               const struct group *loaded, leat_record *row)
{
    const struct columns *columns = &windows->columns;
    size_t width = 0;
    TRY(windows_take_hash(windows, ctx, &stored, &width));
    if (width < columns->count) {
        return LEAT_ERR_RECORD; /* The readers' row lacks the appended columns. */
    }
    if (loaded != NULL) {
        return group_result(loaded, row);
    }
    if (columns->table) {
        struct group group;
        TRY(group_load(&group, windows, ctx, row->key, false));
        return group_result(&group, row);
    }
    struct total *totals = totals_none(ctx, columns);
    TRY(totals_load(ctx, columns, width, &stored, totals));
    TRY(windows_load_lists(windows, ctx, row->key, totals));
    return totals_result(ctx, columns, totals, (leat_bytes){"", 0}, row);
}

/* Most rows of a stream show its count, which saves computing them twice. */
static bool always_changes(const struct columns *columns)
{
    for (size_t i = 0; !columns->table && i < columns->shown; i++) {
        const struct column *column = &columns->column[i];
        if (column->source == COLUMN_OF_RECORD && column->filter.text == NULL && !column->hidden) {
            return true;
        }
    }
    return false;
}

leat_status old_rows_find(const struct windows *windows, leat_context *ctx, leat_bytes key,
                          leat_bytes stored, const struct group *loaded, leat_bytes *old_row)
{
    *old_row = (leat_bytes){0};
    if (!windows->only_changes || windows->only_keys || stored.data == NULL ||
        always_changes(&windows->columns)) {
        return LEAT_OK;
    }
    leat_record row = {key, .timestamp_ms = -1};
    leat_status status = compute_row(windows, ctx, stored, loaded, &row);
    *old_row = status == LEAT_OK ? row.value : *old_row;
    return status == LEAT_ERR_RECORD ? LEAT_OK : status;
}

leat_status old_rows_report(const struct windows *windows, leat_context *ctx, leat_bytes key,
                            leat_bytes stored)
{
    if (windows->columns.ranking != NULL || !windows->held->needs_old_row(ctx, key)) {
        return LEAT_OK;
    }
    bool is_shown = stored.data != NULL;
    TRY(is_shown ? results_have_passed(windows->results, ctx, key, &is_shown) : LEAT_OK);
    leat_record row = {key, is_shown ? stored : (leat_bytes){0}, .timestamp_ms = -1};
    /* A running count or sum stores its row. */
    leat_status status = is_shown && windows->store != NULL
                             ? compute_row(windows, ctx, stored, NULL, &row)
                             : LEAT_OK;
    if (status == LEAT_OK) {
        windows->held->set_old_row(ctx, row.value);
    }
    return status == LEAT_ERR_RECORD ? LEAT_OK : status;
}
