/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Provides functions to an operator that interrupts its own callbacks when they run too long, as
 * the Python operators do. record/extensions/call_limit.h is the operator's side.
 */
#ifndef LEAT_TASK_CALL_LIMIT_H
#define LEAT_TASK_CALL_LIMIT_H

#include "record/extensions/call_limit.h"

extern const struct leat_call_limit call_limit_extension;

/** Records that a signal has asked the process to stop. */
void call_limit_note_stop(void);

#endif
