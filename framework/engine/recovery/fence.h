/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fence: settles who owns a task.
 *
 *   blocked   A task is blocked while an open transaction of its previous owner keeps its offsets
 *             unstable (R4), or keeps the last stable offset of its changelog below the end (R7).
 *   takeover  Ending that transaction, by InitProducerId with the other worker's transactional id.
 *             The coordinator aborts the transaction, or completes it if EndTxn had arrived, and
 *             fences its producer (KIP-98). If that worker is alive, it opens a new producer.
 *
 * With one producer per thread (KIP-447), a task's new owner has another transactional id than the
 * old one. Without a takeover it would wait for transaction.timeout.ms after each crash. A takeover
 * only saves that time. The result is correct without it: the group coordinator refuses the offsets
 * of a worker that has lost the task, so that worker cannot commit (send_offsets in transaction.c).
 * If its offsets were accepted before, the new owner waits for the outcome (R4 in recovery.c).
 */
#ifndef LEAT_ENGINE_RECOVERY_FENCE_H
#define LEAT_ENGINE_RECOVERY_FENCE_H

#include "engine/transaction.h"

enum { BLOCKED_US = 500000 }; /* a task counts as blocked after waiting so long */

/** Where a task is blocked and since when, for the log. Private to fence.c. */
struct blockage {
    int64_t offset; /* in the changelog; -1: in the committed offsets */
    int64_t since_us, logged_us;
};

struct fence;

/** Release it with free. */
struct fence *fence_create(struct environment *env, struct assignment *assignment,
                           struct inputs *inputs, struct transaction *transaction);

/** Ends the transaction that blocks a task, if another worker of this application has opened it,
 * and that worker was not taken over just before. STATUS_OK also if nothing was done. */
enum status fence_take_over(struct fence *fence, const struct assigned_task *assigned,
                            struct blockage *blockage, struct error *error);
void fence_clear_blockage(struct blockage *blockage);
/** For when all tasks run: the next takeover of any worker may come at once. */
void fence_forget_takeovers(struct fence *fence);

/** Has the group coordinator confirm that this worker still owns a task that is not claimed yet. */
enum status fence_prove_ownership(struct fence *fence, const struct assigned_task *assigned,
                                  struct error *error);

#endif
