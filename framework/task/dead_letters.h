/* SPDX-License-Identifier: Apache-2.0 */
/* Dead letters: the dead letter of a task (policy/errors.h). It is the only output of a failed work
   item. */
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

/** The operator that failed; NULL = another node did. */
const struct config_operator *task_failed_operator(const struct task *task);
/** Stages the dead letter, after its work item was undone. */
void task_stage_dead_letter(struct task *task, const struct failed_work *failed);

/** Whether the node is the repartition of an aggregate over a table. Its records are changes of
 *  groups that later ones build on, so `on_error` may drop their results but not themselves. */
bool task_keeps_failed_record(const struct task *task, uint32_t node);
/** Runs such a record once more, as a work item without a result. STATUS_FATAL if that fails
 *  too. */
enum status task_keep_failed_record(struct task *task, uint32_t node, const leat_record *record,
                                    struct error *error);
/** task_drop_timer, which does the same for such a record that a sorter has released. */
enum status task_drop_failed_timer(struct task *task, struct error *error);

#endif
