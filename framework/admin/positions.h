/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Positions: where an application stands in each partition that it reads, and who reads it, whether
 * it runs or not. `lag` prints it, `reset` begins from it.
 */
#ifndef LEAT_ADMIN_POSITIONS_H
#define LEAT_ADMIN_POSITIONS_H

#include "base/arena.h"
#include "broker/broker.h"
#include "task/program.h"

struct position {
    const struct graph_topic *topic;
    const char *node;  /* that reads it */
    const char *group; /* that commits: of the application, or of a sink that an outlet writes */
    int32_t partition; /* -1: a repartition that no start has made yet, and nothing else is known */
    int64_t committed; /* or BROKER_NO_OFFSET */
    int64_t end;       /* of what is committed in the log */
    int64_t lag;       /* from the one to the other; -1 = nothing was ever committed */
    int64_t oldest_ms; /* timestamp of the first unread record; -1 = none is known */
    const char *owner; /* the instance that committed last; NULL = not known */
    const char *instance; /* that reads it now; NULL = nobody */
    bool looked;          /* positions_look has had an answer */
};

struct positions {
    const struct config *config;
    const struct program *program;
    struct broker *broker;
    struct arena arena;
    bool outlets;           /* of sinks that outlets write, too */
    struct position *items; /* by group, node in the order of the file, and partition */
    size_t count;
    const struct broker_member *members; /* of the application's group */
    size_t member_count;
};

/** Asks the broker. `outlets` adds the groups of database sinks. STATUS_FATAL/ERROR_NO_TOPIC: a
 * source does not exist. positions_close is due in any case. */
enum status positions_open(const struct program *program, struct broker *broker, bool outlets,
                           struct positions *positions, struct error *error);
void positions_close(struct positions *positions);
/** Asks again who is in the groups. */
enum status positions_members(struct positions *positions, struct error *error);
/** Names those who are in the group: "a, b". */
void positions_names(struct positions *positions, struct buffer *names);
/** Fetches the first unread record of each partition that has one, or of `all`. Where only ends of
 * transactions are left, the lag becomes 0. STATUS_FATAL/ERROR_DENIED: this user may not read one
 * of these topics. */
enum status positions_look(struct positions *positions, bool all, struct error *error);

#endif
