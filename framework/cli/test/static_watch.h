/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of a user's operator whose callbacks change a static variable during a step of a case. */
#ifndef LEAT_CLI_STATIC_WATCH_H
#define LEAT_CLI_STATIC_WATCH_H

#include "task/program.h"

/** A zeroed one watches nothing. */
struct static_watch {
    const struct program *program;
    struct statics **operators; /* An element is NULL if that operator is not watched. */
    size_t count;
};

void static_watch_init(struct static_watch *watch, const struct program *program);
void static_watch_finish(struct static_watch *watch);
void static_watch_begin_step(const struct static_watch *watch);
void static_watch_end_step(const struct static_watch *watch);

#endif
