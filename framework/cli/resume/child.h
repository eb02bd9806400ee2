/* SPDX-License-Identifier: Apache-2.0 */
/* The process of --command. It and its children end with Leat, even if Leat gets SIGKILL. */
#ifndef LEAT_CLI_RESUME_CHILD_H
#define LEAT_CLI_RESUME_CHILD_H

#include "base/status.h"

#include <stdbool.h>

struct child;

/** Runs the command in /bin/sh with LEAT_POSITION. The caller closes it even after an error. */
enum status child_open(const char *command, const char *position, struct child **opened,
                       struct error *error);
/** Ends what is left of it: by the end of its input, then by SIGTERM, and at last by SIGKILL. */
void child_close(struct child *child);
/** The descriptor of its standard output. */
int child_output(const struct child *child);
/** Sends the position as a line, and never waits. While the pipe is full, only the newest is
 *  kept. */
void child_acknowledge(struct child *child, const char *position);
/** Sends what the pipe had no space for. With `last`, the input is closed once all is sent. */
void child_flush(struct child *child, bool last);
/** Waits at most `timeout_ms` for its end. */
bool child_has_ended(struct child *child, int timeout_ms);
/** After its end: an error unless the exit code was 0. */
enum status child_outcome(const struct child *child, struct error *error);

#endif
