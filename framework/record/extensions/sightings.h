/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sightings: what the tasks of a process have seen, for a warning that needs two records which may
 * lie in different partitions. It is an extension, and no part of the ABI.
 */
#ifndef LEAT_RECORD_SIGHTINGS_H
#define LEAT_RECORD_SIGHTINGS_H

#include "leat/operator.h"

#define LEAT_SIGHTINGS "leat.sightings/1"

struct leat_sightings {
    /** Adds the flags to those of the node's warning `id`, and returns all of them. Returns 0 once
     *  the warning was given. It takes a lock. */
    unsigned (*add)(leat_context *, const char *id, unsigned flags);
};

#endif
