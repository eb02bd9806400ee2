/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_TOPOLOGY_PLAN_ORIGINS_H
#define LEAT_TOPOLOGY_PLAN_ORIGINS_H

#include "topology/plan/flow.h"

/** Fills `shows_origin`, `origin`, `carries_partition` and `placing` of the topics, and
 *  `guarded_source` of the edges, and `is_guarded` of the outlets. Call it once the sorters and
 *  `emit` are planned. */
void origins_plan(const struct planning *planning);

#endif
