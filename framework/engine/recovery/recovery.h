/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recovery: how a task gets from its assignment to its first record. A process start, a rebalance
 * and a failure all take this way. The committed offsets and the changelog decide whether what the
 * worker still holds is valid. The labels are those of docs/internals/protocol.md.
 *
 *              R1, R2             R3, R4              R5 to R8           R9, R10
 *   OPENING ------------> FETCHING ----------> RESTORING ---------> READY ----------> RUNNING
 *                          ^ |  |                                     ^                ^   |
 *                          | |  +------- the task has no state -------+                |   |
 *                          | +--------- it came back, and nothing has changed ---------+   |
 *                          +---- its partitions come back ---- SUSPENDED <---- revoked ----+
 *
 *   OPENING    Lock the task's directory and open its store (local_store.h), or get both from a
 *              follower (follower.h).
 *   FETCHING   Wait until this worker's producer has fenced its predecessor, which had the same
 *              transactional id. Then fetch the stable committed offsets.
 *   RESTORING  Replay the changelog (restore.h), and compare the state with the offsets
 *              (reconcile.h). The open transaction of the task's previous owner can block
 *              FETCHING and RESTORING. A takeover ends that transaction (fence.h).
 *   READY      Assign the inputs, and *claim* the task: commit its offsets and a commit marker in a
 *              transaction that processes nothing. From then on they name this worker.
 *   SUSPENDED  Revoked, but store, lock and memory are kept, because most tasks come back at once.
 *              If the committed offsets are still its own, it needs neither restore nor claim.
 *              A task that was RESTORING is suspended too. It comes back through R4 and R5, and its
 *              restore goes on to the new target (A6).
 *
 * recovery.c alone changes the state of a worker's task. The rest of the engine includes only this
 * header, and those that start a standby: standby.h, follower.h and warm_up.h.
 */
#ifndef LEAT_ENGINE_RECOVERY_RECOVERY_H
#define LEAT_ENGINE_RECOVERY_RECOVERY_H

#include "engine/time/watermark.h"
#include "engine/transaction.h"

struct recovery;

struct recovery *recovery_create(struct environment *env, struct assignment *assignment,
                                 struct inputs *inputs, struct watermarks *watermarks,
                                 struct transaction *transaction);
/** Closes all tasks. */
void recovery_destroy(struct recovery *recovery);

/* ---- Events. No transaction may be open. ---- */

/** Takes a new assignment: resumes the suspended tasks that are in it, and creates the others. */
enum status recovery_assign(struct recovery *recovery, const struct broker_partition *partitions,
                            size_t count, struct error *error);
/** After a revocation: suspends the tasks that run or restore, and closes the others. */
void recovery_suspend(struct recovery *recovery);
void recovery_close_tasks(struct recovery *recovery);
/** After a failure: sends the tasks back to FETCHING, or to OPENING if their store has failed.
 * A restore that has not failed itself is kept, since a rebalance can abort a transaction. */
void recovery_restart(struct recovery *recovery);
/** Before a run ends with ERROR_MISMATCH: puts the stores back that were kept aside. */
void recovery_give_up(struct recovery *recovery);

/* ---- Progress ---- */

/** Takes every task as far as it gets without a long wait. While other tasks run, recovery takes at
 * most half of the time, so a call may do nothing. */
enum status recovery_step(struct recovery *recovery, struct error *error);
/** Says that no record is waiting. True: a restore takes that time, so the caller must not
 * block. */
bool recovery_use_idle_time(struct recovery *recovery);
/** Whether the last recovery that has begun is over. */
bool recovery_is_finished(const struct recovery *recovery);
/** The time since a recovery last finished; 0 if none has since the last failure. */
int64_t recovery_calm_us(const struct recovery *recovery);

#endif
