/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Dry run: calls init and close of one operator on empty stores, as if it were the whole topology.
 * That is how Leat learns, before any record is read, what the operator declares about itself and
 * whether it accepts its parameters.
 */
#ifndef LEAT_TASK_DRY_RUN_H
#define LEAT_TASK_DRY_RUN_H

#include "task/task.h"

/* `index` is one of config->operators, whose plugin and parameters the program has. Both functions
   report a failed init as STATUS_BAD_CONFIG, at its place in the file. */

/** Checks that init accepts the parameters. The operator's log lines and warnings are written. */
enum status dry_run_check(const struct program *program, size_t index, struct error *error);
/** Collects the operator's declarations. It fills `declared` anew, also after a failure, and drops
 *  what the operator logs or warns of. A plugin of an ABI without declarations is not called. */
enum status dry_run_learn(const struct program *program, size_t index, struct declared *declared,
                          struct error *error);
/** Fills `declared` anew with what the descriptor alone says. */
void dry_run_describe(const struct program *program, size_t index, struct declared *declared);
/** Frees the contents of `declared`, which may also be all zero. */
void dry_run_forget(struct declared *declared);

/** A task that has the operator as its node 0, and no store. It must not be moved. */
struct dry_run {
    struct task *task;
    struct graph_node node;
    struct graph_sub_topology sub;
    struct graph graph;
    struct program program;
    uint32_t first;
    int32_t partitions;
    struct random random;
    struct meters meters;
};

/** Builds such a task. `declared` becomes program->declaring of the task, and may be NULL. No
 *  instance is open yet. */
void dry_run_init(struct dry_run *dry_run, const struct program *program, size_t index,
                  struct declared *declared);
void dry_run_finish(struct dry_run *dry_run);

#endif
