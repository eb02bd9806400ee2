/* SPDX-License-Identifier: Apache-2.0 */
/* Outlets: the writers of all sinks that a sink plugin writes, as companions of a run. */
#ifndef LEAT_CLI_OUTLETS_H
#define LEAT_CLI_OUTLETS_H

#include "engine/runtime.h"
#include "outlet/writer.h"

/** Makes the writers for one run, and sets them as the companions of `run`. */
void outlets_open(struct runtime_options *run, const struct program *program,
                  struct broker *broker);
void outlets_close(struct runtime_options *run);

#endif
