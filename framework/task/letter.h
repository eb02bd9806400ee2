/* SPDX-License-Identifier: Apache-2.0 */
/* Letter: the dead letter of a task (policy/errors.h). It is the only output of a failed unit. */
#ifndef LEAT_TASK_LETTER_H
#define LEAT_TASK_LETTER_H

#include "policy/errors.h"
#include "task/task.h"

struct letter {
    /* NULL: the released record, or what the failing node of a timer's unit was given */
    const leat_record *record;
    uint32_t node; /* that failed; GRAPH_NONE = no node did */
    const struct error *why;
    int attempts;  /* the first included */
    unsigned omit; /* see dead_letter_shrink */
};

/** The operator that failed; NULL = another node did. */
const struct config_operator *letter_operator(const struct task *task);
/** Stages the letter, after its unit was undone. */
void letter_stage(struct task *task, const struct letter *letter);

/** Whether the node is the repartition of an aggregate over a table. Its records are changes of
 *  groups that later ones build on, so `on_error` may drop their results but not themselves. */
bool letter_keeps_record(const struct task *task, uint32_t node);
/** Runs such a record once more, as a unit without a result. STATUS_FATAL if that fails too. */
enum status letter_keep_record(struct task *task, uint32_t node, const leat_record *record,
                               struct error *error);
/** task_drop_timer, which does the same for such a record that a sorter has released. */
enum status letter_drop_timer(struct task *task, struct error *error);

#endif
