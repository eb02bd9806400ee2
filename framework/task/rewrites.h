/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rewrites: an import that goes back leaves newer rows in the outputs than the state has. So each
 * node that computes a table for a sink forwards all of its rows again, before any other work of
 * its task. That work is a continuation (continuation.h), which the task's first claim stores.
 *
 * These rows go only towards sinks. The state of the nodes downstream is as old as the node's own,
 * and would count a row that comes again as a further event.
 */
#ifndef LEAT_TASK_REWRITES_H
#define LEAT_TASK_REWRITES_H

#include "task/task.h"

/** Returns whether a node writes its rows to the sink again. */
bool rewrites_reach_sink(const struct program *program, uint32_t sink);
/** Returns whether the node writes its rows to any sink again. */
bool rewrites_are_needed(const struct program *program, uint32_t node);
/** Returns for each node whether it gets such rows. The array is in the task's arena. */
const bool *rewrites_find_paths(struct task *task);

#endif
