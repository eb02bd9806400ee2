/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Supports operators that interrupt their own callbacks from a watchdog thread, as the Python
 * operators do. Such an operator needs three things from the host: the job's `callback_timeout`, a
 * way to log from that thread, and whether the process has been asked to stop.
 */
#ifndef LEAT_TASK_HOST_CALL_LIMIT_H
#define LEAT_TASK_HOST_CALL_LIMIT_H

#include "record/extensions/call_limit.h"

/** The table of those three functions. An operator asks the host for it by the name
 *  LEAT_CALL_LIMIT. It is internal to the shipped operators, and no part of the plugin ABI. */
extern const struct leat_call_limit call_limit_extension;

#endif
