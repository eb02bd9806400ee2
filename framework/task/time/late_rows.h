/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the changes of a lookup table that come after a record which should have seen them (rule D4
 * of docs/internals/protocol.md). It serves every operator that declares LEAT_TIME_LOOKUP.
 *
 * A write for each record would cost more than its lookup. So the keys are only in memory, in a
 * fixed table, and only the newest time of all, `joined_ms`, is committed. Where the keys are not
 * known, a row is compared with all records that may have had its key.
 *
 * Invariants
 *  - Forgetting a key loses no time: the times of its records pass to its set. So no late row is
 *    missed.
 *  - No key has a later time than `joined_ms`, so a row from that time on needs no search.
 */
#ifndef LEAT_TASK_LATE_ROWS_H
#define LEAT_TASK_LATE_ROWS_H

#include "task/task.h"

/** Notes a record that the operator gets on another input than a lookup table. */
void late_rows_note_record(struct instance *instance, const leat_record *record);
/** Counts a row or tombstone of a lookup table, and warns, if it is late. */
void late_rows_check(struct instance *instance, const leat_record *row);
/** Forgets the keys. */
void late_rows_close(struct instance *instance);
/** Goes back to a committed `joined_ms`, which is 0 before the first record. */
void late_rows_restore(struct instance *instance, int64_t joined_ms);

#endif
