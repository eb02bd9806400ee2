/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Local assign: who gets which partitions, exactly as Kafka's range assignor decides: for each
 * topic the members subscribed to it, in order, get contiguous ranges; the first ones get one more.
 * Topics with equal partition counts are co-partitioned by that.
 *
 * A group that votes for `roundrobin` gets ranges too, since that protocol promises less.
 */
#ifndef LEAT_BROKER_LOCAL_ASSIGN_H
#define LEAT_BROKER_LOCAL_ASSIGN_H

#include "broker/local/group.h"

/** Gives every member its list anew (it may be empty). Members are in the assignor's order. */
enum status local_assign(struct local_environment *environment, MDB_txn *txn,
                         struct local_group *group, struct error *error);
/** Returns the protocol that the present members vote for. */
enum broker_protocol local_vote(const struct local_group *group);
/** A number that changes with the vote, and when a subscribed topic appears, vanishes, is made anew
 *  or grows. */
enum status local_fingerprint(struct local_environment *environment, MDB_txn *txn,
                              const struct local_group *group, uint32_t *fingerprint,
                              struct error *error);
void local_assigned_clear(struct local_group_member *member);
/** A number of this boot of the kernel; monotonic times are comparable within one. */
uint64_t local_boot(void);

#endif
