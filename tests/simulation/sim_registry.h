/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated schema registry. In the seeds that have one, consumers get the values of the sources
 * as Avro strings behind schema ids that change along the log. The log itself stays plain, so the
 * oracle expects the same results as without a registry.
 */
#ifndef LEAT_SIMULATION_SIM_REGISTRY_H
#define LEAT_SIMULATION_SIM_REGISTRY_H

#include "registry/transport.h"
#include "sim_broker.h"

/** Only odd seeds qualify. The others write dead letters, which would hold the framed values. */
static inline bool sim_registry_in(uint64_t seed)
{
    return seed % 8 == 5;
}

/** Frames the sources of the cluster. For `faults_ms` the registry is slow, away or confused. */
void sim_registry_attach(struct sim *sim, struct sim_cluster *cluster, int64_t faults_ms);
/** All clients share it. */
struct transport *sim_registry_transport(void);

#endif
