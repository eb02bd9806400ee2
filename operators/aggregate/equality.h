/* SPDX-License-Identifier: Apache-2.0 */
/* When two JSON values are the same for count(DISTINCT x) and set(x). */
#ifndef LEAT_AGGREGATE_EQUALITY_H
#define LEAT_AGGREGATE_EQUALITY_H

#include "leat/operator.h"

/** Bytes that only equal values share: of a number its digits and exponent, as in `-125e-1`; of a
 *  string its unescaped text in quotes; else the JSON text. A view of it, or in scratch memory. */
leat_bytes equality_canonical(leat_context *ctx, leat_bytes json);
/** Compares two JSON strings by their bytes. Returns 0 if either text is empty. */
int equality_compare_strings(leat_context *ctx, leat_bytes a, leat_bytes b);

#endif
