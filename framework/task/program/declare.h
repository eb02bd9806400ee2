/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements the leat_declare_ functions of leat/operator.h, by which an operator describes its
 * inputs, outputs, state and use of time in its init callback. The calls are checked in every init.
 * They are recorded in program->declaring only in the *dry run*: an init without data, from which
 * Leat plans the job (dry_run.h).
 */
#ifndef LEAT_TASK_PROGRAM_DECLARE_H
#define LEAT_TASK_PROGRAM_DECLARE_H

#include "record/extensions/fields.h"
#include "record/extensions/upgrade.h"
#include "topology/declared.h"

void declare_time(leat_context *context, leat_time_use use, uint32_t port);
void declare_input(leat_context *context, uint32_t input, uint32_t flags, int64_t grace_ms);
void declare_output(leat_context *context, uint32_t output, uint32_t flags, int64_t delay_ms);
void declare_flags(leat_context *context, uint32_t flags);
void declare_note(leat_context *context, const char *text);
void declare_reader(leat_context *context,
                    leat_status (*read)(void *, leat_context *, leat_bytes, leat_bytes));
void declare_split(leat_context *context, leat_find_key_fn *find_key);
void declare_state(leat_context *context, uint32_t signature, const uint32_t *older,
                   uint32_t older_count);
/** Declares that the operator is keyed (leat/keyed.h), and the signature of its state. */
void declare_keyed(leat_context *context);
/** Returns the signature of a build of a keyed operator that declares none itself. */
uint32_t declare_keyed_signature(const struct plugin *plugin, uint32_t format, uint32_t size);

/** These offer further declarations to the operators that come with Leat (record/extensions/). */
extern const struct leat_parts declare_parts;
extern const struct leat_upgrade declare_upgrade;
extern const struct leat_fields declare_fields;
extern const struct leat_timer_roles_extension declare_timer_roles;

#endif
