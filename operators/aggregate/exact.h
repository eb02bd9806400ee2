/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The columns in the parameter `exact` keep the digits beyond `places`, and all columns that could
 * be there do so for small numbers (numbers.h). Such a number is rounded down to `places`, and what
 * that loses is kept beside it. Nothing is kept if nothing is lost, so older state stays valid.
 *
 *   rest    what a sum has beyond `places`, as a whole number of REST_PLACES further places
 *   digits  the JSON text of a number that min, max or a rank compares. Of two values with the same
 *           rounded number, one without digits is the smaller.
 */
#ifndef LEAT_AGGREGATE_EXACT_H
#define LEAT_AGGREGATE_EXACT_H

#include "numbers.h"

enum { REST_PLACES = 28, EXACT_SIZE = DECIMAL_SIZE + 1 + REST_PLACES };

struct exact_sum {
    decimal number, rest;
};

/** In init. Whether the parameter lists this column. A given `places` rounds all columns. */
bool exact_is_listed(leat_context *ctx, const char *name);
/** In init. Refuses the parameter unless each of its items is among the `count` listed columns. */
leat_status exact_check_count(leat_context *ctx, size_t count);

/** These two work as numbers_read. `*digits` is `text`, or is empty. */
leat_status exact_read_summand(struct numbers *numbers, leat_context *ctx, leat_bytes text,
                               struct exact_sum *summand);
leat_status exact_read_compared(struct numbers *numbers, leat_context *ctx, leat_bytes text,
                                decimal *number, leat_bytes *digits);
/** Compares the digits of two values with the same rounded number, as memcmp does. */
int exact_compare(leat_bytes one, leat_bytes other);

/** Works as numbers_add. `more` may have a negative rest. */
leat_status exact_add(const struct numbers *numbers, leat_context *ctx, struct exact_sum *sum,
                      struct exact_sum more);
/** Rounds a result half to even, unless it is small. */
struct exact_sum exact_round(const struct numbers *numbers, struct exact_sum precise);
/** A mean that is small, or of an exact column, has at least 18 places and 16 digits. */
struct exact_sum exact_mean(const struct numbers *numbers, struct exact_sum sum, uint64_t count);
size_t exact_write(const struct numbers *numbers, struct exact_sum sum, char text[EXACT_SIZE]);

#endif
