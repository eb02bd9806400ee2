/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps what a task sends only at the commit because of "emit": "commit": the last result of each
 * key, and the groups that part_combine merges. record/extensions/emit.h is the operators' side.
 *
 *   old row  the value that a key had for its readers when the transaction began
 *   release  to deliver a held result or group, as a work item of its own
 *   dry run  a delivery whose writes, outputs and counts are taken back. If it fails, so does the
 *            record that caused the result, as it would without "emit": "commit".
 *
 * Invariants
 *  - A failed work item leaves the held results and groups as they were.
 *  - Everything is released before the transaction commits, and dropped if it aborts. So nothing
 *    here is ever stored.
 *  - No node downstream of a held result goes by event time or has continuations (plan/emit.c).
 *  - Nodes are released from upstream to downstream, so a key is released once in a transaction.
 *    The results of a node keep the order in which it has forwarded them.
 */
#ifndef LEAT_TASK_OUTPUTS_HELD_RESULTS_H
#define LEAT_TASK_OUTPUTS_HELD_RESULTS_H

#include "task/task.h"

/** Returns NULL if no node of the task holds results or merges records. */
struct held_results *held_results_create(const struct task *task);
/** These two take NULL. The second drops all that is held. */
void held_results_destroy(struct held_results *held);
void held_results_clear(struct held_results *held);
/** Returns the extension with this id if the plan has chosen it for the instance, or else NULL. */
const void *held_results_extension(const struct instance *instance, const char *id);

/** Holds a result of the instance's first output. It fails if the result's dry run does. */
enum status held_results_add(struct instance *instance, const leat_record *result);
/** Keeps or undoes what the running work item has added. */
void held_results_settle(struct held_results *held, bool succeeded);

struct held_growth {
    size_t size;    /* bytes of memory */
    size_t results; /* keys with a result */
};
/** Returns what was added since the last call. */
struct held_growth held_results_take_growth(struct held_results *held);

/** Moves on to the next result or group. Returns false if none is left. */
bool held_results_next(struct task *task);
/** Releases that one, with the outcomes of task_run_record. */
enum status held_results_release(struct task *task, int64_t wall_ms, struct error *error);
/** Names that one for a message. */
void held_results_name(const struct task *task, char *place, size_t size);

/** What the running work item has added so far. */
struct held_mark {
    struct new_result **new_tail;
    struct saved_memory *saved;
};
/** These two take NULL for `held`. The second undoes what was added after the mark. */
struct held_mark held_results_mark(const struct held_results *held);
void held_results_rewind(struct held_results *held, struct held_mark mark);

#endif
