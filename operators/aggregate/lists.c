/* SPDX-License-Identifier: Apache-2.0 */
#include "lists.h"

#include "base/stored.h"
#include "equality.h"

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

static void report_cut(leat_context *ctx, struct column *column, size_t left_out)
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
    report_cut(ctx, column, more - room);
    return room == 0 ? (leat_bytes){0} : list_begin(later, room, &more);
}

void list_add(leat_context *ctx, struct column *column, struct total *total, leat_bytes later)
{
    later = cut_list(ctx, column, total->text, later);
    if (later.size == 0) {
        return;
    }
    if (total->text.size > 0) {
        total_append(ctx, total, (leat_bytes){",", 1});
    }
    total_append(ctx, total, later);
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

void set_add(leat_context *ctx, struct column *column, struct total *total, leat_bytes later)
{
    if (total->text.size == 0 || later.size == 0) {
        list_add(ctx, column, total, later);
        return;
    }
    size_t count = 0;
    leat_bytes rest = list_begin(total->text, SIZE_MAX, &count);
    leat_bytes *known = leat_scratch(ctx, count * sizeof *known);
    for (size_t i = 0; i < count; i++) {
        known[i] = equality_canonical(ctx, take_item(&rest));
    }
    struct total fresh = {0};
    while (later.size > 0) {
        leat_bytes item = take_item(&later);
        if (!is_among(known, count, equality_canonical(ctx, item))) {
            total_append(ctx, &fresh, (leat_bytes){",", fresh.text.size > 0});
            total_append(ctx, &fresh, item);
        }
    }
    list_add(ctx, column, total, fresh.text);
}

/* ---- top ---- */

/* An item begins with its rank, whose bytes sort as the items do: the number with all bits but the
 * sign inverted, then the timestamp. The size of its JSON text and that text follow. */
enum { RANK_SIZE = 24, HEAD_SIZE = RANK_SIZE + 4 };

leat_bytes top_item(leat_context *ctx, decimal number, int64_t time, leat_bytes json)
{
    unsigned char *made = leat_scratch(ctx, HEAD_SIZE + json.size);
    stored_put(made, (uint64_t)(number >> 64) ^ INT64_MAX, 8);
    stored_put(made + 8, ~(uint64_t)number, 8);
    stored_put(made + 16, (uint64_t)time, 8);
    stored_put(made + RANK_SIZE, json.size, 4);
    memcpy(made + HEAD_SIZE, json.data, json.size);
    return (leat_bytes){made, HEAD_SIZE + json.size};
}

static leat_bytes take_top_item(leat_bytes *items)
{
    const char *first = items->data;
    leat_bytes behind_rank = {first + RANK_SIZE, items->size - RANK_SIZE};
    uint32_t size = 0;
    (void)stored_take_number(&behind_rank, &size);
    *items = (leat_bytes){first + HEAD_SIZE + size, behind_rank.size - size};
    return (leat_bytes){first, HEAD_SIZE + (size_t)size};
}

void top_add(leat_context *ctx, const struct column *column, struct total *total, leat_bytes later)
{
    leat_bytes earlier = total->text;
    struct total merged = {.room = earlier.size + later.size};
    merged.own = leat_scratch(ctx, merged.room);
    for (size_t count = 0; count < column->limit && earlier.size + later.size > 0; count++) {
        bool wins = earlier.size == 0 ||
                    (later.size > 0 && memcmp(later.data, earlier.data, RANK_SIZE) < 0);
        total_append(ctx, &merged, take_top_item(wins ? &later : &earlier));
    }
    *total = merged;
}

char *top_write(char *at, leat_bytes items)
{
    while (items.size > 0) {
        leat_bytes item = take_top_item(&items);
        memcpy(at, (const char *)item.data + HEAD_SIZE, item.size - HEAD_SIZE);
        at += item.size - HEAD_SIZE;
        if (items.size > 0) {
            *at++ = ',';
        }
    }
    return at;
}
