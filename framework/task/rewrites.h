/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rewrites: an import that goes back leaves newer rows in the outputs than the state has. So each
 * node that computes a table for a sink forwards all of its rows again, before any other work of
 * its task. That work is a continuation (continuation.h), which the task's first claim stores.
 *
 * A row that comes again changes no table, but would count twice as an event. So a node is left out
 * if its rows also reach a node that keeps state of events, or that goes by their time.
 */
#ifndef LEAT_TASK_REWRITES_H
#define LEAT_TASK_REWRITES_H

#include "task/task.h"

/** Returns whether a node writes its rows to the sink again. */
bool rewrites_reach_sink(const struct program *program, uint32_t sink);
/** Stores the work of the task's nodes. Their rows get the timestamp `time_ms`. */
enum status rewrites_begin(struct task *task, int64_t time_ms, struct error *error);

#endif
