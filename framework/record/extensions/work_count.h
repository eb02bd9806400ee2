/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Work count: tells one record or timer of a task from the next. An undo takes back only the writes
 * of the present one. It is an extension, and no part of the ABI: raise the number when it changes.
 */
#ifndef LEAT_RECORD_WORK_COUNT_H
#define LEAT_RECORD_WORK_COUNT_H

/** The extension is a `const uint64_t` that rises with each record and timer, from 1. */
#define LEAT_WORK_COUNT "leat.work_count/1"

#endif
