/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reset: lets an application start again with empty state. One OffsetCommit request sets the
 * offsets of the sources to the target, and those of the repartitions to their ends, with the
 * offset metadata METADATA_RESET. The next start empties the state of each task that finds this
 * mark. So all offsets move or none, and nothing is left to do on other machines. Only the state
 * of earlier files is deleted before that request (reset_leftovers.h).
 *
 * The plan makes the checks of the next run, and warns of what is lost (reset_warnings.h).
 *
 * The reset of one sink sets the offsets of that sink's group instead, and changes nothing else.
 */
#ifndef LEAT_ADMIN_RESET_H
#define LEAT_ADMIN_RESET_H

#include "admin/reset_moves.h"

/** STATUS_BAD_CONFIG: there is no such sink, or its group does not hold its positions. */
enum status reset_find_sink(const struct program *program, const char *name,
                            const struct config_sink **sink, struct error *error);
/** Finds the new offsets, and changes nothing. It fails if the next run would refuse the file.
 *  reset_finish is due in any case. */
enum status reset_plan(struct reset *reset, const struct program *program, struct broker *broker,
                       struct reset_target to, struct error *error);
/** Commits them as soon as the group is empty. Fails with ERROR_NOT_OWNER if it does not empty. */
enum status reset_execute(struct reset *reset, struct error *error);

#endif
