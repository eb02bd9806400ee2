/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The standard deviation of a sample, from its count, its sum and the sum of its squares. All three
 * are exact, so the result does not depend on the order in which numbers were added or removed.
 * The sum of squares is the text of the total.
 */
#ifndef LEAT_AGGREGATE_DEVIATION_H
#define LEAT_AGGREGATE_DEVIATION_H

#include "total.h"

/** The square of a number as a total keeps it, in scratch memory. */
leat_bytes deviation_square(leat_context *ctx, decimal number);
void deviation_add(leat_context *ctx, struct total *total, leat_bytes squares);
void deviation_subtract(leat_context *ctx, struct total *total, leat_bytes squares);
/** Writes the deviation of two or more numbers, rounded half to even, and returns the size. That is
 *  at most DECIMAL_SIZE. */
size_t deviation_write(const struct total *total, int places, char *text);

#endif
