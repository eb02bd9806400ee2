/* SPDX-License-Identifier: Apache-2.0 */
#include "percentile.h"

#include "aggregate/syntax.h"
#include "sorted.h"
#include "sums.h"

typedef unsigned __int128 uint128;

/* The column's constant is the fraction times `whole`. */
enum { FRACTION_PLACES = 18 };
static const uint64_t whole = UINT64_C(1000000000000000000);

const char *percentile_parse(struct column *column, char *rest)
{
    const char *fraction = rest == NULL ? "" : syntax_take_argument(&rest);
    bool exact = false;
    if (rest != NULL ||
        !leat_json_integer((leat_bytes){fraction, strlen(fraction)}, FRACTION_PLACES,
                           &column->constant, &exact) ||
        !exact || column->constant < 0 || column->constant > (int64_t)whole) {
        return "must be percentile(x, fraction), where the fraction is a number from 0 to 1 with "
               "at most 18 digits after the point, such as 0.95";
    }
    return NULL;
}

const char *percentile_parse_median(struct column *column, char *rest)
{
    column->constant = (int64_t)whole / 2;
    return rest == NULL ? NULL : "has more than one argument; percentile(x, 0.95) takes a fraction";
}

leat_status percentile_add(const struct call *call, const struct total *later)
{
    struct total *total = call->total;
    total->time = total->count == 0 ? later->time : total->time;
    total->count += later->count;
    return LEAT_OK;
}

/* The number at `part` / `whole` of the way from `low` to `high`. Their distance
 * times `part` may exceed 128 bits, so it is multiplied in two pieces. */
static struct exact_sum interpolate(decimal low, decimal high, uint64_t part)
{
    uint128 distance = (uint128)high - (uint128)low, small = distance % whole * part;
    uint128 below = (uint128)low + distance / whole * part + small / whole;
    return (struct exact_sum){(decimal)below, (decimal)(small % whole) *
                                                  decimal_power(REST_PLACES - FRACTION_PLACES)};
}

leat_status percentile_finish(const struct call *call, struct values *values)
{
    uint128 place = (uint128)(call->total->count - 1) * (uint64_t)call->column->constant;
    uint64_t index = (uint64_t)(place / whole), part = (uint64_t)(place % whole), seen = 0;
    leat_status status = LEAT_OK;
    while (status == LEAT_OK && seen <= index) {
        status = values_next(values);
        seen += values->count;
    }
    decimal low = sorted_read_number(values->value);
    if (status == LEAT_OK && part > 0 && seen == index + 1) {
        status = values_next(values);
    }
    sum_set(call, exact_round(&call->column->numbers,
                              interpolate(low, sorted_read_number(values->value), part)));
    call->total->set = true;
    return status;
}
