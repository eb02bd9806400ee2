/* SPDX-License-Identifier: Apache-2.0 */
/* State save: copies the stores of tasks, so that an instance can go on from the copies. */
#ifndef LEAT_CLI_STATE_SAVE_H
#define LEAT_CLI_STATE_SAVE_H

#include "cli/cli.h"
#include "cli/stores/state_tasks.h"

/** `state FILE save DIR [--as INSTANCE]`: the exit code. */
int state_save(const struct command_line *line, const struct config *config,
               const struct state_tasks *tasks);

#endif
