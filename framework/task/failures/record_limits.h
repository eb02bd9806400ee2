/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies the job's `limits` to each *work item*, the processing of one record or timer in all
 * nodes that it reaches. Its results stay in memory until it has succeeded, so that a failure can
 * undo them. Without a limit, one small record could get the process killed at each start.
 */
#ifndef LEAT_TASK_FAILURES_RECORD_LIMITS_H
#define LEAT_TASK_FAILURES_RECORD_LIMITS_H

#include "record/extensions/record_limits.h"
#include "task/task.h"

#include <string.h>

extern const struct leat_record_limits record_limits_extension;

/** Returns the bytes of a record's key, value and headers. Null bytes may have any size. */
static inline size_t record_limits_size(const leat_record *record)
{
    size_t size = (record->key.data == NULL ? 0 : record->key.size) +
                  (record->value.data == NULL ? 0 : record->value.size);
    for (uint32_t i = 0; i < record->header_count; i++) {
        const leat_header *header = &record->headers[i];
        size += strlen(header->name) + (header->value.data == NULL ? 0 : header->value.size);
    }
    return size;
}

/** Measures the memory of the results so far, and fails the work item if that is past the limit.
 *  `more` is memory that the next result takes outside the task. */
enum status record_limits_check(struct task *task, size_t more);

/** Returns the name of the setting whose limit the work item has exceeded, or NULL. */
const char *record_limits_exceeded(const struct task *task);

/** Call this before each result of an operator. The first result of a callback is not checked,
 *  since only further ones can multiply. */
static inline enum status record_limits_count_result(struct instance *instance, size_t more)
{
    return instance->result_count++ == 0 ? STATUS_OK : record_limits_check(instance->task, more);
}

#endif
