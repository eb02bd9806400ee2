/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Delays the start of a process while other instances of the job run an incompatible version of the
 * topology file. Versions are compared by *shape*, a hash of the file's inputs and stateful nodes.
 *
 * The file is first checked against the stored state. If the latest committed offsets name another
 * shape, the process waits until the consumer group is empty or commits the file's shape, and
 * checks again. Only then are topics created. Static members that an earlier process of this
 * instance has left behind are removed, if the group has no other members
 * (former_members.h).
 */
#ifndef LEAT_ENGINE_SHAPE_WAIT_H
#define LEAT_ENGINE_SHAPE_WAIT_H

#include "engine/setup/prepare.h"

struct shape_wait {
    const struct program *program;
    struct broker *broker;
    struct clock *clock;
    struct metrics *metrics; /* If not NULL, this gets the number of instances waited for. */
    bool until_end;          /* --until-end limits the wait and reads the sources' end offsets. */
    enum continue_from continue_from; /* This is the value of --continue-from. */
    /** Sleeps for `ms`. Returning false ends the wait, with STATUS_RETRY/ERROR_STOPPED. */
    bool (*pause)(void *self, int64_t ms);
    void *self;
    struct continuation *continuation; /* It tells of --accept-loss, and may be NULL. */
    bool checks_outputs;  /* The first start of a job makes the check of output_keys.h. */
    bool is_new_instance; /* Its directory shows no earlier start. */
    /** Makes further checks once the topics exist. It is repeated too, and may be NULL. */
    enum status (*check)(void *self, struct prepared_topics *topics, struct error *error);
};

/** Waits until the workers may join the consumer group, and prepares the topics. No worker of this
 *  instance may run meanwhile. The caller zeroes `topics` first, and frees its contents even after
 *  a failure. Errors are those of prepare.h, and ERROR_NOT_OWNER if `until_end` is set and the
 *  other version still runs shortly after the session timeout. */
enum status shape_wait_and_prepare(const struct shape_wait *wait, struct prepared_topics *topics,
                                   struct error *error);

#endif
