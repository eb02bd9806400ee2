/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which assignment the jobs of a seed use, and the invariants of placement (I13, I14).
 *
 * Seeds up to 1,000 use `range`, since the seeds of mutants are recorded among them. Of the others,
 * a quarter use `sticky`, and another quarter use it with a random policy.
 */
#ifndef LEAT_SIMULATION_SIM_PLACEMENT_H
#define LEAT_SIMULATION_SIM_PLACEMENT_H

#include "engine/environment.h"
#include "engine/placement/table.h"
#include "sim_broker.h"

/** Gives all seeds "range", "sticky" or "random". Returns false for another name. */
bool sim_placement_force(const char *name);
/** Returns one of those names. */
const char *sim_placement_name(uint64_t seed);
bool sim_placement_is_sticky(uint64_t seed);
/** Returns the value of broker.assignment. */
const char *sim_placement_key(uint64_t seed);
/** Sets the random policy if the seed has it. */
void sim_placement_set_policy(struct worker_options *options, uint64_t seed);
/** The random policy. */
void sim_placement_shuffle(struct placement_table *table, struct random *random);

/** Lets the cluster have a placement topic, and asserts the invariants at each commit. */
void sim_placement_attach(struct sim_cluster *cluster);

#endif
