/* SPDX-License-Identifier: Apache-2.0 */
/* `produce --resume` writes each record of files or of a command once, however often it starts. */
#ifndef LEAT_CLI_RESUME_RESUME_H
#define LEAT_CLI_RESUME_RESUME_H

#include "cli/cli.h"
#include "cli/input/reader.h"
#include "cli/topics/produce_target.h"

/** Checks --resume and --command against the rest of the line. Returns an exit code. */
int resume_check_usage(const struct command_line *line, size_t first_input);
/** The name in each of `inputs` is the path of a file. With a `command`, the only input says how
 *  its output is read. ERROR_FENCED: another process has taken over the name. */
enum status resume_run(struct produce_target *target, const char *name, const char *command,
                       const struct reader_options *inputs, size_t input_count,
                       struct error *error);

#endif
