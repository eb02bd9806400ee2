/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which messages fail `check --strict`. A message that was added after a release passes if
 * the job may be right, so that scripts for that release go on.
 */
#ifndef LEAT_CLI_CHECK_STRICT_H
#define LEAT_CLI_CHECK_STRICT_H

#include "task/program.h"

#include <jansson.h>

/** Appends the program's raised warnings and notes that fail, as they are shown. */
void strict_add_failures(const struct program *program, json_t *failures);
/** Prints the beginning of each failure to stderr, which has the whole texts already. */
void strict_print_failures(const json_t *failures);

#endif
