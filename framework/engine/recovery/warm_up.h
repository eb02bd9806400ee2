/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warm-up: when the workers of an instance with copies (standby.h) join the group, and whether they
 * leave it. If each member has joined with warm copies of all tasks, any assignment finds warm
 * stores. So Leat needs no assignor of its own and no probing rebalance (KIP-441). The workers join
 * as soon as
 *
 *  - no other instance is in the group, or
 *  - each copy is at most 5 s old, or
 *  - no build has advanced and the lag has not shrunk for a minute. The build of a copy that has
 *    failed twice does not count.
 *
 * Results are right whenever they join. Only the pause of the tasks that move depends on it.
 */
#ifndef LEAT_ENGINE_RECOVERY_WARM_UP_H
#define LEAT_ENGINE_RECOVERY_WARM_UP_H

#include "engine/environment.h"

/** Returns when the worker may join, or a stop is requested. The first worker decides for all. */
void warm_up_await(struct environment *env);
/** Whether a static member that stops should leave the group, so that its tasks move at once. */
bool warm_up_has_successor(struct environment *env);

#endif
