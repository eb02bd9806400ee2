/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chosen offset: where an input goes on under --continue-from. An offset from which the task could
 * not run is refused, and a warning counts the records that the choice skips or repeats.
 */
#ifndef LEAT_ENGINE_RECOVERY_CHOSEN_OFFSET_H
#define LEAT_ENGINE_RECOVERY_CHOSEN_OFFSET_H

#include "engine/inputs.h"
#include "engine/stores/changelog.h"

/** Moves the input, and commits nothing. `state` is the last commit marker of the chosen state, or
 *  NULL for the empty one. ERROR_MISMATCH: the log no longer has the offset. */
enum status chosen_offset_apply(const struct environment *env, const struct input *input,
                                const struct commit_marker *state, struct error *error);

#endif
