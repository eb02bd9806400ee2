/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds a state whose changelog and repartitions are all gone, as after a failover to a mirror. Its
 * offsets went with the repartitions, so R8 would take its tasks for new ones.
 *
 * The offsets of the sources prove the loss, if a file with that state has committed them:
 *
 *  - A run creates its topics before it commits. So the changelog cannot be missing.
 *  - The entry METADATA_CLAIMED says that a task of each state has committed. So the changelog
 *    cannot be empty while the state has no offsets, as it is if somebody has recreated the topics.
 *
 * Offsets of a reset or of another program prove nothing.
 */
#ifndef LEAT_ENGINE_RECOVERY_LOST_STATE_H
#define LEAT_ENGINE_RECOVERY_LOST_STATE_H

#include "engine/assignment.h"

struct lost_state_search {
    const struct graph *graph;
    struct broker *broker;
    const struct topic_facts *topics;          /* Only `missing` is read. */
    const struct broker_group_offset *offsets; /* These are all that the group has. */
    size_t offset_count;
};

/** Fails with ERROR_MISMATCH if the loss of the sub-topology's state is proved. */
enum status lost_state_check(const struct lost_state_search *search,
                             const struct graph_sub_topology *sub, struct error *error);
/** Returns whether this instance has a store of one of the sub-topology's tasks. */
bool lost_state_has_store(const struct config *config, const struct graph_sub_topology *sub,
                          int32_t task_count);
/** Returns whether a worker may commit METADATA_CLAIMED from now on. */
bool lost_state_all_claimed(const struct environment *env, const struct assignment *assignment);

#endif
