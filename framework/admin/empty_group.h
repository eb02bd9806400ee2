/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Waits until a consumer group has no members. A static member (KIP-345) that has stopped, and any
 * member that was killed, stays in the group until its session times out. Unless it ran on this
 * machine, it looks like one that runs.
 */
#ifndef LEAT_ADMIN_EMPTY_GROUP_H
#define LEAT_ADMIN_EMPTY_GROUP_H

#include "admin/admin.h"
#include "admin/positions.h"

/** The instance directories that a command has locked, so that their processes cannot start again.
 *  It begins as {0}. */
struct instance_locks {
    struct directory **items;
    size_t count;
};

void instance_locks_finish(struct instance_locks *locks);
/** Locks each instance in the state directory of an application, or fails with ERROR_NOT_OWNER. */
enum status instance_locks_take_all(struct instance_locks *locks, const char *directory,
                                    struct error *error);

/** What is to be done once the group is empty. `run` may be NULL. It is repeated after
 *  STATUS_RETRY, and if the broker says that the group has members again. */
struct empty_group_action {
    enum status (*run)(void *self, struct error *error);
    void *self;
};

/** Waits for `positions->group`, and fails with ERROR_NOT_OWNER if it does not empty. */
enum status empty_group_await(struct positions *positions, struct clock *clock,
                              struct instance_locks *locks, struct empty_group_action action,
                              struct error *error);
/** Waits for the job's group, and for that of each database sink. */
enum status empty_groups_await(const struct admin *admin, struct instance_locks *locks,
                               struct error *error);

#endif
