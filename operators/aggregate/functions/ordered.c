/* SPDX-License-Identifier: Apache-2.0 */
#include "ordered.h"

#include "aggregate/syntax.h"
#include "base/stored.h"
#include "base/try.h"
#include "lists.h"
#include "record/bytes.h"
#include "sorted.h"

#include <stdlib.h>

/* The first byte of the order of one term. */
enum { NULL_FIRST, NOT_NULL, NULL_LAST };

/* Both are empty after the last item. */
struct item {
    leat_bytes order, json;
};

const char *ordered_parse_terms(struct column *column, char *terms)
{
    while (terms != NULL) {
        if (column->term_count == COLUMN_TERM_LIMIT) {
            return "has more than 4 terms after ORDER BY; keep the first 4";
        }
        struct column_term *term = &column->terms[column->term_count++];
        char *text = syntax_take_argument(&terms);
        term->nulls_first = syntax_take_last_words(text, "nulls", "first");
        if (!term->nulls_first) {
            (void)syntax_take_last_words(text, "nulls", "last");
        }
        term->descending = syntax_take_last_words(text, NULL, "desc");
        if (!term->descending) {
            (void)syntax_take_last_words(text, NULL, "asc");
        }
        term->argument.text = text;
        if (text[0] == 0) {
            return "lacks a field or an expression after ORDER BY";
        }
    }
    return NULL;
}

const char *ordered_parse_extreme(struct column *column, char *rest)
{
    const char *text = rest == NULL ? "" : syntax_take_argument(&rest);
    column->terms[0] = (struct column_term){{text}, (column->function->traits & LARGEST_BY) != 0};
    column->term_count = 1;
    column->limit = 1;
    return text[0] != 0 && rest == NULL
               ? NULL
               : "must have the arguments (y, x), which give y of the record with the extreme x";
}

static bool keeps_one(const struct call *call)
{
    return (call->column->function->traits & LISTS) == 0;
}

static bool is_distinct(const struct call *call)
{
    return (call->column->function->traits & DISTINCT) != 0;
}

static void append_part(leat_context *ctx, struct total *total, leat_bytes part)
{
    unsigned char size[4];
    stored_put(size, part.size, sizeof size);
    total_append(ctx, total, (leat_bytes){size, sizeof size});
    total_append(ctx, total, part);
}

static void append_item(leat_context *ctx, struct total *total, struct item item)
{
    append_part(ctx, total, item.order);
    append_part(ctx, total, item.json);
}

static leat_bytes take_part(leat_bytes *items)
{
    uint64_t size = 0;
    if (!stored_take(items, &size, 4) || size > items->size) {
        *items = (leat_bytes){"", 0};
        return *items;
    }
    const char *part = items->data;
    *items = (leat_bytes){part + size, items->size - size};
    return (leat_bytes){part, size};
}

static struct item take_item(leat_bytes *items)
{
    leat_bytes order = take_part(items);
    return (struct item){order, take_part(items)};
}

/* No order is the beginning of another one, so inverting its bytes reverses it. */
static void append_order(leat_context *ctx, struct total *order, const struct column_term *term,
                         const leat_json_field *field)
{
    char first = (char)(field != NULL ? NOT_NULL : term->nulls_first ? NULL_FIRST : NULL_LAST);
    total_append(ctx, order, (leat_bytes){&first, 1});
    size_t from = order->text.size;
    if (field != NULL) {
        struct stored_key made =
            stored_key_begin(ctx, sorted_order(ctx, &term->times, column_json(field)), 0);
        total_append(ctx, order, stored_key_bytes(&made));
    }
    for (size_t i = from; term->descending && i < order->text.size; i++) {
        order->own[i] = (char)~order->own[i];
    }
}

/* Numbers in strings are ordered by their bytes. That is their order by value only if all are
 * strings, have no sign, and have equally many digits before the point. */
