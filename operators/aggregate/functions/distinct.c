/* SPDX-License-Identifier: Apache-2.0 */
#include "distinct.h"

#include "aggregate/equality.h"
#include "base/stored.h"
#include "base/try.h"
#include "sorted.h"

leat_status distinct_add(const struct call *call, const struct total *later)
{
    if (call->total->count == 0 && later->count > 0) {
        *call->total = (struct total){.number = later->number,
                                      .set = later->set,
                                      .shared = later->shared,
                                      .count = later->count,
                                      .time = later->time};
    }
    return LEAT_OK;
}

leat_bytes distinct_entry(const struct call *call)
{
    if (!call->column->of_row) {
        return equality_canonical(call->ctx, call->total->text);
    }
    struct total row = {0};
    leat_json_field name, item;
    for (size_t at = 0; leat_json_next(call->total->text, &at, &name, &item);) {
        struct stored_key part =
            stored_key_begin(call->ctx, equality_canonical(call->ctx, column_json(&item)), 0);
        total_append(call->ctx, &row, stored_key_bytes(&part));
    }
    return row.text;
}

leat_status distinct_change(const struct call *call, leat_bytes entry, bool adds)
{
    struct total *total = call->total;
    total->count = adds ? total->count + 1 : total->count - 1;
    if ((call->column->parts & PART_NUMBER) == 0) {
        return LEAT_OK;
    }
    const char *end = (const char *)entry.data + entry.size;
    decimal number = sorted_read_number((leat_bytes){end - sizeof number, sizeof number});
    total->set = total->count > 0;
    return numbers_add(&call->column->numbers, call->ctx, &total->number, adds ? number : -number);
}

leat_status distinct_finish(const struct call *call, struct values *values)
{
    if (values->pane_count == 1) {
        return LEAT_OK;
    }
    call->total->count = 0;
    call->total->number = 0;
    leat_status status;
    while ((status = values_next(values)) == LEAT_OK) {
        TRY(distinct_change(call, values->value, true));
    }
    return status == LEAT_NOT_FOUND ? LEAT_OK : status;
}
