/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which standby copies an instance keeps if state.standby is a number. Each instance computes that
 * from the placement table, and no result depends on it: a missing copy costs a restore.
 *
 * The first worker chooses for its process. For the others, and with "none" or "all", these
 * functions do nothing.
 */
#ifndef LEAT_ENGINE_RECOVERY_COPY_CHOICE_H
#define LEAT_ENGINE_RECOVERY_COPY_CHOICE_H

#include "engine/environment.h"
#include "engine/placement/table.h"

/** Chooses by the table of the worker's generation. */
void copy_choice_adopt(const struct environment *env, const struct placement_table *table);
/** Chooses the tasks and copies that the instance would get if it joined now. False: the broker has
 * not answered, and the choice is unchanged. */
bool copy_choice_guess(struct environment *env);

#endif
