/* SPDX-License-Identifier: Apache-2.0 */
/* Shows how far an export or an import is: as a bar on a terminal, and else in the log. */
#ifndef LEAT_CLI_ADMIN_PROGRESS_H
#define LEAT_CLI_ADMIN_PROGRESS_H

#include "admin/admin.h"
#include "cli/cli.h"

struct admin_progress {
    const char *command;
    int64_t logged_ms;
};

/** Returns the job as the commands of admin/ take it. `progress` must outlive the result. */
struct admin admin_progress_begin(struct admin_progress *progress, const char *command,
                                  const struct command_job *job);

#endif
