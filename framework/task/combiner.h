/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Combiner: makes one record of the partials (record/extensions/partials.h) that a task sends with
 * one key to one repartition in a transaction. The node after the repartition then reads and
 * writes the key's state once for many records, and the broker has fewer to carry.
 *
 * Invariants
 *  - It takes only the outputs of records and timers that have succeeded, so nothing is undone.
 *  - What has one key reaches the repartition in the order in which it was forwarded.
 *  - All that it holds is sent before the transaction commits. A watermark that the transaction
 *    publishes is thus never ahead of a held record.
 */
#ifndef LEAT_TASK_COMBINER_H
#define LEAT_TASK_COMBINER_H

#include "topology/graph.h"

struct combiner;
struct task_output;

/** NULL if the sub-topology writes no repartition that takes partials. */
struct combiner *combiner_create(const struct graph *graph, uint32_t sub_topology);
/** Takes NULL, as does combiner_clear. */
void combiner_destroy(struct combiner *combiner);
/** Forgets all that it holds. */
void combiner_clear(struct combiner *combiner);

/** Takes the partials out of a list of outputs, and puts into it what cannot wait any longer.
 *  Returns the bytes of memory that it has taken for that. */
size_t combiner_absorb(struct combiner *combiner, struct task_output **outputs);
/** The list of all that it holds. The outputs are valid until combiner_clear. */
struct task_output *combiner_drain(struct combiner *combiner);

#endif
