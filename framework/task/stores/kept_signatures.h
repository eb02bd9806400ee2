/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The former signatures of a node whose state `run --keep-state` has accepted. `aggregate` writes
 * its signature into each stored value and into its partials, and these are not written again.
 *
 * In the task's store, FORMAT_TABLE has the key "=kept/NODE/SIGNATURE" for each, with 8 hex digits.
 */
#ifndef LEAT_TASK_KEPT_SIGNATURES_H
#define LEAT_TASK_KEPT_SIGNATURES_H

#include "task/task.h"

/** These take a signature in its stored form, and the name of a node of the file. */
enum status kept_signatures_add(struct task *task, const char *node, uint32_t signature,
                                struct error *error);
bool kept_signatures_have(struct task *task, const char *node, uint32_t signature);

#endif
