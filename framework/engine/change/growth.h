/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Growth: a source topic that gets more partitions while a stateful task reads it. Its keys then
 * reach other partitions than their state, so nothing more may be committed. The cure is a
 * repartition with the source's old name and count, which keeps stores and changelog as they are.
 *
 * A worker asks for the partition counts in step 3, after it has read the transaction's records. If
 * they are unchanged then, no writer can have known of more partitions.
 */
#ifndef LEAT_ENGINE_GROWTH_H
#define LEAT_ENGINE_GROWTH_H

#include "engine/assignment.h"

/** STATUS_FATAL/ERROR_MISMATCH, with the cure. */
enum status growth_refuse(const struct graph *graph, const struct graph_topic *topic, int32_t from,
                          int32_t to, struct error *error);
/** Asks the broker now whether an input of the sub-topology has grown, and refuses that. */
enum status growth_find(const struct environment *env, const struct graph_sub_topology *sub,
                        struct error *error);
/** Whether the records of the input `topic` are regrouped into `repartition`. */
bool growth_regroups(const struct graph *graph, uint32_t topic, uint32_t repartition);

struct growth *growth_create(struct environment *env);
void growth_destroy(struct growth *growth);
/** Step 3: asks about the sources of the stateful tasks in the transaction, and does not wait. */
void growth_ask(struct growth *growth, const struct assignment *assignment,
                struct producer *producer);
/** Before step 6: waits for the answer. STATUS_ABORT: none came within the transaction timeout. */
enum status growth_check(struct growth *growth, struct producer *producer, struct error *error);

#endif
