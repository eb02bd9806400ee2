/* SPDX-License-Identifier: Apache-2.0 */
/* Calls a keyed operator's `upgrade` for a key that was stored with a lower `state_format`. */
#ifndef LEAT_TASK_KEYED_UPGRADE_H
#define LEAT_TASK_KEYED_UPGRADE_H

#include "task/keyed/self.h"

/** Upgrades the loaded key, which needs that. Returns false if it has failed the run. */
bool upgrade_key(struct keyed *keyed);

#endif
