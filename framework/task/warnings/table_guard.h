/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stops the run if a key of a table lies in two partitions of its source, although a repartition
 * has brought its rows into one task. Which of them comes last is then chance. The rows carry the
 * source's partition (outputs/origins.h), and the task that keeps them compares it in a sample of
 * the keys. engine/keys/key_watch.h owns that sample, and saves it. Rows that only pass through
 * to a sink are compared in sink_rows.h.
 */
#ifndef LEAT_TASK_WARNINGS_TABLE_GUARD_H
#define LEAT_TASK_WARNINGS_TABLE_GUARD_H

#include "task/task.h"

/** Checks a row that comes over an edge with a `guarded_source`. STATUS_FATAL: the run must
 *  stop. */
enum status table_guard_check(struct instance *instance, const struct graph_edge *edge,
                              const leat_record *row);
/** The same for an edge to a sink. */
enum status table_guard_check_sink(struct task *task, const struct graph_edge *edge,
                                   const leat_record *row);
/** The same for a row that a sink plugin with `is_guarded` has read from its source. */
enum status table_guard_check_outlet(struct sink_rows *rows, const struct graph *graph,
                                     const struct graph_outlet *outlet, const leat_record *row,
                                     struct error *error);

#endif
