/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Since 0.7.0, `by` gives equal values one key. Whether that changes a key of a job depends on its
 * data, so a task whose offsets lack the mark of meanings.h looks at the keys in its stores.
 */
#ifndef LEAT_ENGINE_STORED_KEYS_H
#define LEAT_ENGINE_STORED_KEYS_H

#include "task/task.h"

/** Returns STATUS_BAD_CONFIG at a key that `by` would no longer give. The store is open. */
enum status stored_keys_check(struct task *task, struct error *error);

#endif
