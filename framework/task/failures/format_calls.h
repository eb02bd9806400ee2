/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies the formats of a source or sink so that a crash or a hang of a format in C fails the
 * record, as that of an operator does (crash.h).
 *
 * `encode` is one more call within a work item. `decode` runs before the work item, and perhaps
 * long before, if the record's timestamp is needed for a merge. Its note has the identity of the
 * record all the same, and the call number 0.
 */
#ifndef LEAT_TASK_FAILURES_FORMAT_CALLS_H
#define LEAT_TASK_FAILURES_FORMAT_CALLS_H

#include "task/failures/crash_notes.h"

/** The call of the formats that this thread runs. Its task is NULL if there is none. */
extern _Thread_local struct crash_site format_call;

/** As codec_decode, for a record of the source `node`. No work item may be running.
 *  STATUS_NOT_FOUND: the record is a header row, which task_pass_record takes. */
enum status task_decode(struct task *task, uint32_t node, struct codec *codec,
                        struct formats formats, struct writer_schemas schemas, leat_record *record,
                        struct error *error);
/** As codec_encode, for a result of the running work item that goes to the sink `node`. */
enum status task_encode(struct task *task, uint32_t node, struct formats formats,
                        leat_record *record, struct error *error);

#endif
