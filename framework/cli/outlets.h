/* SPDX-License-Identifier: Apache-2.0 */
/* Outlets: the writers of all sinks that an outlet writes, as companions of a run. */
#ifndef LEAT_CLI_OUTLETS_H
#define LEAT_CLI_OUTLETS_H

#include "engine/runtime.h"
#include "outlet/writer.h"

struct outlets {
    struct board_others others; /* first: what they add to the board */
    struct writer_report *reports;
    struct companion *companions; /* one a report */
    size_t count;
};

/** Makes the reports, which are there before the run and after it. */
void outlets_init(struct outlets *outlets, const struct program *program);
void outlets_finish(struct outlets *outlets);
/** Makes the writers, for one run. */
void outlets_open(struct outlets *outlets, const struct program *program, struct broker *broker,
                  enum continue_from from);
void outlets_close(struct outlets *outlets);

#endif
