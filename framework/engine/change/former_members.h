/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Former members: the static members that an earlier process of this instance has left in a group.
 *
 * A static member that returns causes no rebalance, and gets what it had. It is assigned neither a
 * topic that it did not read before (KAFKA-12759) nor partitions that were added meanwhile, and it
 * keeps those that a recreated topic lacks. So the process joins as its former members and leaves.
 * No thread of it may be a member meanwhile.
 */
#ifndef LEAT_ENGINE_FORMER_MEMBERS_H
#define LEAT_ENGINE_FORMER_MEMBERS_H

#include "engine/prepare.h"

struct former_members {
    const struct graph *graph;
    const struct prepared_topics *topics;
    struct broker *broker;
    struct clock *clock;
};

static inline bool former_member_is_own(const struct config *config,
                                        const struct broker_member *member)
{
    return bytes_equal(broker_member_instance(member), bytes_of(config->instance));
}

/** Those of these members of the application's group that are this instance's leave it. A member
 *  with which that fails expires after its session timeout. */
void former_members_dismiss(const struct former_members *former,
                            const struct broker_member *members, size_t count);

/** They leave each group, of the workers or of a sink, whose assignment is out of date. */
void former_members_dismiss_outgrown(const struct former_members *former);

#endif
