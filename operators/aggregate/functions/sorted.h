/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sorted: counted values as bytes that sort as the values do. Numbers come first, by value; then
 * strings, by their bytes; then all others, by their text.
 *
 * A JSON value is its *order*, which equal values share, and then its spelling where the order does
 * not imply it. So 1.0 stays 1.0, and no result depends on which of two equal values came first.
 */
#ifndef LEAT_AGGREGATE_SORTED_H
#define LEAT_AGGREGATE_SORTED_H

#include "aggregate/column.h"

/** The `entry` of a function of numbers, and the number that it stands for. */
leat_bytes sorted_number(const struct call *call);
decimal sorted_read_number(leat_bytes value);

/** The `entry` of a function of JSON values. */
leat_bytes sorted_json(const struct call *call);
/** The JSON text that it stands for, and its order. Both are in scratch memory. */
leat_bytes sorted_read_json(leat_context *ctx, leat_bytes value, leat_bytes *order);

/** The order of a JSON value for ORDER BY, min and max. Among the strings, times come first, by
 *  their instant, and then intervals, by their length. */
leat_bytes sorted_order(leat_context *ctx, const struct time_order *times, leat_bytes json);

#endif
