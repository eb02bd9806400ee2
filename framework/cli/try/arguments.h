/* SPDX-License-Identifier: Apache-2.0 */
/* Arguments: which file and which key the command line of `try` gives to which source. */
#ifndef LEAT_CLI_TRY_ARGUMENTS_H
#define LEAT_CLI_TRY_ARGUMENTS_H

#include "cli/cli.h"
#include "cli/try/sample.h"

/** Fills `files`, which the caller frees, `last` and `keep_order`. Returns an exit code. */
int arguments_read_sample(const struct command_line *line, const struct config *config,
                          struct sample *sample);

#endif
