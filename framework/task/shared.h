/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared: what all instances of a node have in common in one process: the object of leat_shared,
 * the texts of leat_param_path, how the plan's init ended, and the time that renewing them has
 * taken. Any thread.
 *
 * A node is named by its index in config->operators, since a dry run has a graph of its own.
 */
#ifndef LEAT_TASK_SHARED_H
#define LEAT_TASK_SHARED_H

#include "leat/operator.h"

struct shared;

struct shared *shared_create(size_t node_count);
/** Ends the objects too. Takes NULL. */
void shared_destroy(struct shared *shared);
/** Ends all objects, so that the next init makes them again. No instance may use them any more. */
void shared_end_objects(struct shared *shared);

/** Gives the node's object. If it has none, `make` is called while other threads wait. NULL if that
 *  fails, or with `*other` set if the object came from another function. */
void *shared_object(struct shared *shared, size_t node, leat_context *context,
                    void *(*make)(leat_context *), void (*end)(void *), bool *other);
/** Joins a relative path to a directory. The text lives until shared_destroy. */
const char *shared_path(struct shared *shared, size_t node, const char *directory,
                        const char *path);
/** Notes how far the plan's init came, and why it failed; NULL: it did not. No task exists yet. */
void shared_note_dry_run(struct shared *shared, size_t node, uint32_t declarations,
                         const char *why);
/** Why that init failed, if it did so before it had made so many declarations; else NULL. */
const char *shared_dry_run_failure(const struct shared *shared, size_t node, uint32_t declarations);
/** Adds to the time that the node's instances have spent in renewals, and returns the sum. */
int64_t shared_add_renewal_us(struct shared *shared, size_t node, int64_t took_us);

#endif
