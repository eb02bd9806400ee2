/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Dry run: calls init and close of one operator on empty stores, as if it were the whole topology.
 * That is how Leat learns, before any record is read, what the operator declares about itself and
 * whether it accepts its parameters.
 */
#ifndef LEAT_TASK_PROGRAM_DRY_RUN_H
#define LEAT_TASK_PROGRAM_DRY_RUN_H

#include "task/task.h"

/* In all functions, `index` is a position in program->config->operators. That operator's plugin and
   parameters must be loaded. dry_run_check and dry_run_learn report a failed init as
   STATUS_BAD_CONFIG, with the location in the topology file. */

/** Checks that init accepts the parameters. The operator's log lines and warnings are written. */
enum status dry_run_check(const struct program *program, size_t index, struct error *error);
/** Collects the operator's declarations. It fills `declared` anew, also after a failure, and drops
 *  what the operator logs or warns of. */
enum status dry_run_learn(const struct program *program, size_t index, struct declared *declared,
                          struct error *error);
/** Resets `declared` to what the plugin's static descriptor says, without calling init. */
void dry_run_describe(const struct program *program, size_t index, struct declared *declared);
/** Frees the contents of `declared`, which may also be all zero. */
void dry_run_forget(struct declared *declared);

/** Holds a task that has the operator as its node 0, and no store. The struct must not be moved,
 *  because it contains pointers to its own fields. */
struct dry_run {
    struct task *task;
    struct graph_node node;
    struct graph_sub_topology sub;
    struct graph graph;
    struct program program;
    uint32_t first;
    int32_t partitions;
    struct meters meters;
};

/** Builds the task of a dry run, without calling the operator's init yet. The operator's
 *  declarations will be recorded in `declared`, unless that is NULL. */
void dry_run_init(struct dry_run *dry_run, const struct program *program, size_t index,
                  struct declared *declared);
void dry_run_finish(struct dry_run *dry_run);

#endif