static void check_quoted_number(const struct call *call, struct column_term *term,
                                const leat_json_field *field)
{
    enum { BARE = 1, SIGNED, NO_DIGITS };
    size_t shape = BARE;
    if (field->kind == LEAT_JSON_STRING && numbers_is_one(field->text)) {
        const char *first = field->text.data, *point = memchr(first, '.', field->text.size);
        size_t digits = point == NULL ? field->text.size : (size_t)(point - first);
        shape = *first < '.' ? SIGNED : NO_DIGITS + digits;
    } else if (field->kind != LEAT_JSON_NUMBER) {
        return;
    }
    if (shape == SIGNED || (term->last_shape != 0 && term->last_shape != shape)) {
        call->column->found_conflict = true;
        leat_warn_once(call->ctx, "quoted_order",
                       "the column \"%.100s\" orders numbers in strings by their bytes, so \"10\" "
                       "comes before \"9\"; write %.100s::double to order them by value, or "
                       "%.100s::text if that is meant",
                       call->column->name, term->argument.text, term->argument.text);
    }
    term->last_shape = shape;
}

leat_status ordered_read(const struct call *call, const leat_json_field *field)
{
    struct column *column = call->column;
    struct total order = {.text = {"", 0}};
    for (size_t i = 0; i < column->term_count; i++) {
        const leat_json_field *by = NULL;
        TRY(arguments_get(column->arguments, call->ctx, column->terms[i].argument.index, &by));
        if (by == NULL && keeps_one(call)) {
            *call->total = (struct total){0};
            return LEAT_OK;
        }
        if (by != NULL && column->terms[i].is_field && !column->found_conflict) {
            check_quoted_number(call, &column->terms[i], by);
        }
        if (by != NULL) {
            TRY(time_order_check(&column->terms[i].times, call->ctx, column_json(by)));
        }
        append_order(call->ctx, &order, &column->terms[i], by);
    }
    append_item(call->ctx, call->total, (struct item){order.text, column_json(field)});
    return LEAT_OK;
}

static int compare_items(const void *one, const void *other)
{
    const struct item *a = one, *b = other;
    int order = leat_bytes_compare(a->order, b->order);
    return order != 0 ? order : leat_bytes_compare(a->json, b->json);
}

static bool precedes(struct item item, struct item other)
{
    if (item.json.size == 0 || other.json.size == 0) {
        return item.json.size > 0;
    }
    return compare_items(&item, &other) < 0;
}

static bool repeats(const struct call *call, struct item before, struct item item)
{
    return is_distinct(call) && before.json.size > 0 &&
           leat_bytes_compare(before.order, item.order) == 0;
}

size_t ordered_skip(leat_bytes *items, size_t size)
{
    size_t count = 0;
    for (size_t all = items->size; items->size > 0 && all - items->size < size; count++) {
        (void)take_item(items);
    }
    return count;
}

static size_t count_items(leat_bytes items)
{
    return ordered_skip(&items, SIZE_MAX);
}

struct ordered_list ordered_split(leat_bytes text)
{
    struct ordered_list list = {text};
    struct item head = take_item(&list.items);
    if (head.order.size > 0) {
        return (struct ordered_list){text, {"", 0}};
    }
    list.chains = head.json;
    (void)stored_take(&list.chains, &list.kept, sizeof list.kept);
    return list;
}

void ordered_join(const struct call *call, struct ordered_list list)
{
    unsigned char head[4 + 4 + sizeof list.kept] = {0};
    stored_put(head + 4, sizeof list.kept + list.chains.size, 4);
    stored_put(head + 4 + 4, list.kept, sizeof list.kept);
    *call->total = (struct total){0};
    total_append(call->ctx, call->total, (leat_bytes){head, sizeof head});
    total_append(call->ctx, call->total, list.chains);
    total_append(call->ctx, call->total, list.items);
}

/* The item is from take_item, so its sizes stand before its parts. */
static void copy_item(const struct call *call, struct item item)
{
    total_append(
        call->ctx, call->total,
        (leat_bytes){(const char *)item.order.data - 4, 4 + item.order.size + 4 + item.json.size});
}

/* The total gets new memory, so a view of its items before stays valid. */
static void begin_items(const struct call *call, size_t room)
{
    *call->total =
        (struct total){.text = {"", 0}, .own = leat_scratch(call->ctx, room), .room = room};
}

static leat_status check_count(const struct call *call, size_t count)
{
    size_t limit = call->column->limit;
    return count > limit && !keeps_one(call) ? list_cut(call->ctx, call->column, count - limit)
                                             : LEAT_OK;
}

