/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Local store: the directory of a task and the LMDB store in it (R1, R2). No store is opened
 * without the lock of its directory. A store that cannot be used makes way for an empty one, which
 * the changelog fills:
 *
 *   moved aside  It is corrupt, or it was written without syncing when the machine went down. It is
 *                never read again.
 *   kept aside   It is sound, but has *diverged*: its changelog does not continue it. It may be the
 *                only copy of the state, so it is synced, and reconcile.h may return to it.
 *
 * Both stay on the disk until the new store has passed the self-check.
 */
#ifndef LEAT_ENGINE_RECOVERY_LOCAL_STORE_H
#define LEAT_ENGINE_RECOVERY_LOCAL_STORE_H

#include "engine/stores/checkpoint.h"

struct local_store;

struct local_store *local_store_create(struct environment *env, struct task *task,
                                       struct checkpoint *checkpoint);
/** Syncs and closes the store, and unlocks the directory. */
void local_store_destroy(struct local_store *local);

/** Gives the task a usable store and loads its checkpoint; a task without state needs none.
 * `locked` is set while another thread holds the directory: call again later. */
enum status local_store_open(struct local_store *local, bool *locked, struct error *error);
/** Takes the store that another thread has handed over (standby.h), if there is one.
 * local_store_open does this first. */
void local_store_receive(struct local_store *local);
/** Before local_store_destroy: leaves a sound store, open and locked, for the next thread. */
void local_store_hand_over(struct local_store *local);
/** The store has diverged, and the next local_store_open replaces it. */
void local_store_set_aside(struct local_store *local);
/** NULL until it is locked. */
struct directory *local_store_directory(const struct local_store *local);

#endif
