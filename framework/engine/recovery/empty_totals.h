/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Empty totals: an aggregate with `lasting_key` has a row for that key even if no record ever
 * reaches it, such as a count of 0. So the claim of the key's task stores a continuation while the
 * node has no state, and that writes the row before any other work.
 *
 * A node that each record of its sources reaches needs this only if those sources are empty.
 */
#ifndef LEAT_ENGINE_RECOVERY_EMPTY_TOTALS_H
#define LEAT_ENGINE_RECOVERY_EMPTY_TOTALS_H

#include "engine/inputs.h"

/** Call this as a part of the task's claim. Errors are those of the store and of the broker. */
enum status empty_totals_store(const struct environment *env, struct task *task,
                               struct error *error);

#endif
