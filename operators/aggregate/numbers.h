/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the numbers of records to the parameter `places`. A number is *small* if the default of
 * that parameter would change it by more than a millionth. Such a number is never rounded: the
 * functions of exact.h keep it, and it fails in all others.
 */
#ifndef LEAT_AGGREGATE_NUMBERS_H
#define LEAT_AGGREGATE_NUMBERS_H

#include "base/decimal.h"

enum { NUMBERS_DEFAULT_PLACES = 9, NUMBERS_MOST_PLACES = 18 };
enum { NUMBERS_NEVER_SMALL = 1000000 /* No number of so many units of the last place is small. */ };

/** One reader of numbers: a column, or the running sum. */
struct numbers {
    int places;
    const char *function, *field; /* for messages; `field` is NULL for the whole value */
    bool computed;                /* `field` is an expression. */
    bool is_exact;                /* The functions of exact.h keep what lies beyond `places`. */
    bool has_rest;                /* They can do so, and thus keep small numbers. */
    bool rounds_all;              /* The file states `places`, so no number is small. */
};

/** Whether numbers_read takes the text of a field for a number. */
bool numbers_is_one(leat_bytes text);
/** LEAT_ERR_RECORD, for a text that is no number. */
leat_status numbers_refuse_text(const struct numbers *numbers, leat_context *ctx, leat_bytes text);

/** In init. Reads and checks the parameter. */
leat_status numbers_open(struct numbers *numbers, leat_context *ctx, const char *function,
                         const char *field);
/** LEAT_ERR_RECORD if the text is no number, or has too many digits once it is rounded. A small
 *  number sets `*is_small`, and fails if that is NULL or if the function cannot keep it. */
leat_status numbers_read_small(struct numbers *numbers, leat_context *ctx, leat_bytes text,
                               decimal *number, bool *is_small);
static inline leat_status numbers_read(struct numbers *numbers, leat_context *ctx, leat_bytes text,
                                       decimal *number)
{
    return numbers_read_small(numbers, ctx, text, number, NULL);
}
/** LEAT_ERR_RECORD, for a small number that cannot be kept. */
leat_status numbers_refuse_small(const struct numbers *numbers, leat_context *ctx, leat_bytes text);
/** Whether a result is small. It and its rounded form count in units of the last place. */
static inline bool numbers_is_small(const struct numbers *numbers, long double precise,
                                    decimal rounded)
{
    long double change = precise - (long double)rounded;
    return !numbers->rounds_all && change * change * 1e12L > precise * precise;
}
/** LEAT_ERR_RECORD if the sum would have too many digits. */
leat_status numbers_add(const struct numbers *numbers, leat_context *ctx, decimal *sum,
                        decimal more);
/** Fails as numbers_add does. */
leat_status numbers_refuse_sum(const struct numbers *numbers, leat_context *ctx);

enum { NUMBER_SIZE = 20 /* "-9223372036854775808" */ };

/** Writes a whole number at the end of `text`; the view that is returned points into it. */
static inline leat_bytes numbers_format(int64_t number, char text[NUMBER_SIZE])
{
    uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    char *at = text + NUMBER_SIZE;
    do {
        *--at = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (number < 0) {
        *--at = '-';
    }
    return (leat_bytes){at, (size_t)(text + NUMBER_SIZE - at)};
}

#endif
