/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Peers: whether all members of the group can read packs. A release before 0.3.0 would take a pack
 * for one record, and any member may get any task at the next rebalance.
 *
 * A member of a later release has a mark in the group (broker_member). That does not suffice for a
 * static member, since Kafka goes on describing it as the process that first had its instance id.
 * So the offsets that its instance has committed come first: only later releases name a shape.
 */
#ifndef LEAT_ENGINE_PEERS_H
#define LEAT_ENGINE_PEERS_H

#include "engine/environment.h"

/** `all` is false unless each member is known to read packs. */
enum status peers_read_packs(const struct environment *env, bool *all, struct error *error);

#endif
