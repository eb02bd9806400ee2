/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reset warnings: what a planned reset would lose, and what it would leave undone.
 *
 * The numbers are differences of offsets. Transaction markers and compacted records have offsets
 * too, so each number is an upper bound.
 */
#ifndef LEAT_ADMIN_RESET_WARNINGS_H
#define LEAT_ADMIN_RESET_WARNINGS_H

#include "admin/reset_moves.h"

/** Logs a warning, and adds it to reset->warnings. */
void reset_warn(struct reset *reset, const char *format, ...) __attribute__((format(printf, 2, 3)));
/** Warns of all that the plan shows, and sets reset->loss. It changes nothing on the broker. */
void reset_warn_of_losses(struct reset *reset);
/** Returns the warning for a job with emit "commit" whose state goes back, or NULL for another job.
 * The caller frees it. */
char *reset_merged_updates_warning(const struct graph *graph);

#endif
