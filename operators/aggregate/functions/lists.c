/* SPDX-License-Identifier: Apache-2.0 */
#include "lists.h"

#include "aggregate/equality.h"
#include "sorted.h"

/* ---- list ---- */

/* The first `limit` values of a list; counts them. */
static leat_bytes list_begin(leat_bytes list, size_t limit, size_t *count)
{
    const char *text = list.data;
    bool quoted = false;
    int depth = 0;
    *count = 0;
    for (size_t i = 0; i < list.size; i++) {
        char byte = text[i];
        if (quoted) {
            i += byte == '\\';
            quoted = byte != '"';
        } else if (byte == '"') {
            quoted = true;
        } else if (byte == '[' || byte == '{') {
            depth++;
        } else if (byte == ']' || byte == '}') {
            depth--;
        } else if (byte == ',' && depth == 0 && ++*count == limit) {
            return (leat_bytes){text, i};
        }
    }
    *count += list.size > 0;
    return list;
}

void list_report_cut(leat_context *ctx, struct column *column, size_t left_out)
{
    leat_count(ctx, "truncated", (int64_t)left_out);
    if (!column->warned_of_cut) {
        leat_warn_once(ctx, "list_limit",
                       "a list of the column \"%s\" was cut at `list_limit` (%zu items); raise it "
                       "to keep more. The metric truncated counts the items left out",
                       column->name, column->limit);
        column->warned_of_cut = true;
    }
}

/* What of `later` fits behind `list`. */
static leat_bytes cut_list(leat_context *ctx, struct column *column, leat_bytes list,
                           leat_bytes later)
{
    /* A value and its comma take two bytes at least: short lists need no counting. */
    if ((list.size + later.size) / 2 < column->limit) {
        return later;
    }
    size_t count = 0, more = 0;
    (void)list_begin(list, SIZE_MAX, &count);
    (void)list_begin(later, SIZE_MAX, &more);
    size_t room = column->limit - count;
    if (more <= room) {
        return later;
    }
    list_report_cut(ctx, column, more - room);
    return room == 0 ? (leat_bytes){0} : list_begin(later, room, &more);
}

leat_status list_add(const struct call *call, const struct total *later)
{
    leat_bytes more = cut_list(call->ctx, call->column, call->total->text, later->text);
    if (more.size > 0 && call->total->text.size > 0) {
        total_append(call->ctx, call->total, (leat_bytes){",", 1});
    }
    if (more.size > 0) {
        total_append(call->ctx, call->total, more);
    }
    return LEAT_OK;
}

char *list_write(const struct call *call, char *at)
{
    if (call->total->text.size == 0) {
        return at;
    }
    return mempcpy(mempcpy(mempcpy(at, "[", 1), call->total->text.data, call->total->text.size),
                   "]", 1);
}

/* ---- set ---- */

/* Cuts the first item off a list that is not empty. */
static leat_bytes take_item(leat_bytes *list)
{
    size_t count = 0;
    leat_bytes item = list_begin(*list, 1, &count);
    size_t taken = item.size + (item.size < list->size);
    *list = (leat_bytes){(const char *)list->data + taken, list->size - taken};
    return item;
}

static bool is_among(const leat_bytes *items, size_t count, leat_bytes item)
{
    for (size_t i = 0; i < count; i++) {
        if (items[i].size == item.size && memcmp(items[i].data, item.data, item.size) == 0) {
            return true;
        }
    }
    return false;
}

leat_status set_add(const struct call *call, const struct total *later)
{
    if (call->total->text.size == 0 || later->text.size == 0) {
        return list_add(call, later);
    }
    size_t count = 0;
    leat_bytes rest = list_begin(call->total->text, SIZE_MAX, &count);
    leat_bytes *known = leat_scratch(call->ctx, count * sizeof *known);
    for (size_t i = 0; i < count; i++) {
        known[i] = equality_canonical(call->ctx, take_item(&rest));
    }
    struct total fresh = {0};
    for (rest = later->text; rest.size > 0;) {
        leat_bytes item = take_item(&rest);
        if (!is_among(known, count, equality_canonical(call->ctx, item))) {
            total_append(call->ctx, &fresh, (leat_bytes){",", fresh.text.size > 0});
            total_append(call->ctx, &fresh, item);
        }
    }
    return list_add(call, &fresh);
}

/* ---- Both, of counted values ---- */

leat_status list_finish(const struct call *call, struct values *values)
{
    struct total *total = call->total;
    bool distinct = (call->column->function->traits & DISTINCT) != 0;
    uint64_t left = total->count; /* Of a set these are entries, and of a list items. */
    size_t room = call->column->limit;
    leat_bytes order = {"", 0};
    while (left > 0) {
        leat_status status = values_next(values);
        if (status != LEAT_OK) {
            return status;
        }
        leat_bytes before = order, json = sorted_read_json(call->ctx, values->value, &order);
        if (distinct && equality_compare(before, order) == 0) {
            left--; /* It is another spelling of the last item. */
            continue;
        }
        for (uint64_t count = distinct ? 1 : values->count; count > 0; count--, room--, left--) {
            if (room == 0) {
                list_report_cut(call->ctx, call->column, left);
                return LEAT_OK;
            }
            total_append(call->ctx, total, (leat_bytes){",", total->text.size > 0});
            total_append(call->ctx, total, json);
        }
    }
    return LEAT_OK;
}
