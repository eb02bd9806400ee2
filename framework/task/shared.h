/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds what the tasks of one process share for each node: the object of leat_shared, the paths of
 * leat_param_path, the result of the node's dry run (dry_run.h), and the time spent initialising it
 * again after failed records (reinit.c). Any thread may call these functions.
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
/** Records how many declarations init made in the dry run, and why it failed, or NULL. Call it
 *  before any task exists. */
void shared_note_dry_run(struct shared *shared, size_t node, uint32_t declarations,
                         const char *why);
/** Returns why the dry run failed if it made fewer than `declarations`, and else NULL. The job was
 *  then planned without some of them. */
const char *shared_dry_run_failure(const struct shared *shared, size_t node, uint32_t declarations);
/** Adds to the time that the node's instances have spent in reinit.c, and returns the sum. */
int64_t shared_add_reinit_us(struct shared *shared, size_t node, int64_t took_us);

#endif
