/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Two sources feed merged totals, windows with partials and a sorter through repartitions, while
 * the job goes from one worker to several and back. A calm sole worker must write nothing to those
 * topics, and must soon stop writing after a failed record, also under a backlog.
 */
#ifndef LEAT_SIMULATION_HANDED_JOB_H
#define LEAT_SIMULATION_HANDED_JOB_H

#include "scenario.h"
#include "sim_handover.h"

static inline bool handed_job_has_seed(uint64_t seed)
{
    return seed % 2 == 0 && sim_handover_is_on(seed);
}

/** Adds to the verdict of the seed's scenario. */
void handed_job_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict);

#endif
