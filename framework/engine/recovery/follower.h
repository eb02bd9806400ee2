/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Follower: a thread beside each worker that keeps copies (standby.h). Stateful task number i
 * belongs to follower i modulo `workers`. It has a plain read_committed reader, and neither a group
 * nor a producer. It never fetches offsets, takes over, runs an operator or writes to the broker.
 *
 *            not wanted            R1, R2             R6, R7
 *   (none) -------------> OPENING -------> FETCHING --------> RESTORING, for ever
 *      ^                     ^                                   |  |
 *      |                     +------- R6 has failed, or an error +  |
 *      +------------------ wanted: hand the store over -------------+
 *
 * These are the steps of a worker's recovery, with the same code and in the task's own directory.
 * FETCHING asks only for the range of the changelog. Like a worker, a follower is deterministic.
 */
#ifndef LEAT_ENGINE_RECOVERY_FOLLOWER_H
#define LEAT_ENGINE_RECOVERY_FOLLOWER_H

#include "engine/environment.h"

/** Runs until a stop is requested, or until the disk is full. `options->recorder` is its own. */
enum status follower_run(const struct worker_options *options, struct error *error);

#endif
