/* SPDX-License-Identifier: Apache-2.0 */
/* The oracle of a drawn job (drawn_job.h). It recomputes all results from the plan alone. */
#ifndef LEAT_SIMULATION_DRAWN_JUDGE_H
#define LEAT_SIMULATION_DRAWN_JUDGE_H

#include "drawn_plan.h"
#include "sim_broker.h"

/** Returns the number of results that the first `burst_count` bursts must give. */
size_t drawn_count_results(const struct drawn_plan *plan, size_t burst_count);
/** Returns a message that the caller frees if a record was late at some stage, and otherwise NULL.
 *  The input is in order and resumes ahead of all clocks, so then a clock has passed a hold. */
char *drawn_find_late(const struct drawn_plan *plan, struct sim_cluster *cluster);
/** Compares the committed results with those of the first `burst_count` bursts, in order for each
 *  key. Returns NULL if they are equal, and otherwise a message that the caller frees. */
char *drawn_compare(const struct drawn_plan *plan, struct sim_cluster *cluster, size_t burst_count);

#endif
