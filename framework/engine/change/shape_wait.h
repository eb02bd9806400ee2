/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shape wait: takes a process from its topology file to the point where its workers may join the
 * group. The file's compatibility is checked first. If its shape is not the current one (shape.h),
 * the process waits until the group is empty or that shape has become current, and checks again.
 * Only then are topics created. If only this instance's former members are left in the group, they
 * are removed (former_members.h).
 */
#ifndef LEAT_ENGINE_SHAPE_WAIT_H
#define LEAT_ENGINE_SHAPE_WAIT_H

#include "engine/prepare.h"

struct shape_wait {
    const struct program *program;
    struct broker *broker;
    struct clock *clock;
    struct metrics *metrics; /* It shows how many instances are waited for; may be NULL. */
    bool until_end;          /* The wait is limited, and the ends of the sources are noted. */
    enum continue_from continue_from;
    /** Sleeps so long. False ends the wait, with STATUS_RETRY/ERROR_STOPPED. */
    bool (*pause)(void *self, int64_t ms);
    void *self;
};

/** Waits until the workers may join, and prepares the topics. No worker of this instance may run
 *  meanwhile. `topics` begins as {0}, and is to be finished in any case. Errors are those of
 *  prepare.h, and with `until_end` ERROR_NOT_OWNER. */
enum status shape_wait_and_prepare(const struct shape_wait *wait, struct prepared_topics *topics,
                                   struct error *error);

#endif
