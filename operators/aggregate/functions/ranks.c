/* SPDX-License-Identifier: Apache-2.0 */
#include "ranks.h"

#include "aggregate/totals.h"
#include "base/try.h"
#include "lists.h"
#include "record/bytes.h"
#include "top.h"

static void append_rank(leat_context *ctx, struct total *text, const char *before, int64_t rank)
{
    char room[NUMBER_SIZE];
    total_append(ctx, text, (leat_bytes){before, strlen(before)});
    total_append(ctx, text, numbers_format(rank, room));
}

/* The ranking column shows the text of its total, so that is set to y. The rank 0 is null. */
static leat_status set_value(const struct columns *columns, leat_context *ctx, struct total *totals,
                             leat_bytes bounds, struct top_item item, int64_t rank,
                             leat_record *result)
{
    totals[columns->ranking - columns->column].text = item.json;
    TRY(totals_result(ctx, columns, totals, bounds, result));
    struct total value = {.text = result->value};
    value.text.size--; /* The member `rank` goes before the closing brace. */
    if (rank > 0) {
        append_rank(ctx, &value, ",\"rank\":", rank);
    } else {
        total_append(ctx, &value, (leat_bytes){",\"rank\":null", strlen(",\"rank\":null")});
    }
    total_append(ctx, &value, (leat_bytes){"}", 1});
    result->value = value.text;
    return LEAT_OK;
}

leat_status ranks_forward(const struct columns *columns, const struct results *results,
                          leat_context *ctx, leat_record record, struct total *totals,
                          leat_bytes bounds)
{
    struct column *column = columns->ranking;
    const struct total *total = &totals[column - columns->column];
    if (total->unknown) { /* The other columns still have their result. */
        TRY(set_value(columns, ctx, totals, bounds, (struct top_item){{0}}, 0, &record));
        return results_forward(results, ctx, &record, 0, true);
    }
    if (total->count > 0) {
        TRY(list_cut(ctx, column, total->count));
    }
    leat_status status = LEAT_OK;
    leat_bytes items = total->text;
    struct top_item before = {{0}};
    for (int64_t place = 1, rank = 1; status == LEAT_OK && items.size > 0; place++) {
        struct top_item item = top_take(&items);
        rank = top_is_tie(column, before, item) ? rank : place;
        TRY(set_value(columns, ctx, totals, bounds, item, rank, &record));
        status = results_forward(results, ctx, &record, 0, true);
        before = item;
    }
    return status;
}

static leat_bytes key_of_rank(leat_context *ctx, leat_bytes key, int64_t rank)
{
    struct total row = {.text = key};
    append_rank(ctx, &row, "#", rank);
    return row.text;
}

static void report_old(const struct columns *columns, const struct leat_held_results *held,
                       leat_context *ctx, leat_bytes key, struct top_item old, int64_t rank)
{
    leat_record row = {.key = key};
    if (held->needs_old_row(ctx, key) &&
        (old.stored.data == NULL || set_value(columns, ctx, totals_none(ctx, columns),
                                              (leat_bytes){"", 0}, old, rank, &row) == LEAT_OK)) {
        held->set_old_row(ctx, row.value);
    }
}

void ranks_report_old(const struct columns *columns, const struct leat_held_results *held,
                      leat_context *ctx, leat_bytes key, leat_bytes items)
{
    for (int64_t rank = 1; items.size > 0; rank++) {
        report_old(columns, held, ctx, key_of_rank(ctx, key, rank), top_take(&items), rank);
    }
}

leat_status ranks_update(const struct columns *columns, const struct leat_held_results *held,
                         leat_context *ctx, leat_record record, struct total *totals,
                         leat_bytes before)
{
    leat_status status = LEAT_OK;
    leat_bytes items = totals->text, key = record.key;
    for (int64_t rank = 1; status == LEAT_OK && items.size > 0; rank++) {
        struct top_item item = top_take(&items), old = top_take(&before);
        if (old.stored.data == NULL || leat_bytes_compare(old.json, item.json) != 0) {
            record.key = key_of_rank(ctx, key, rank);
            if (held != NULL) {
                report_old(columns, held, ctx, record.key, old, rank);
            }
            TRY(set_value(columns, ctx, totals, (leat_bytes){"", 0}, item, rank, &record));
            status = leat_forward(ctx, 0, &record);
        }
    }
    return status;
}

leat_status ranks_rewrite(const struct columns *columns, leat_context *ctx, leat_record record,
                          struct total *totals)
{
    const leat_bytes key = record.key;
    int64_t count = ranks_count(totals);
    TRY(ranks_update(columns, NULL, ctx, record, totals, (leat_bytes){"", 0}));
    record.value = (leat_bytes){0};
    for (int64_t rank = count + 1; rank <= (int64_t)columns->ranking->constant; rank++) {
        record.key = key_of_rank(ctx, key, rank);
        TRY(leat_forward(ctx, 0, &record));
    }
    return LEAT_OK;
}

uint32_t ranks_count(const struct total *totals)
{
    uint32_t count = 0;
    for (leat_bytes items = totals->text; items.size > 0; count++) {
        (void)top_take(&items);
    }
    return count;
}

leat_status ranks_withdraw(leat_context *ctx, leat_record tombstone, uint32_t count)
{
    leat_status status = LEAT_OK;
    leat_bytes key = tombstone.key;
    for (uint32_t rank = 1; status == LEAT_OK && rank <= count; rank++) {
        tombstone.key = key_of_rank(ctx, key, rank);
        status = leat_forward(ctx, 0, &tombstone);
    }
    return status;
}
