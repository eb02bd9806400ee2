/* SPDX-License-Identifier: Apache-2.0 */
#include "short_rows.h"

#include "aggregate/functions/distinct.h"
#include "base/stored.h"
#include "base/try.h"

bool short_rows_take(leat_bytes *rows, leat_bytes *row)
{
    uint64_t size = 0;
    if (!stored_take(rows, &size, SHORT_ROW_HEAD_SIZE) || size > rows->size) {
        return false;
    }
    *row = (leat_bytes){rows->data, size};
    *rows = stored_after(*rows, size);
    return true;
}

leat_bytes short_rows_append(leat_context *ctx, leat_bytes rows, leat_bytes row)
{
    size_t size = rows.size + SHORT_ROW_HEAD_SIZE + row.size;
    unsigned char *made = leat_scratch(ctx, size), *head = mempcpy(made, rows.data, rows.size);
    stored_put(head, row.size, SHORT_ROW_HEAD_SIZE);
    memcpy(head + SHORT_ROW_HEAD_SIZE, row.data, row.size);
    return (leat_bytes){made, size};
}

static bool is_listed(const struct values *values, leat_bytes value)
{
    for (size_t i = 0; i < values->listed_count; i++) {
        if (values->listed[i].size == value.size &&
            memcmp(values->listed[i].data, value.data, value.size) == 0) {
            return true;
        }
    }
    return false;
}

/* `rows` is the column's total in the first row, and each row has `width` totals. */
static leat_status finish_column(const struct call *call, struct total *rows, size_t count,
                                 size_t width)
{
    const struct function *function = call->column->function;
    struct values values = {call->ctx, .pane_count = 1, .descending = column_is_upper(call->column),
                            .listed = leat_scratch(call->ctx, count * sizeof *values.listed)};
    for (size_t i = 0; i < count; i++) {
        struct total *row = &rows[i * width];
        if (!row->set && row->text.size == 0) {
            continue;
        }
        leat_bytes value = function->entry(&(struct call){call->ctx, call->column, row});
        if ((function->traits & DISTINCT) != 0) {
            if (is_listed(&values, value)) {
                continue;
            }
            TRY(distinct_change(call, value, true));
        }
        values.listed[values.listed_count++] = value;
    }
    return values.listed_count == 0 ? LEAT_OK : function->finish(call, &values);
}

leat_status short_rows_finish(const struct windows *windows, leat_context *ctx, leat_bytes rows,
                              struct total *totals)
{
    size_t count = 0, width = windows->columns.count;
    leat_bytes row;
    for (leat_bytes rest = rows; short_rows_take(&rest, &row);) {
        count++;
    }
    size_t size = count * width * sizeof(struct total);
    struct total *loaded = memset(leat_scratch(ctx, size), 0, size);
    for (size_t i = 0; short_rows_take(&rows, &row); i++) {
        TRY(windows_load(windows, ctx, &row, &loaded[i * width]));
    }
    for (size_t i = 0; i < width; i++) {
        struct column *column = &windows->columns.column[i];
        if (column->in_entries && !totals[i].unknown) {
            TRY(finish_column(&(struct call){ctx, column, &totals[i]}, loaded + i, count, width));
        }
    }
    return LEAT_OK;
}
