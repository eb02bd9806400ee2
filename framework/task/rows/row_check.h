/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks a record against the `row` that its source or operator declares, once for all readers.
 *
 *   shape   A row is a JSON object. Only a table, which has a primary key, has tombstones.
 *   parts   A ROW or MAP that a query reads is an object too (rows/row_objects.h).
 *   key     The record's key has the columns of the primary key (rows/row_key.h).
 *   times   All times of a source are read alike (rows/row_times.h).
 *   texts   A cell of CSV that is declared as a text stays one, even if it looks like a number.
 *
 * The other types are left to the casts of the queries, so a column that no query reads costs
 * nothing.
 */
#ifndef LEAT_TASK_ROWS_ROW_CHECK_H
#define LEAT_TASK_ROWS_ROW_CHECK_H

#include "task/task.h"

/** As row_check, for an output with `rows_of`. */
const leat_record *row_check_declared(struct task *task, const struct graph_output *output,
                                      const leat_record *record);

/** Returns the record, or a changed copy that lasts until the next call for this output. NULL: the
 *  record is no row. The work item has then failed, unless the record is a tombstone. */
static inline const leat_record *row_check(struct task *task, const struct graph_output *output,
                                           const leat_record *record)
{
    return output->rows_of == NULL ? record : row_check_declared(task, output, record);
}

void row_checks_destroy(struct task *task);

#endif
