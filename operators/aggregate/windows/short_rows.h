/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Short rows: the rows of a short sliding window (sliding.h), oldest first, each after its size.
 * Their counted values (entries.h) are not stored, but made from the rows for each result.
 */
#ifndef LEAT_AGGREGATE_SHORT_ROWS_H
#define LEAT_AGGREGATE_SHORT_ROWS_H

#include "windows.h"

/** A short window has at most so many bytes of rows. Each record reads and writes all of them, and
 *  from about 2,000 bytes on a value takes a page of its own. */
enum { SHORT_ROWS_LIMIT = 1536, SHORT_ROW_HEAD_SIZE = 2 };

/** Takes the first row. False: there is none. */
bool short_rows_take(leat_bytes *rows, leat_bytes *row);
/** Returns the rows with one more, in scratch memory. */
leat_bytes short_rows_append(leat_context *ctx, leat_bytes rows, leat_bytes row);
/** As entries_finish. The totals of distinct columns are empty before. */
leat_status short_rows_finish(const struct windows *windows, leat_context *ctx, leat_bytes rows,
                              struct total *totals);

#endif
