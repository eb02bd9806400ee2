/* SPDX-License-Identifier: Apache-2.0 */
/* Call limit: the host's side of record/extensions/call_limit.h. */
#ifndef LEAT_TASK_CALL_LIMIT_H
#define LEAT_TASK_CALL_LIMIT_H

#include "record/extensions/call_limit.h"

extern const struct leat_call_limit call_limit_extension;

/** A signal has asked the process to stop. */
void call_limit_note_stop(void);

#endif
