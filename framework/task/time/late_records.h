/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides what becomes of a late record. Only a *limit* that the file states may leave it out: the
 * node's `grace`, `history` or `order`. Otherwise the record fails, unless some node reads the
 * output for late records. late.h warns of the records that are left out.
 *
 * A node is *strict* if it takes no row that is older than the newest one of its key. That holds
 * for `over`, and for each node with `order_field`. Its limit is `order`.
 */
#ifndef LEAT_TASK_LATE_RECORDS_H
#define LEAT_TASK_LATE_RECORDS_H

#include "task/task.h"

/** Returns whether the node has a limit that the file does not state. */
bool late_records_fail(const struct instance *instance);
/** Returns whether the node is strict. */
bool late_records_is_strict(const struct instance *instance);
/** Implements leat_report_late. It may fail the running work item. */
void late_records_report(struct instance *instance, uint32_t output, int64_t needed_ms);
/** Takes the place of `process` for a row that the host has found to be late for a strict node. */
enum status late_records_leave_out(struct instance *instance, const leat_record *row);

#endif
