/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether the workers of a seed may hand records over in memory (O1 to O8).
 *
 * Seeds up to 1,000 never do, since the seeds of mutants are recorded among them. Three quarters of
 * the others do, and half of these with queues of one record.
 */
#ifndef LEAT_SIMULATION_SIM_HANDOVER_H
#define LEAT_SIMULATION_SIM_HANDOVER_H

#include "engine/environment.h"

/** Gives all seeds "on" or "off". Returns false for another name. */
bool sim_handover_force(const char *name);
bool sim_handover_is_on(uint64_t seed);
void sim_handover_set_options(struct worker_options *options, uint64_t seed);

#endif
