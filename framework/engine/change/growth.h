/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects a source topic that *grows*, or gets more partitions, while a stateful task reads it.
 * Records then reach tasks that lack the state of their keys, so nothing more may be committed. To
 * keep the state valid, the user renames the source, and adds a repartition node that has the
 * source's old name and partition count.
 *
 * A worker thread requests the partition counts when it commits, after it has read the records. If
 * the counts are unchanged then, no producer of those records can have known of more partitions.
 *
 * It counts the outputs too. If one has grown, the transaction is repeated with the new count, so
 * that no writer sends a key back to its former partition. It is also repeated if the hand-over has
 * passed on the time of a source that has grown, since that time leaves a partition out.
 */
#ifndef LEAT_ENGINE_GROWTH_H
#define LEAT_ENGINE_GROWTH_H

#include "engine/assignment.h"
#include "task/outputs/routes.h"

/** Reports that the topic's partition count has risen from `from` to `to`. Sets `error` to
 *  ERROR_MISMATCH with a message that gives the fix, and returns STATUS_FATAL. */
enum status growth_refuse(const struct graph *graph, const struct graph_topic *topic, int32_t from,
                          int32_t to, struct error *error);
/** Fetches the partition counts of the sub-topology's inputs, and fails as growth_refuse does if an
 *  input has grown. */
enum status growth_find(const struct environment *env, const struct graph_sub_topology *sub,
                        struct error *error);
/** Calls growth_find for the stateful sub-topologies, to explain an earlier failure. `error` is
 *  replaced only if an input has grown. */
enum status growth_explain(const struct environment *env, struct error *error);
/** Returns whether `repartition` is a repartition topic downstream of the input `topic`. Both are
 *  indexes into graph->topics, and `topic` may be GRAPH_NONE. */
bool growth_feeds_repartition(const struct graph *graph, uint32_t topic, uint32_t repartition);

/** Returns STATUS_REOPEN if the task's last work item has failed for lack of a partition, and the
 *  topic has grown since the producer counted its partitions. */
enum status growth_check_failure(const struct environment *env, const struct task *task,
                                 struct error *error);

/** Creates the state that one worker keeps between growth_ask and growth_check. */
struct growth *growth_create(struct environment *env);
void growth_destroy(struct growth *growth);
/** Notes that the transaction writes to the topic with this index. */
void growth_note_output(struct growth *growth, uint32_t topic);
/** The same for a topic that a record has chosen. */
void growth_note_route(struct growth *growth, const struct route *route);
/** Notes that the transaction has used the time of the sources upstream of a sub-topology, which
 *  holds only while they have these partition counts, by topic. The counts outlast `growth`. */
void growth_note_time(struct growth *growth, uint32_t sub_topology, const int32_t *counts);
/** Forgets those topics, as routes_forget does. */
void growth_forget_routes(struct growth *growth);
/** Requests the partition counts of the transaction's outputs and of the sources of its stateful
 *  tasks, and does not wait.
 *  Call it before the offsets are sent to the transaction. */
void growth_ask(struct growth *growth, const struct assignment *assignment,
                struct producer *producer);
/** Waits for the partition counts, and fails if a source has grown. Call it before the transaction
 *  is committed. Returns STATUS_ABORT if no answer comes within the transaction timeout, and
 *  STATUS_REOPEN if an output has more partitions than `written_counts`, which is by topic. */
enum status growth_check(struct growth *growth, struct producer *producer,
                         const int32_t *written_counts, struct error *error);

#endif
