/* SPDX-License-Identifier: Apache-2.0 */
#include "top.h"

#include "base/stored.h"
#include "syntax.h"

/* An item begins with bytes that sort as the items do: the number with all bits but the sign
 * inverted, then the timestamp. The size of its JSON text and that text follow. */
enum { ORDER_SIZE = 24, HEAD_SIZE = ORDER_SIZE + 4 };

const char *top_parse(struct column *column, char *rest)
{
    const char *count = rest == NULL ? "" : syntax_take_argument(&rest);
    column->shown.text = rest == NULL ? NULL : syntax_take_argument(&rest);
    bool exact = false;
    if (!leat_json_integer((leat_bytes){count, strlen(count)}, 0, &column->constant, &exact) ||
        !exact || column->constant < 1 || rest != NULL ||
        (column->shown.text != NULL && column->shown.text[0] == 0)) {
        return "must be top(x, n) or top(x, n, y), where n is a whole number of 1 or more";
    }
    if ((size_t)column->constant > column->limit) {
        return "asks for more items than `list_limit`; raise that";
    }
    column->limit = (size_t)column->constant;
    return NULL;
}

leat_status top_read(const struct call *call, const leat_json_field *field)
{
    char number[DECIMAL_SIZE];
    leat_bytes json = {number, 0};
    leat_status status = column_read_number(call, field);
    if (status == LEAT_OK && call->column->shown.text != NULL) {
        status =
            arguments_get(call->column->arguments, call->ctx, call->column->shown.index, &field);
        json = field == NULL ? (leat_bytes){"null", 4} : column_json(field);
    } else {
        json.size = decimal_write(call->total->number, call->column->numbers.places, number);
        call->total->time = 0;
    }
    unsigned char *item = leat_scratch(call->ctx, HEAD_SIZE + json.size);
    stored_put(item, (uint64_t)(call->total->number >> 64) ^ INT64_MAX, 8);
    stored_put(item + 8, ~(uint64_t)call->total->number, 8);
    stored_put(item + 16, (uint64_t)call->total->time, 8);
    stored_put(item + ORDER_SIZE, json.size, 4);
    memcpy(item + HEAD_SIZE, json.data, json.size);
    call->total->text = (leat_bytes){item, HEAD_SIZE + json.size};
    return status;
}

static leat_bytes take_item(leat_bytes *items)
{
    const char *first = items->data;
    leat_bytes rest = {first + ORDER_SIZE, items->size - ORDER_SIZE};
    uint32_t size = 0;
    (void)stored_take_number(&rest, &size);
    *items = (leat_bytes){first + HEAD_SIZE + size, rest.size - size};
    return (leat_bytes){first, HEAD_SIZE + (size_t)size};
}

leat_status top_add(const struct call *call, const struct total *later)
{
    leat_bytes old = call->total->text, new = later->text;
    *call->total = (struct total){.room = old.size + new.size};
    call->total->own = leat_scratch(call->ctx, call->total->room);
    for (size_t count = 0; count < call->column->limit && old.size + new.size > 0; count++) {
        bool wins = old.size == 0 || (new.size > 0 && memcmp(new.data, old.data, ORDER_SIZE) < 0);
        total_append(call->ctx, call->total, take_item(wins ? &new : &old));
    }
    return LEAT_OK;
}

char *top_write(const struct call *call, char *at)
{
    char before = '[';
    for (leat_bytes items = call->total->text; items.size > 0; before = ',') {
        leat_bytes item = take_item(&items);
        *at++ = before;
        at = mempcpy(at, (const char *)item.data + HEAD_SIZE, item.size - HEAD_SIZE);
    }
    return mempcpy(at, "]", call->total->text.size > 0);
}
