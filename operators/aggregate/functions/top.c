/* SPDX-License-Identifier: Apache-2.0 */
#include "top.h"

#include "aggregate/syntax.h"
#include "base/stored.h"
#include "record/bytes.h"

/* An item begins with the number with all bits but the sign inverted, so that these bytes sort as
 * the items do. The time, the size of its JSON text and that text follow. If the size has the bit
 * HAS_DIGITS, the size of the number's digits and those digits come last. */
enum { NUMBER_BYTES = 16, ORDER_SIZE = NUMBER_BYTES + 8, HEAD_SIZE = ORDER_SIZE + 4 };
#define HAS_DIGITS (UINT64_C(1) << 31)

const char *top_parse(struct column *column, char *rest)
{
    const char *count = rest == NULL ? "" : syntax_take_argument(&rest);
    column->shown.text = rest == NULL ? NULL : syntax_take_argument(&rest);
    unsigned traits = column->function->traits;
    bool exact = false;
    if (!leat_json_integer((leat_bytes){count, strlen(count)}, 0, &column->constant, &exact) ||
        !exact || column->constant < 1 || rest != NULL ||
        (column->shown.text != NULL && column->shown.text[0] == 0)) {
        return (traits & RANKS) != 0
                   ? "must have the arguments (x, n, y), which give y of the n largest x, where n "
                     "is a whole number of 1 or more"
                   : "must be top(x, n) or top(x, n, y), where n is a whole number of 1 or more";
    }
    if ((size_t)column->constant > column->limit) {
        return "asks for more items than `list_limit`; raise that";
    }
    column->limit = (traits & TIES) != 0 ? column->limit : (size_t)column->constant;
    return NULL;
}

leat_status top_read(const struct call *call, const leat_json_field *field)
{
    const struct column *column = call->column;
    struct total *total = call->total;
    char number[DECIMAL_SIZE];
    leat_bytes json, digits;
    total->set = true;
    leat_status status =
        exact_read_compared(&call->column->numbers, call->ctx, column_number_text(call->ctx, field),
                            &total->number, &digits);
    if (status == LEAT_OK && column->shown.text != NULL) {
        status = arguments_get(column->arguments, call->ctx, column->shown.index, &field);
        json = field == NULL ? (leat_bytes){"null", 4} : column_json(field);
    } else {
        json = digits.size > 0
                   ? digits
                   : (leat_bytes){number,
                                  decimal_write(total->number, column->numbers.places, number)};
        total->time = 0;
    }
    unsigned char *item = leat_scratch(call->ctx, HEAD_SIZE + json.size + 4 + digits.size);
    stored_put(item, (uint64_t)(total->number >> 64) ^ INT64_MAX, 8);
    stored_put(item + 8, ~(uint64_t)total->number, 8);
    stored_put(item + NUMBER_BYTES, (uint64_t)total->time, 8);
    stored_put(item + ORDER_SIZE, json.size | (digits.size > 0 ? HAS_DIGITS : 0), 4);
    memcpy(item + HEAD_SIZE, json.data, json.size);
    total->text = (leat_bytes){item, HEAD_SIZE + json.size};
    if (digits.size > 0) {
        stored_put(item + total->text.size, digits.size, 4);
        memcpy(item + total->text.size + 4, digits.data, digits.size);
        total->text.size += 4 + digits.size;
    }
    total->count = 0;
    return status;
}

struct top_item top_take(leat_bytes *items)
{
    if (items->size == 0) {
        return (struct top_item){{0}};
    }
    const char *first = items->data;
    leat_bytes rest = {first + ORDER_SIZE, items->size - ORDER_SIZE};
    uint64_t size = 0, digits_size = 0;
    (void)stored_take(&rest, &size, 4);
    const leat_bytes json = {rest.data, size & ~HAS_DIGITS};
    rest = stored_after(rest, json.size);
    if ((size & HAS_DIGITS) != 0) {
        (void)stored_take(&rest, &digits_size, 4);
    }
    const struct top_item item = {
        {first, items->size - rest.size + digits_size}, json, {rest.data, digits_size}};
    *items = stored_after(rest, digits_size);
    return item;
}

/* The larger number comes first. */
static int compare_numbers(struct top_item one, struct top_item other)
{
    int order = memcmp(one.stored.data, other.stored.data, NUMBER_BYTES);
    return order != 0 ? order : -exact_compare(one.digits, other.digits);
}

static __int128 time_us_of(struct top_item item)
{
    leat_bytes rest = stored_after(item.stored, NUMBER_BYTES);
    int64_t time = 0;
    (void)stored_take_time(&rest, &time);
    return total_time_us(time);
}

bool top_is_tie(const struct column *column, struct top_item before, struct top_item item)
{
    return (column->function->traits & TIES) != 0 && before.stored.data != NULL &&
           compare_numbers(before, item) == 0;
}

/* Of equal numbers and timestamps, top takes the first to arrive and ranks the smaller text. */
static bool precedes(const struct column *column, struct top_item later, struct top_item earlier)
{
    if (later.stored.data == NULL || earlier.stored.data == NULL) {
        return later.stored.data != NULL;
    }
    int order = compare_numbers(later, earlier);
    if (order == 0 && time_us_of(later) != time_us_of(earlier)) {
        return time_us_of(later) < time_us_of(earlier);
    }
    if (order == 0 && (column->function->traits & RANKS) != 0) {
        order = leat_bytes_compare(later.json, earlier.json);
    }
    return order < 0;
}

/* Returns whether the total is full, and its last item comes before all later ones. */
static bool beats_all(const struct column *column, leat_bytes items, leat_bytes later)
{
    struct top_item last = {{0}};
    int64_t count = 0;
    for (; items.size > 0; count++) {
        last = top_take(&items);
    }
    return count == column->constant && !precedes(column, top_take(&later), last);
}

/* It writes to new memory, so a view of the items before stays valid. */
leat_status top_add(const struct call *call, const struct total *later)
{
    const struct column *column = call->column;
    struct total *total = call->total;
    if (later->text.size == 0) {
        return LEAT_OK;
    }
    if (total->text.size == 0 && (column->function->traits & TIES) == 0) {
        total_append(call->ctx, total, later->text); /* Only ties can exceed a lowered limit. */
        return LEAT_OK;
    }
    if ((column->function->traits & TIES) == 0 && beats_all(column, total->text, later->text)) {
        return LEAT_OK;
    }
    leat_bytes rests[] = {total->text, later->text};
    const uint64_t left_out[] = {total->count, later->count};
    *total = (struct total){.room = rests[0].size + rests[1].size};
    total->own = leat_scratch(call->ctx, total->room);
    struct top_item heads[] = {top_take(&rests[0]), top_take(&rests[1])}, before = {{0}};
    for (size_t place = 0;; place++) {
        size_t side = precedes(column, heads[1], heads[0]);
        if (heads[side].stored.data == NULL ||
            (place >= (size_t)column->constant && !top_is_tie(column, before, heads[side]))) {
            return LEAT_OK;
        }
        before = heads[side];
        if (place < column->limit) {
            total_append(call->ctx, total, before.stored);
        }
        total->count += (place >= column->limit) + (rests[side].size == 0 ? left_out[side] : 0);
        heads[side] = top_take(&rests[side]);
    }
}

char *top_write(const struct call *call, char *at)
{
    char before = '[';
    for (leat_bytes items = call->total->text; items.size > 0; before = ',') {
        leat_bytes json = top_take(&items).json;
        *at++ = before;
        at = mempcpy(at, json.data, json.size);
    }
    return call->total->text.size > 0 ? mempcpy(at, "]", 1) : at;
}
