/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Removes *former members* from a consumer group: the static members (KIP-345) that an earlier
 * process with the same instance name has left in it.
 *
 * A static member that returns causes no rebalance, and gets its old assignment. That lacks newly
 * subscribed topics (KAFKA-12759) and added partitions, and includes partitions that a recreated
 * topic no longer has. So the process forces a rebalance: it joins as its former members and
 * leaves. No other consumer of the process may be in the group meanwhile.
 */
#ifndef LEAT_ENGINE_FORMER_MEMBERS_H
#define LEAT_ENGINE_FORMER_MEMBERS_H

#include "engine/setup/prepare.h"

struct former_members {
    const struct graph *graph;
    const struct prepared_topics *topics;
    struct broker *broker;
    struct clock *clock;
};

/** Returns whether the member has the instance name of this process. */
static inline bool former_member_is_own(const struct config *config,
                                        const struct broker_member *member)
{
    return bytes_equal(broker_member_instance(member), bytes_of(config->instance));
}

/** Joins the group of `options` as each of these static members, and then leaves. The members'
 *  processes must have ended. A member that cannot be removed expires after its session timeout. */
void former_members_evict(struct broker *broker, struct clock *clock,
                          struct consumer_options options, const struct broker_member *members,
                          size_t count);

/** Removes those of `members` that belong to this instance from the application's group. If that
 *  fails, a member expires after its session timeout. */
void former_members_remove(const struct former_members *former, const struct broker_member *members,
                           size_t count);

/** Removes the former members from each group, of the workers or of a sink, whose assignment is out
 *  of date. */
void former_members_remove_stale(const struct former_members *former);

#endif
