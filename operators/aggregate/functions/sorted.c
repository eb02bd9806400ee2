/* SPDX-License-Identifier: Apache-2.0 */
#include "sorted.h"

#include "aggregate/equality.h"
#include "base/stored.h"
#include "sql_base/values/times.h"

#include <stdlib.h>

/* The first byte of an order. */
enum { NEGATIVE = 1, ZERO, POSITIVE, STRING, OTHER };

static const uint64_t sign_bit = UINT64_C(1) << 63;

leat_bytes sorted_number(const struct call *call)
{
    unsigned char *made = leat_scratch(call->ctx, sizeof(decimal));
    stored_put(made, (uint64_t)(call->total->number >> 64) ^ sign_bit, 8);
    stored_put(made + 8, (uint64_t)call->total->number, 8);
    return (leat_bytes){made, sizeof(decimal)};
}

decimal sorted_read_number(leat_bytes value)
{
    uint64_t high = 0, low = 0;
    (void)stored_take(&value, &high, 8);
    (void)stored_take(&value, &low, 8);
    return (decimal)((unsigned __int128)(high ^ sign_bit) << 64 | low);
}

/* After the sign come the place of the first digit, the digits, a byte below all digits, and the
 * exponent, which tells apart numbers whose place is too large to be stored. Of a negative number
 * these bytes are inverted. */
static leat_bytes order_of_number(leat_context *ctx, leat_bytes canonical)
{
    const int64_t limit = INT64_C(1) << 62;
    bool negative = *(const char *)canonical.data == '-';
    size_t size = canonical.size - negative;
    char *made = leat_scratch(ctx, 1 + 8 + size + 1), *digits = made + 1 + 8;
    *(char *)mempcpy(digits, (const char *)canonical.data + negative, size) = 0;
    char *end = strchr(digits, 'e');
    if (end == NULL) {
        made[0] = ZERO;
        return (leat_bytes){made, 1};
    }
    int64_t exponent = strtoll(end + 1, NULL, 10);
    int64_t place = exponent > limit    ? INT64_MAX
                    : exponent < -limit ? INT64_MIN
                                        : exponent + (end - digits);
    made[0] = negative ? NEGATIVE : POSITIVE;
    stored_put((unsigned char *)made + 1, (uint64_t)place ^ sign_bit, 8);
    *end = 1;
    for (size_t i = 1; negative && i < 1 + 8 + size; i++) {
        made[i] = (char)~made[i];
    }
    return (leat_bytes){made, 1 + 8 + size};
}

/* Strings are ordered by their class first. */
enum text_class { TIME, INTERVAL, PLAIN };

/* Sets `*us` to the instant of a time, or to the length of an interval in ISO 8601, which is how
 * SQL writes one. */
static enum text_class classify(const struct time_order *times, leat_bytes text, int64_t *us)
{
    struct sql_value value;
    if (time_order_read(times, text, us)) {
        return TIME;
    }
    if (!sql_interval_read_iso(text, &value.interval)) {
        return PLAIN;
    }
    __int128 length = sql_interval_length_us(value.interval);
    *us = length > INT64_MAX ? INT64_MAX : length < INT64_MIN ? INT64_MIN : (int64_t)length;
    return INTERVAL;
}

leat_bytes sorted_order(leat_context *ctx, const struct time_order *times, leat_bytes json)
{
    leat_bytes canonical = equality_canonical(ctx, json);
    char first = *(const char *)json.data;
    if (first == '-' || (first >= '0' && first <= '9')) {
        return order_of_number(ctx, canonical);
    }
    size_t quote = first == '"';
    leat_bytes text = {(const char *)canonical.data + quote, canonical.size - 2 * quote};
    int64_t us = 0;
    enum text_class class = quote > 0 ? classify(times, text, &us) : PLAIN;
    unsigned char head[2 + sizeof us] = {quote > 0 ? STRING : OTHER, (unsigned char)class};
    stored_put(head + 2, (uint64_t)us ^ sign_bit, sizeof us);
    struct total order = {.text = {head, class == PLAIN ? 2 : sizeof head}};
    total_append(ctx, &order, text);
    return order.text;
}

leat_bytes sorted_json(const struct call *call)
{
    leat_context *ctx = call->ctx;
    leat_bytes json = call->total->text, canonical = equality_canonical(ctx, json);
    char first = *(const char *)json.data;
    struct total order = {0};
    if (first == '-' || (first >= '0' && first <= '9')) {
        order.text = order_of_number(ctx, canonical);
    } else {
        size_t quote = first == '"';
        total_append(ctx, &order, (leat_bytes){&(char){quote > 0 ? STRING : OTHER}, 1});
        total_append(
            ctx, &order,
            (leat_bytes){(const char *)canonical.data + quote, canonical.size - 2 * quote});
        json.size = canonical.data == json.data ? 0 : json.size;
    }
    struct stored_key made = stored_key_begin(ctx, order.text, json.size);
    memcpy(made.data + made.size, json.data, json.size);
    return (leat_bytes){made.data, made.size + json.size};
}

leat_bytes sorted_read_json(leat_context *ctx, leat_bytes value, leat_bytes *order)
{
    struct total json = {0};
    (void)stored_key_take(ctx, &value, order);
    const char *kind = order->data;
    const leat_bytes quote = {"\"", value.size == 0 && *kind == STRING};
    total_append(ctx, &json, quote);
    total_append(ctx, &json, value.size > 0 ? value : (leat_bytes){kind + 1, order->size - 1});
    total_append(ctx, &json, quote);
    return json.text;
}
