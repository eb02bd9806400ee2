/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements "on_error": "skip" on a node. It drops only that node's input, and undoes only what
 * the node and those after it did for that input. The rest of the work item (work.h) goes on, such
 * as the other rows that an upstream node makes of one record, or a sink beside the node.
 *
 * The caller of the task reports the *skips* of a work item that has succeeded.
 */
#ifndef LEAT_TASK_FAILURES_SKIPS_H
#define LEAT_TASK_FAILURES_SKIPS_H

#include "task/task.h"

struct skip {
    uint32_t node;
    const char *why;
    struct skip *next;
};

/** Returns the first skip of the last work item, or NULL. The list lasts until task_end_work. */
const struct skip *task_skips(const struct task *task);

/** Returns whether the instance needs skips_deliver. It does not if its input is the whole work
 *  item anyway. */
bool skips_are_needed(const struct instance *instance);

typedef enum status skips_delivery(struct instance *, const struct graph_edge *,
                                   const leat_record *);
/** Calls `deliver`. If that fails in the instance's node, and no retry is left, it undoes the call
 *  and returns STATUS_OK. */
enum status skips_deliver(struct instance *instance, const struct graph_edge *edge,
                          const leat_record *record, skips_delivery *deliver);

#endif
