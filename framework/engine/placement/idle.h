/* SPDX-License-Identifier: Apache-2.0 */
/* The warning of an instance that `range` has left without a task, although `sticky` would not. */
#ifndef LEAT_ENGINE_PLACEMENT_IDLE_H
#define LEAT_ENGINE_PLACEMENT_IDLE_H

#include "engine/environment.h"

/** Takes the partitions that a worker is to run, and returns whether it has warned. Only the first
 * worker of a process asks the broker, and only if it has no task. */
bool placement_warn_if_idle(struct environment *env, const struct broker_partition *partitions,
                            size_t count);

#endif
