/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rollout: the seeds in which the topology file changes. Instances start with either of two shapes
 * while they crash, pause and stop. Then all heals, and orderly rolling restarts must succeed: to
 * fewer inputs, to a file that must be refused, and back. At last a source gets more partitions.
 * Each seed then runs again with that source on a second cluster (sim_remote.h).
 */
#ifndef LEAT_SIMULATION_ROLLOUT_H
#define LEAT_SIMULATION_ROLLOUT_H

#include "scenario.h"

static inline bool rollout_has_seed(uint64_t seed)
{
    return seed % 25 == 24;
}

/** As scenario_run. */
void rollout_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict);

#endif
