/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Merges the records that a task sends with one key to one repartition topic in a transaction. It
 * does so for *partials* (record/extensions/partials.h): records that are reduced to what an
 * aggregate needs of them. The aggregate then reads and writes the key's state once for many
 * records, and the broker has fewer to carry.
 *
 * Invariants
 *  - Only the outputs of successful records and timers are merged, so no merge is ever undone.
 *  - Records with the same key reach the topic in the order in which they were forwarded.
 *  - All held records are sent before the transaction commits. A watermark that the transaction
 *    publishes is thus never ahead of a held record.
 */
#ifndef LEAT_TASK_OUTPUTS_COMBINER_H
#define LEAT_TASK_OUTPUTS_COMBINER_H

#include "topology/graph.h"

struct combiner;
struct task_output;

/** Creates a combiner. Returns NULL if the sub-topology writes no repartition that takes
 *  partials. */
struct combiner *combiner_create(const struct graph *graph, uint32_t sub_topology);
/** Frees the combiner. NULL is allowed, as in combiner_clear. */
void combiner_destroy(struct combiner *combiner);
/** Discards all held records. */
void combiner_clear(struct combiner *combiner);

/** Removes the mergeable records from `outputs` and holds them. A held record is put back into the
 *  list when it reaches the size limit, or before a record of its key that cannot be merged.
 *  Returns the number of bytes newly allocated for held records. */
size_t combiner_absorb(struct combiner *combiner, struct task_output **outputs);
/** Returns all held records as a list, for the commit to send. The outputs are valid until
 *  combiner_clear. */
struct task_output *combiner_drain(struct combiner *combiner);

#endif
