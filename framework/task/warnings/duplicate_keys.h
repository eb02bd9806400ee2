/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fails a run with --until-end if several rows of a table still have one primary key.
 *
 * While rows move, two may share a key for a moment, so only the end can tell. The run fails after
 * its threads have ended, when the sinks have written all other rows.
 */
#ifndef LEAT_TASK_WARNINGS_DUPLICATE_KEYS_H
#define LEAT_TASK_WARNINGS_DUPLICATE_KEYS_H

#include "task/task.h"

/** Returns what `duplicate_keys` of the program holds. Free it with free. */
struct duplicate_keys *duplicate_keys_create(void);
/** Looks for such a key in a task that has read all its input. Any thread may call it. */
enum status duplicate_keys_note(const struct task *task, struct error *error);
/** Returns the error of the first key that was noted. Call it when all tasks have ended. */
enum status duplicate_keys_refuse(const struct program *program, struct error *error);

#endif
