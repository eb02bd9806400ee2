/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Spreads a large work item over several transactions. A *work item* is the processing of one
 * record or timer in all nodes that it reaches. See "Continuations" in docs/internals/protocol.md.
 *
 * An operator with too many results for one transaction *suspends* its record, to resume it after a
 * commit (record/extensions/continuations.h). If the work item then has to deliver a record to any
 * node, the delivery is *postponed*, since it must follow all results of the suspended record. Each
 * suspended record and postponed delivery is a *continuation*: it is written to the task's store,
 * and runs later as a work item of its own. For example, a source sends each record first to a join
 * and then to a sink. If the join suspends a record, the continuations are "resume the join" and
 * "deliver to the sink". If the join suspends again, it still resumes before the sink.
 *
 * Invariants
 *  C1. Continuations run before all other work of their task, and in the order that a single
 *      uninterrupted work item would have had.
 *  C2. Each runs with the topic, offset, record time and sort key that it was stored with.
 *  C3. While a task has continuations, its published watermarks do not advance, and the task does
 *      not count as idle.
 *
 * The *record time* is the event time of a record's partition up to that record. The *sort key* is
 * the record's place in the job's reproducible order (time/sort_key.h).
 */
#ifndef LEAT_TASK_CONTINUATION_H
#define LEAT_TASK_CONTINUATION_H

#include "task/task.h"

/** Starts the key of each continuation in ORDER_TABLE, an internal table of the task's store. */
#define CONTINUATION_PREFIX "\xff"

/** Holds the functions with which an operator registers its resume callback and suspends a
 *  record. */
extern const struct leat_continuations continuations_extension;

/** Holds the parts of a stored continuation, as views of its value. */
struct stored_continuation {
    uint32_t node_hash;
    leat_bytes position; /* It is empty for a postponed delivery. */
    struct bytes item;   /* The record is encoded as in time/sort_queue.h. */
};

/** Returns false if the value is damaged. */
bool continuation_decode(struct bytes value, struct stored_continuation *stored);
/** Returns the hash that identifies the node of a continuation across edits of the job. */
uint32_t continuation_node_hash(const struct graph *graph, uint32_t sub_topology, uint32_t node);

/** Sets task->continuation_count from the task's store. Only a store error makes this fail. */
enum status continuations_load(struct task *task, struct error *error);
/** Stores a continuation that will deliver `record` over `edge`. An error fails the running work
 *  item. */
enum status continuation_postpone(struct task *task, const struct graph_edge *edge,
                                  const leat_record *record);
/** Stores the work of rewrites.h, outside any work item. Its rows get the timestamp `time_ms`. */
enum status continuations_begin_rewrites(struct task *task, int64_t time_ms, struct error *error);
/** The same for the row of the node's `lasting_key`. */
enum status continuations_begin_empty_total(const struct instance *instance, struct error *error);
/** Loads the first stored continuation into the running work item. Fails on a store error, or if
 *  the entry is missing or damaged. */
enum status continuation_begin(struct task *task, struct error *error);
/** Returns the operator that the running continuation is for, or NULL. */
struct instance *continuation_instance(const struct task *task);
/** Removes the running continuation from the store. */
void continuation_remove(struct task *task);
/** Processes the record of the running continuation, with `flags` (record/extensions/flags.h) added
 *  to the record's own. */
void continuation_run(struct task *task, uint32_t flags);
/** Updates task->continuation_count after a work item that has stored or begun a continuation, if
 *  it succeeded. Then requests a commit if continuations were stored, to free the memory of the
 *  results so far, or if none is left, to let other tasks go on. */
void continuations_finish_work(struct task *task, bool succeeded);

#endif
