/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a job case (job_case.h) under faults. Unlike a scenario, it uses the shipped operators, and
 * its input is cut into several runs. The results are checked after each of them, so a run that
 * ends too early cannot hide behind the next one.
 */
#ifndef LEAT_SIMULATION_JOB_H
#define LEAT_SIMULATION_JOB_H

#include "scenario.h"

enum { JOB_SEED_STEP = 10 };

/** Whether the seed runs a case of jobs/tables/. */
static inline bool job_has_table_seed(uint64_t seed)
{
    return seed % JOB_SEED_STEP == 5;
}

/** Whether it runs one of jobs/closing/. These need a crash during closing. */
static inline bool job_has_closing_seed(uint64_t seed)
{
    return seed % JOB_SEED_STEP == 9;
}

static inline bool job_has_seed(uint64_t seed)
{
    return seed % JOB_SEED_STEP == 1 || job_has_table_seed(seed) || job_has_closing_seed(seed);
}

/** Runs the case of the seed in a folder below `directory`. It adds to the verdict of the seed's
 *  scenario, and replaces that verdict if the case fails. */
void job_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict);

#endif