/* Sets the total to the first items of both lists. Returns how many there are without the limit. */
static size_t merge(const struct call *call, leat_bytes one, leat_bytes other)
{
    leat_bytes rests[] = {one, other};
    begin_items(call, one.size + other.size);
    struct item heads[] = {take_item(&rests[0]), take_item(&rests[1])}, before = {{"", 0}, {"", 0}};
    size_t count = 0;
    while (heads[0].json.size > 0 || heads[1].json.size > 0) {
        size_t side = precedes(heads[1], heads[0]);
        if (!repeats(call, before, heads[side]) && count++ < call->column->limit) {
            copy_item(call, heads[side]);
        }
        before = heads[side];
        heads[side] = take_item(&rests[side]);
    }
    return count;
}

static size_t count_kept(struct ordered_list list)
{
    return list.chains.size > 0 ? list.kept : count_items(list.items);
}

leat_status ordered_add(const struct call *call, const struct total *later)
{
    if (later->text.size == 0) {
        return LEAT_OK;
    }
    struct ordered_list one = ordered_split(call->total->text), other = ordered_split(later->text);
    size_t count = merge(call, one.items, other.items);
    bool is_long = one.chains.size + other.chains.size > 0;
    if (!is_long || is_distinct(call)) {
        TRY(check_count(call, count));
    }
    if (is_long) {
        struct total chains = {.text = one.chains};
        total_append(call->ctx, &chains, other.chains);
        size_t kept = one.kept > other.kept ? one.kept : other.kept;
        if (!is_distinct(call)) {
            kept = count_kept(one) + count_kept(other);
            TRY(check_count(call, kept));
            kept = kept < call->column->limit ? kept : call->column->limit;
        }
        ordered_join(call, (struct ordered_list){call->total->text, chains.text, kept});
    }
    return LEAT_OK;
}

/* Only here does a long set find out how many different items it has. */
leat_status ordered_sort(const struct call *call, leat_bytes items, uint64_t kept)
{
    size_t count = count_items(items), different = 0;
    size_t limit = is_distinct(call) ? call->column->limit : kept;
    struct item *sorted = leat_scratch(call->ctx, count * sizeof *sorted);
    begin_items(call, items.size);
    for (size_t i = 0; i < count; i++) {
        sorted[i] = take_item(&items);
    }
    qsort(sorted, count, sizeof *sorted, compare_items);
    for (size_t i = 0; i < count; i++) {
        if ((i == 0 || !repeats(call, sorted[i - 1], sorted[i])) && different++ < limit) {
            copy_item(call, sorted[i]);
        }
    }
    return is_distinct(call) ? check_count(call, different) : LEAT_OK;
}

char *ordered_write(const struct call *call, char *at)
{
    struct total list = {0};
    for (leat_bytes items = call->total->text; items.size > 0;) {
        total_append(call->ctx, &list, (leat_bytes){",", list.text.size > 0});
        total_append(call->ctx, &list, take_item(&items).json);
    }
    if (keeps_one(call) && list.text.size > 0) {
        return mempcpy(at, list.text.data, list.text.size);
    }
    return list_write(&(struct call){call->ctx, call->column, &list}, at);
}

leat_bytes ordered_entry(const struct call *call)
{
    leat_bytes items = call->total->text;
    struct item item = take_item(&items);
    struct stored_key made = stored_key_begin(call->ctx, item.order, item.json.size);
    memcpy(made.data + made.size, item.json.data, item.json.size);
    return (leat_bytes){made.data, made.size + item.json.size};
}

leat_status ordered_finish(const struct call *call, struct values *values)
{
    /* A set counts each different value once, and a list counts repeats too. */
    uint64_t left = call->total->count;
    size_t room = call->column->limit;
    for (struct item before = {{"", 0}, {"", 0}}, item; left > 0 && room > 0; before = item) {
        TRY(values_next(values));
        item.json = values->value;
        (void)stored_key_take(call->ctx, &item.json, &item.order);
        uint64_t count = is_distinct(call) ? 1 : values->count;
        for (; count > 0 && room > 0; count--, left--) {
            if (!repeats(call, before, item)) {
                append_item(call->ctx, call->total, item);
                room--;
            }
        }
    }
    return left > 0 && !keeps_one(call) ? list_cut(call->ctx, call->column, left) : LEAT_OK;
}
