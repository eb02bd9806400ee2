/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads each time of a row by its zone, unit and format, and writes it in ISO 8601,
 * which a cast takes. A timestamp is then in UTC, as the record's own is, and a date keeps its day.
 * A text that cannot be read stays as it is, and so fails only in a query that uses it.
 */
#ifndef LEAT_TASK_ROW_TIMES_H
#define LEAT_TASK_ROW_TIMES_H

#include "task/rows/row_edits.h"
#include "topology/config.h"

struct row_times;

/** The source must outlive the result. */
struct row_times *row_times_create(const struct config_source *source);
/** Takes NULL. */
void row_times_destroy(struct row_times *times);
/** `value` is a JSON object, and `picks` are the same in each call. Returns NULL, or why the record
 *  fails: a number lacks its unit, or does not fit it. */
const char *row_times_convert(struct row_times *times, struct leat_picks *picks, leat_bytes value,
                              struct row_edits *edits);
/** Returns whether the field of the source's time column lies between two milliseconds. */
bool row_times_has_microseconds(const struct config_source *source, const leat_json_field *time);

#endif
