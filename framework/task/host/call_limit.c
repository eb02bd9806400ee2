/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Supports an operator that watches the duration of its callbacks from another thread. The operator
 * gets the job's `callback_timeout`, a way to log, and whether the process is stopping.
 */
#include "task/host/call_limit.h"

#include "base/log.h"
#include "base/watchdog.h"
#include "task/task.h"

static int64_t timeout_ms(leat_context *context)
{
    return context->instance->task->program->config->callback_timeout_ms;
}

static void warn(const char *text)
{
    log_warn("task", "%s", text);
}

const struct leat_call_limit call_limit_extension = {timeout_ms, warn, watchdog_is_stopping};
