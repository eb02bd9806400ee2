/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds what the tasks of one process share for each node: the object of leat_shared, the paths of
 * leat_param_path, the result of the node's dry run (dry_run.h), and the time spent initialising it
 * again after failed records (reinit.c). Any thread may call these functions.
 *
 * A node is named by its index in config->operators, since a dry run has a graph of its own.
 */
#ifndef LEAT_TASK_HOST_SHARED_H
#define LEAT_TASK_HOST_SHARED_H

#include "leat/operator.h"

struct shared;

struct shared *shared_create(size_t node_count);
/** Calls shared_end_objects and frees `shared`, which may be NULL. */
void shared_destroy(struct shared *shared);
/** Destroys each node's object with its `end` function, so that the next init makes a new one. No
 *  operator may still use an object. */
void shared_end_objects(struct shared *shared);

/** Returns the node's object. If there is none yet, calls `make` while other threads wait, and
 *  returns NULL if `make` fails. If a different `make` function has created the object, sets
 *  `*other` and returns NULL. */
void *shared_object(struct shared *shared, size_t node, leat_context *context,
                    void *(*make)(leat_context *), void (*end)(void *), bool *other);
/** Returns "directory/path", or a copy of `path` if that is absolute or empty. The text lives until
 *  shared_destroy. */
const char *shared_path(struct shared *shared, size_t node, const char *directory,
                        const char *path);
/** Records how many inputs, outputs and states the operator's init declared in the dry run. `why`
 *  is the error of that init, or NULL. Call this before any task exists. */
void shared_note_dry_run(struct shared *shared, size_t node, uint32_t declarations,
                         const char *why);
/** Returns the dry run's error if the dry run made fewer declarations than `declarations`, and else
 *  NULL. An error means that the job was planned from incomplete declarations. */
const char *shared_dry_run_failure(const struct shared *shared, size_t node, uint32_t declarations);
/** Adds to the time spent initialising the node again after failures, and returns the total. */
int64_t shared_add_reinit_us(struct shared *shared, size_t node, int64_t took_us);

#endif
