/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The policy: which worker should run a task, and which instances keep its standby copies.
 * Both are pure functions of tables. No result of a job depends on them, so any release may change
 * them. `copies` is the number of standby copies of each task: 0 for none, INT32_MAX for all.
 */
#ifndef LEAT_ENGINE_PLACEMENT_POLICY_H
#define LEAT_ENGINE_PLACEMENT_POLICY_H

#include "engine/placement/table.h"

/** `next` has its sub-topologies and its present members, of which there is at least one. This
 * gives each task an owner and a home, adds the absent homes, and sets the kind PLACEMENT_OWNERS.
 * `previous` may be empty, or be of another shape. */
void placement_decide(struct placement_table *next, const struct placement_table *previous,
                      int32_t copies);

/** Whether a present instance, given by its placement_instance_hash, keeps a copy of this task.
 * The owner's instance does not. */
bool placement_keeps_copy(const struct placement_table *table,
                          const struct placement_sub_topology *sub, int32_t partition,
                          uint32_t instance, int32_t copies);

#endif
