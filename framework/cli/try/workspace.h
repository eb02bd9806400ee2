/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Workspace: the private directory of `topology try`, for its broker and its state. A child process
 * removes it when this one ends, so a plugin that crashes leaves nothing behind either.
 */
#ifndef LEAT_CLI_TRY_WORKSPACE_H
#define LEAT_CLI_TRY_WORKSPACE_H

#include "base/status.h"

/** Once, before any thread is started. The path lives until workspace_close. */
enum status workspace_open(const char **directory, struct error *error);
/** Returns when the directory is gone. It may be called without workspace_open. */
void workspace_close(void);
/** SIGINT and SIGTERM now call workspace_stop. Call it again after a run, which takes them. */
void workspace_take_signals(void);
/** Says that `topology try` was stopped, removes the directory and exits with code 1. */
_Noreturn void workspace_stop(void);

#endif
