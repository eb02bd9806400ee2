/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_CLI_DESCRIBE_H
#define LEAT_CLI_DESCRIBE_H

#include "base/bytes.h"
#include "task/program.h"

#include <jansson.h>

/** Appends what a program consists of to `text`, and returns the same as JSON. */
json_t *describe_program(const struct program *program, struct buffer *text);
/** The notes of the plan, as an array of lines. */
json_t *describe_notes(const struct program *program);
/** A JSON string, also of a text that is no UTF-8, such as the name of a file. */
json_t *describe_text(const char *text);

#endif
