/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies the error policy (policy/errors.h) to a record or timer that has failed, after its
 * effects were undone. Its *dead letter* is a record for the dead letter topic, with the input and
 * the reason. To *stage* it is to add it to the task's outputs, which the caller sends.
 */
#ifndef LEAT_TASK_DEAD_LETTERS_H
#define LEAT_TASK_DEAD_LETTERS_H

#include "policy/errors.h"
#include "task/task.h"

struct failed_work {
    /* NULL: the released record, or what the failing node of a timer's work item was given */
    const leat_record *record;
    uint32_t node; /* that failed; GRAPH_NONE = no node did */
    const struct error *why;
    int attempts;  /* the first included */
    unsigned omit; /* see dead_letter_shrink */
};

/** Returns the operator that failed, or NULL if another kind of node did. */
const struct config_operator *task_failed_operator(const struct task *task);
/** Stages the dead letter, after its work item was undone. */
void task_stage_dead_letter(struct task *task, const struct failed_work *failed);

/** Returns whether the node is the repartition of an aggregate over a table. Its records are
 *  changes of groups that later ones build on, so `on_error` may drop their results but not
 *  themselves. */
bool task_keeps_failed_record(const struct task *task, uint32_t node);
/** Runs such a record once more, as a work item without a result. STATUS_FATAL if that fails
 *  too. */
enum status task_keep_failed_record(struct task *task, uint32_t node, const leat_record *record,
                                    struct error *error);
/** Removes a failed timer, or a failed record from its sorter. A change of a table is run once
 *  more, as in task_keep_failed_record. */
enum status task_drop_failed_timer(struct task *task, struct error *error);

#endif
