/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the numbers of records to the parameter `places`, and says when that changes one. */
#ifndef LEAT_AGGREGATE_NUMBERS_H
#define LEAT_AGGREGATE_NUMBERS_H

#include "base/decimal.h"

enum { NUMBERS_DEFAULT_PLACES = 9, NUMBERS_MOST_PLACES = 18 };

/** One reader of numbers: a column, or the running sum. */
struct numbers {
    int places;
    const char *function, *field; /* for messages; `field` is NULL for the whole value */
    bool computed;                /* `field` is an expression. */
    bool is_exact;                /* The functions of exact.h keep what lies beyond `places`. */
    bool warned;
};

/** Whether numbers_read takes the text of a field for a number. */
bool numbers_is_one(leat_bytes text);
/** LEAT_ERR_RECORD, for a text that is no number. */
leat_status numbers_refuse_text(const struct numbers *numbers, leat_context *ctx, leat_bytes text);

/** In init. Reads and checks the parameter. */
leat_status numbers_open(struct numbers *numbers, leat_context *ctx, const char *function,
                         const char *field);
/** LEAT_ERR_RECORD if the text is no number, or has too many digits once it is rounded. */
leat_status numbers_read(struct numbers *numbers, leat_context *ctx, leat_bytes text,
                         decimal *number);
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
