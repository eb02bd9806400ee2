/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A placed job: a count whose instances change between `range`, `sticky` and a release without
 * placement, under faults that aim at the placement table. README.md lists its phases.
 */
#ifndef LEAT_SIMULATION_PLACED_JOB_H
#define LEAT_SIMULATION_PLACED_JOB_H

#include "scenario.h"

static inline bool placed_job_has_seed(uint64_t seed)
{
    return seed % 5 == 4;
}

/** Adds to the verdict of the seed's scenario. */
void placed_job_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict);

#endif
