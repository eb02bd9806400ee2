/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A count with `by` is exported while input keeps coming: live, or after all its instances were
 * killed. Then the job ends its input, and so does a copy that is imported with more partitions.
 */
#ifndef LEAT_SIMULATION_LIVE_EXPORT_H
#define LEAT_SIMULATION_LIVE_EXPORT_H

#include "scenario.h"

static inline bool live_export_has_seed(uint64_t seed)
{
    return seed % 5 == 0;
}

/** Adds to the verdict of the seed's scenario. */
void live_export_run(uint64_t seed, const char *directory, bool verbose, struct verdict *verdict);

#endif
