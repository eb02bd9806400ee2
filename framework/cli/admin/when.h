/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the place in time at which sources begin, for `reset --to` and `import --sources`. */
#ifndef LEAT_CLI_WHEN_H
#define LEAT_CLI_WHEN_H

#include "admin/reset_moves.h"
#include "cli/cli.h"

/** Reads `when`, a value of the option. NULL is refused. Returns EXIT_DONE, or EXIT_USAGE
 *  after a message. */
int when_read(const struct command_line *line, const char *option, const char *when,
              struct reset_target *to);

#endif
