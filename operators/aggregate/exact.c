/* SPDX-License-Identifier: Apache-2.0 */
#include "exact.h"

#include "base/try.h"
#include "sql_base/values/long_decimals.h"

#include <string.h>

bool exact_is_listed(leat_context *ctx, const char *name)
{
    bool found = false;
    for (size_t i = 0; i < leat_param_count(ctx, "exact"); i++) {
        found |= strcmp(leat_param_item(ctx, "exact", i), name) == 0;
    }
    return found && !leat_param_given(ctx, "places");
}

leat_status exact_check_count(leat_context *ctx, size_t count)
{
    return count == leat_param_count(ctx, "exact") || leat_param_given(ctx, "places")
               ? LEAT_OK
               : leat_fail(
                     ctx, LEAT_ERR_FATAL,
                     "`exact` has an item that it does not take; list the names of columns that "
                     "are a sum, avg, min, max, top or rank without DISTINCT, each once");
}

/* Moves whole units from the rest into the number, so that the rest is not negative. */
static struct exact_sum carry(struct exact_sum sum)
{
    const decimal unit = decimal_power(REST_PLACES);
    if (sum.rest >= 0 && sum.rest < unit) {
        return sum;
    }
    decimal units = sum.rest / unit - (sum.rest % unit < 0);
    return (struct exact_sum){sum.number + units, sum.rest - units * unit};
}

leat_status exact_read_summand(struct numbers *numbers, leat_context *ctx, leat_bytes text,
                               struct exact_sum *summand)
{
    struct long_decimal read;
    bool is_small = false;
    summand->rest = 0;
    TRY(numbers_read_small(numbers, ctx, text, &summand->number, &is_small));
    if (!is_small && (!numbers->is_exact || !leat_json_is_number(text))) {
        return LEAT_OK;
    }
    if (is_small && leat_number_round(text, numbers->places + REST_PLACES, &(decimal){0}) ==
                        LEAT_NUMBER_COARSE) {
        return numbers_refuse_small(numbers, ctx, text);
    }
    if (!long_decimal_read(text, &read) || read.scale <= numbers->places) {
        return LEAT_OK;
    }
    int more = read.scale - numbers->places;
    decimal unit = decimal_power(more);
    *summand = carry((struct exact_sum){read.digits / unit,
                                        read.digits % unit * decimal_power(REST_PLACES - more)});
    return LEAT_OK;
}

leat_status exact_read_compared(struct numbers *numbers, leat_context *ctx, leat_bytes text,
                                decimal *number, leat_bytes *digits)
{
    *digits = (leat_bytes){"", 0};
    if (!numbers->is_exact || !leat_json_is_number(text)) {
        bool is_small = false;
        leat_status status = numbers_read_small(numbers, ctx, text, number, &is_small);
        if (!is_small) {
            return status;
        }
    }
    enum leat_number_result result = leat_number_round(text, numbers->places, number);
    if (result == LEAT_NUMBER_EXACT) {
        return LEAT_OK;
    }
    *digits = text;
    if (result == LEAT_NUMBER_TOO_LONG) {
        *number = (*(const char *)text.data == '-' ? -1 : 1) * decimal_power(LEAT_NUMBER_DIGITS);
        return LEAT_OK;
    }
    char rounded[DECIMAL_SIZE];
    *number -=
        exact_compare((leat_bytes){rounded, decimal_write(*number, numbers->places, rounded)},
                      text) > 0;
    return LEAT_OK;
}

int exact_compare(leat_bytes one, leat_bytes other)
{
    int order = (one.size > 0) - (other.size > 0);
    if (one.size > 0 && other.size > 0) {
        (void)leat_json_compare(one, other, &order);
    }
    return order;
}

leat_status exact_add(const struct numbers *numbers, leat_context *ctx, struct exact_sum *sum,
                      struct exact_sum more)
{
    more = carry((struct exact_sum){more.number, more.rest + sum->rest});
    TRY(numbers_add(numbers, ctx, &sum->number, more.number));
    sum->rest = more.rest;
    return LEAT_OK;
}

static struct exact_sum negate(struct exact_sum sum)
{
    return carry((struct exact_sum){-sum.number, -sum.rest});
}

struct exact_sum exact_round(const struct numbers *numbers, struct exact_sum precise)
{
    const decimal unit = decimal_power(REST_PLACES);
    precise = carry(precise);
    decimal rounded = precise.number + (2 * precise.rest + (precise.number & 1) > unit);
    long double units = (long double)precise.number + (long double)precise.rest / (long double)unit;
    return numbers_is_small(numbers, units, rounded) ? precise : (struct exact_sum){rounded};
}

/* The sum is not negative. */
static struct exact_sum precise_mean(const struct numbers *numbers, struct exact_sum sum,
                                     uint64_t count)
{
    enum { MEAN_DIGITS = 16 };
    /* The rest is divided in two halves, so that no step exceeds 128 bits. */
    const decimal half = decimal_power(REST_PLACES / 2);
    decimal high = sum.number % count * half + sum.rest / half;
    struct exact_sum mean = {sum.number / count,
                             high / count * half + (high % count * half + sum.rest % half) / count};
    int dropped = numbers->places + REST_PLACES - NUMBERS_MOST_PLACES;
    while (dropped > 0 && mean.number < decimal_power(LEAT_NUMBER_DIGITS - REST_PLACES) &&
           mean.number * half * half + mean.rest < decimal_power(dropped + MEAN_DIGITS - 1)) {
        dropped--;
    }
    mean.rest =
        decimal_divide(mean.rest, (uint64_t)decimal_power(dropped)) * decimal_power(dropped);
    return mean;
}

struct exact_sum exact_mean(const struct numbers *numbers, struct exact_sum sum, uint64_t count)
{
    if (!numbers->is_exact && sum.rest == 0) {
        decimal mean = decimal_divide(sum.number, count);
        if (numbers->rounds_all || mean >= NUMBERS_NEVER_SMALL || mean <= -NUMBERS_NEVER_SMALL) {
            return (struct exact_sum){mean};
        }
    }
    sum = carry(sum);
    struct exact_sum mean = sum.number < 0 ? negate(precise_mean(numbers, negate(sum), count))
                                           : precise_mean(numbers, sum, count);
    return numbers->is_exact ? mean : exact_round(numbers, mean);
}

size_t exact_write(const struct numbers *numbers, struct exact_sum sum, char text[EXACT_SIZE])
{
    sum = carry(sum);
    if (sum.rest == 0) {
        return decimal_write(sum.number, numbers->places, text);
    }
    char *at = text, fraction[DECIMAL_SIZE];
    if (sum.number < 0) {
        *at++ = '-';
        sum = negate(sum);
    }
    /* Only a node with the default of `places` has a rest, so the fraction has 37 digits. */
    const decimal one = decimal_power(NUMBERS_DEFAULT_PLACES);
    at += decimal_write(sum.number / one, 0, at);
    size_t size = decimal_write(sum.number % one * decimal_power(REST_PLACES) + sum.rest,
                                NUMBERS_DEFAULT_PLACES + REST_PLACES, fraction);
    return (size_t)((char *)mempcpy(at, fraction + 1, size - 1) - text);
}
