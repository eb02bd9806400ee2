/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *drawn job* is a chain of windows with `idle_advance` that the seed makes up (drawn_plan.h).
 * Its input comes in bursts, and only the clocks of the tasks close the last windows of each. No
 * result may be late on its way, whichever of these clocks a fault sets back.
 */
#ifndef LEAT_SIMULATION_DRAWN_JOB_H
#define LEAT_SIMULATION_DRAWN_JOB_H

#include "scenario.h"

static inline bool drawn_job_has_seed(uint64_t seed)
{
    return seed % 10 == 6;
}

/** Runs the job of the seed in a folder below `directory`. It adds to the verdict of the seed's
 *  scenario, and replaces that verdict if the job fails. */
void drawn_job_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict);

#endif
