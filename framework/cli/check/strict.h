/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the messages that fail `check --strict`. */
#ifndef LEAT_CLI_CHECK_STRICT_H
#define LEAT_CLI_CHECK_STRICT_H

#include "task/program.h"

#include <jansson.h>

/** Appends the program's raised warnings and the notes of its plan, as they are shown. */
void strict_add_failures(const struct program *program, json_t *failures);
/** Prints the beginning of each failure to stderr, which has the whole texts already. */
void strict_print_failures(const json_t *failures);

#endif
