/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a schema header (record/schema_header.h) from outliving the data that it describes. A
 * source with a format removes it, so this concerns records that are read as they are.
 */
#ifndef LEAT_TASK_OUTPUTS_SCHEMA_HEADERS_H
#define LEAT_TASK_OUTPUTS_SCHEMA_HEADERS_H

#include "task/task.h"

/** Removes from `result` the schema headers that it has inherited from `input`, if their data
 *  has changed. The new headers lie in the task's arena. */
void schema_headers_update(struct task *task, const leat_record *input, leat_record *result);

#endif
