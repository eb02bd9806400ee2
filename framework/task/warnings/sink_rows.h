/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Samples the source partitions of the rows that only pass through to a sink, for table_guard.h. No
 * task keeps such rows, so the tasks and writers of a process share one sample for each sink.
 * Any thread may call these functions.
 *
 * A sample lasts for one run: a row that an earlier run has written cannot come last. Only the
 * record that has stopped a run is saved, in the instance's file `.rows-SINK`, so that it stops the
 * next run too.
 */
#ifndef LEAT_TASK_WARNINGS_SINK_ROWS_H
#define LEAT_TASK_WARNINGS_SINK_ROWS_H

#include "leat/operator.h"
#include "topology/graph.h"

struct sink_rows;

/** The graph must outlive the object. */
struct sink_rows *sink_rows_create(const struct graph *graph);
void sink_rows_destroy(struct sink_rows *rows);

/** Notes that a row of `key` has come to the node `sink` from this partition of its source, and
 *  returns the partition of its first row. `input` is the record that was read. */
int32_t sink_rows_place(struct sink_rows *rows, uint32_t sink, leat_bytes key, int32_t partition,
                        const leat_record *input);

#endif
