/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Moved job: a job is exported, goes on, and is taken back by an import that may also split its
 * state. README.md says what happens meanwhile, and what must follow.
 */
#ifndef LEAT_SIMULATION_MOVED_JOB_H
#define LEAT_SIMULATION_MOVED_JOB_H

#include "scenario.h"

static inline bool moved_job_has_seed(uint64_t seed)
{
    return seed % 5 == 2;
}

/** Leaves the verdict as it is, unless it fails. */
void moved_job_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict);

#endif
