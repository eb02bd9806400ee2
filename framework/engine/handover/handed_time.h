/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives the readers of the hand-over the time of their writers in memory (O7). Without it, each
 * record would wait in a sorter or a join for the next fetch, and so be written to the changelog.
 *
 * It only adds to what time/watermark.h fetches. Which writer is idle is known from the broker
 * alone, so each writer counts here.
 */
#ifndef LEAT_ENGINE_HANDED_TIME_H
#define LEAT_ENGINE_HANDED_TIME_H

#include "engine/assignment.h"

/** Raises the timed inputs of an eligible sub-topology, whose queue is empty. `are_drained` says
 *  that its writers keep no partials and no held results. Returns whether an input has moved. */
bool handed_time_pass(const struct environment *env, const struct assignment *assignment,
                      uint32_t sub_topology, bool are_drained);

#endif
