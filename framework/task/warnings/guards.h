/* SPDX-License-Identifier: Apache-2.0 */
/* Names mistakes in a plugin's code that would otherwise give wrong results in silence. */
#ifndef LEAT_TASK_WARNINGS_GUARDS_H
#define LEAT_TASK_WARNINGS_GUARDS_H

#include "task/task.h"

/** Returns whether the instance may make a call of leat/operator.h that keyed operators have no use
 *  for, and fails the task if not. `instead` names what they use. */
bool instance_may_call(struct instance *instance, const char *call, const char *instead);
/** A keyed operator uses this in place of a timer of the wall clock. */
#define GUARDS_CLOCK_TIMER "leat_key_clock_timer and .clock = true"
/** Fails the work with `status` if a callback that has set `fail_text` and returned LEAT_OK has
 *  ignored a failure. */
enum status instance_fail_if_ignored(struct instance *instance, enum status status);
/** Warns if bytes that are being stored hold an address. Call it only if the instance's
 *  loans are exact. */
void instance_warn_of_stored_pointer(struct instance *instance, const void *data, size_t size);
/** Implements `note_field` of leat_host. Release instance->fields with free. */
void guards_note_field(leat_context *context, const char *name, bool found);

#endif
