/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Empty totals: an aggregate with `lasting_key` has a row for that key even if no record ever
 * reaches it, such as a count of 0. While the node has no state, the key's task stores a
 * continuation that writes this row.
 *
 * A run with --until-end does so only once it has read all, since a record usually comes before.
 * Until then the task *owes* the row, and its offsets say so, which keeps all workers in the run.
 * Any other run has no end, so the row comes with the task's claim. It does so too if a node
 * downstream goes by event time, for which the row would be late at the end. A node that each
 * record of its sources reaches needs the row at the claim only if those sources are empty.
 */
#ifndef LEAT_ENGINE_RECOVERY_EMPTY_TOTALS_H
#define LEAT_ENGINE_RECOVERY_EMPTY_TOTALS_H

#include "engine/inputs.h"

/** Call this as a part of the task's claim. Errors are those of the store and of the broker. */
enum status empty_totals_claim(const struct environment *env, struct assigned_task *assigned,
                               struct error *error);
/** Appends METADATA_OWES_ROW to the metadata of an offset, if the task still owes a row. */
enum status empty_totals_write(const struct environment *env, struct assigned_task *assigned,
                               char metadata[BROKER_METADATA_SIZE], struct error *error);
/** Stores the continuations of a running task that owes rows. It must be in a transaction. */
enum status empty_totals_settle(const struct environment *env, struct assigned_task *assigned,
                                struct error *error);

#endif
