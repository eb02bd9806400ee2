/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cleanup: removes the stores of tasks that have left this instance. To the protocol that is a lost
 * disk: if the task returns, the changelog rebuilds its store.
 *
 * A store is removed when its directory has not been locked for state.cleanup_delay, and two other
 * copies of its state are known to exist:
 *  - The task's offsets name another instance. That one has passed the self-check (R8, R10).
 *  - The changelog still has its start, and its last commit marker follows that of the store.
 *    For a former standby copy, it may also be the same marker.
 *
 * A store with a kept one beside it (local_store.h) stays, since only R8 can tell which is needed.
 */
#ifndef LEAT_ENGINE_RECOVERY_CLEANUP_H
#define LEAT_ENGINE_RECOVERY_CLEANUP_H

#include "engine/environment.h"

/** Whether the job has stores, and this instance does not keep them all. */
bool cleanup_is_needed(const struct graph *graph);
/** Runs in a thread of its own until `stop` is set. It only logs its errors, and tries again. */
enum status cleanup_run(const struct worker_options *options, struct error *error);

#endif
