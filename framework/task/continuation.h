/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Continuation: the rest of a work item that is too large for one transaction
 * (docs/internals/protocol.md, "Continuations").
 *
 * An operator *suspends* its record (record/extensions/continuations.h). Every later delivery of
 * that work item is *postponed*, since it must follow all results of that record. Each of these is
 * a *continuation*: it is stored, and runs later as a work item of its own. For example, a source
 * feeds a join and then a sink. If the join suspends a record, the continuations are "resume the
 * join" and "deliver to the sink". If the join suspends it again, that goes in front of the sink's.
 *
 * Invariants
 *  C1. Continuations run before all other work of their task, in the order of one work item.
 *  C2. Each runs with the topic, offset, record time and sort key that it was stored with.
 *  C3. While a task has any, the watermarks that it publishes stay, and it does not count as idle.
 *
 * A *work item* is the processing of one record or timer in all nodes that it reaches.
 */
#ifndef LEAT_TASK_CONTINUATION_H
#define LEAT_TASK_CONTINUATION_H

#include "task/task.h"

/** Continuations are the entries of ORDER_TABLE from this key on. */
#define CONTINUATION_PREFIX "\xff"

extern const struct leat_continuations continuations_extension;

/** Counts the continuations in the task's store. A failure is that of the store. */
enum status continuations_load(struct task *task, struct error *error);
/** Stores the delivery of a record over an edge. A failure is that of the work item. */
enum status continuation_postpone(struct task *task, const struct graph_edge *edge,
                                  const leat_record *record);
/** Makes the first continuation the subject of the running work item. A failure is that of the
 *  store. */
enum status continuation_begin(struct task *task, struct error *error);
/** Returns the operator that the running continuation is for, or NULL. */
struct instance *continuation_instance(const struct task *task);
/** Removes the running continuation from the store. */
void continuation_remove(struct task *task);
/** Processes the record of the running continuation, and adds `flags` to it
 *  (record/extensions/flags.h). */
void continuation_run(struct task *task, uint32_t flags);
/** Ends a work item that has stored or begun a continuation. */
void continuations_finish_work(struct task *task, bool succeeded);

#endif
