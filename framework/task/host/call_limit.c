/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Supports an operator that watches the duration of its callbacks from another thread. The operator
 * gets the job's `callback_timeout`, a way to log, and whether the process is stopping.
 */
#include "task/host/call_limit.h"

#include "base/log.h"
#include "task/task.h"

#include <signal.h>
#include <stdatomic.h>

static atomic_bool stop_was_asked;

static int64_t timeout_ms(leat_context *context)
{
    return context->instance->task->program->config->callback_timeout_ms;
}

static void warn(const char *text)
{
    log_warn("task", "%s", text);
}

/* Returns whether SIGINT or SIGTERM has arrived, even if no thread has handled it yet. */
static bool is_stopping(void)
{
    sigset_t pending;
    ensure(sigpending(&pending) == 0);
    return sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1 ||
           atomic_load(&stop_was_asked);
}

const struct leat_call_limit call_limit_extension = {timeout_ms, warn, is_stopping};

void call_limit_note_stop(void)
{
    atomic_store(&stop_was_asked, true);
}
