/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the output of --command: records in the format json, and lines that give a position. */
#ifndef LEAT_CLI_RESUME_FROM_COMMAND_H
#define LEAT_CLI_RESUME_FROM_COMMAND_H

#include "cli/input/reader.h"
#include "cli/resume/loader.h"

/** Runs the command from the committed position until it ends, or until a signal asks to stop. */
enum status from_command(struct loader *loader, const char *command,
                         const struct reader_options *reading, struct error *error);
/** The committed position, or "". It is valid until the next commit or start. */
const char *from_command_position(const struct loader *loader);

#endif
