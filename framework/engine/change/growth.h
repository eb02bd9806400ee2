/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects a source topic that gets more partitions while a stateful task reads it. Its keys then
 * reach other partitions than their state, so nothing more may be committed. The fix is a
 * repartition with the source's old name and partition count, which keeps the state valid.
 *
 * A worker asks for the partition counts when it commits, after it has read the records. If
 * they are unchanged then, no writer can have known of more partitions.
 */
#ifndef LEAT_ENGINE_GROWTH_H
#define LEAT_ENGINE_GROWTH_H

#include "engine/assignment.h"

/** Returns STATUS_FATAL/ERROR_MISMATCH for a topic that has grown, with the fix in its message. */
enum status growth_refuse(const struct graph *graph, const struct graph_topic *topic, int32_t from,
                          int32_t to, struct error *error);
/** Fetches the partition counts of the sub-topology's inputs, and fails as growth_refuse does if an
 *  input has grown. */
enum status growth_find(const struct environment *env, const struct graph_sub_topology *sub,
                        struct error *error);
/** Calls growth_find for the stateful sub-topologies, to explain an earlier failure. `error` is
 *  replaced only if an input has grown. */
enum status growth_explain(const struct environment *env, struct error *error);
/** Returns whether the records of the input `topic` reach `repartition`. */
bool growth_feeds_repartition(const struct graph *graph, uint32_t topic, uint32_t repartition);

/** Creates the check of one worker. */
struct growth *growth_create(struct environment *env);
void growth_destroy(struct growth *growth);
/** Requests the partition counts of the sources of the transaction's stateful tasks, and does not
 *  wait. Call it before the offsets are sent to the transaction. */
void growth_ask(struct growth *growth, const struct assignment *assignment,
                struct producer *producer);
/** Waits for the partition counts, and fails if a source has grown. Call it before the transaction
 *  is committed. Returns STATUS_ABORT if no answer comes within the transaction timeout. */
enum status growth_check(struct growth *growth, struct producer *producer, struct error *error);

#endif
