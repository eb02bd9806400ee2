/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/assignment.h"

#include "base/log.h"
#include "broker/member_file.h"
#include "task/time/closing.h"

#include <inttypes.h>
#include <stdlib.h>

struct assignment {
    struct environment *env;
    struct consumer *consumer;
    enum membership membership;
    bool stale, resumed;
    struct assigned_task *tasks;
    int counts[TASK_STATE_COUNT];
    uint64_t changes;
};

#define TO(state) (1U << (state))

struct assignment *assignment_create(struct environment *env)
{
    struct assignment *assignment = memory_allocate(sizeof *assignment);
    assignment->env = env;
    return assignment;
}

void assignment_destroy(struct assignment *assignment)
{
    ensure(assignment->tasks == NULL);
    consumer_close(assignment->consumer);
    free(assignment);
}

/* ---- Membership ---- */

void assignment_set_membership(struct assignment *assignment, enum membership membership)
{
    /* MEMBERSHIP_NONE may follow anything, because a new consumer begins with nothing. */
    static const unsigned legal[MEMBERSHIP_COUNT] = {
        [MEMBERSHIP_NONE] = TO(MEMBERSHIP_OFFERED),
        [MEMBERSHIP_OFFERED] = TO(MEMBERSHIP_OWNED) | TO(MEMBERSHIP_REVOKED) | TO(MEMBERSHIP_LOST),
        [MEMBERSHIP_OWNED] = TO(MEMBERSHIP_OWNED) | TO(MEMBERSHIP_REVOKED) | TO(MEMBERSHIP_LOST),
        [MEMBERSHIP_REVOKED] = TO(MEMBERSHIP_LOST),
    };
    ensure(membership == MEMBERSHIP_NONE || (legal[assignment->membership] & TO(membership)));
    assignment->membership = membership;
    assignment->resumed &= membership != MEMBERSHIP_NONE;
    if (membership != MEMBERSHIP_REVOKED && membership != MEMBERSHIP_LOST) {
        assignment->stale = membership == MEMBERSHIP_OFFERED;
    }
    recorder_set_state(assignment->env->recorder,
                       membership == MEMBERSHIP_OWNED ? THREAD_RUNNING : THREAD_WAITING);
}

char *assignment_member_name(const struct assignment *assignment)
{
    const struct environment *env = assignment->env;
    return memory_format("%s-%" PRIu32, env->config->instance, env->options.index);
}

/* A static member (KIP-345) that restarts gets its partitions back without a rebalance. */
enum status assignment_join(struct assignment *assignment, const char *placement_topic,
                            bool offers_roundrobin, struct error *error)
{
    const struct environment *env = assignment->env;
    consumer_close(assignment->consumer);
    assignment->consumer = NULL;
    assignment_set_membership(assignment, MEMBERSHIP_NONE);

    AUTO_FREE const char **topics = memory_allocate((env->graph->topic_count + 1) * sizeof *topics);
    AUTO_FREE char *instance_id = assignment_member_name(assignment);
    const struct config *config = env->config;
    AUTO_FREE char *member_file = member_file_path(config->state.directory, config->application,
                                                   config->application, instance_id);
    struct consumer_options options = {
        .group = env->config->application,
        .member_file = config->broker.static_membership ? member_file : NULL,
        .instance_id = env->config->broker.static_membership ? instance_id : NULL,
        .topics = topics,
        .offers_roundrobin = offers_roundrobin,
    };
    for (uint32_t s = 0; s < env->graph->sub_topology_count; s++) {
        const struct graph_sub_topology *sub = &env->graph->sub_topologies[s];
        for (uint32_t i = 0; i < sub->input_count; i++) {
            topics[options.topic_count++] = env->graph->topics[sub->inputs[i]].name;
            options.partition_count += env->options.topics[sub->inputs[i]].partition_count;
        }
    }
    if (placement_topic != NULL) {
        topics[options.topic_count++] = placement_topic;
    }
    return consumer_open(env->broker, &options, &assignment->consumer, error);
}

enum status assignment_read(struct assignment *assignment, struct error *error)
{
    consumer_close(assignment->consumer);
    assignment->consumer = NULL;
    assignment_set_membership(assignment, MEMBERSHIP_NONE);
    assignment_set_membership(assignment, MEMBERSHIP_OFFERED);
    return consumer_open(assignment->env->broker, &(struct consumer_options){0},
                         &assignment->consumer, error);
}

void assignment_leave(struct assignment *assignment)
{
    consumer_leave(assignment->consumer);
    assignment->consumer = NULL;
    assignment_set_membership(assignment, MEMBERSHIP_NONE);
}

struct consumer *assignment_consumer(const struct assignment *assignment)
{
    return assignment->consumer;
}

enum membership assignment_membership(const struct assignment *assignment)
{
    return assignment->membership;
}

bool assignment_is_owned(const struct assignment *assignment)
{
    return assignment->membership != MEMBERSHIP_REVOKED &&
           assignment->membership != MEMBERSHIP_LOST && consumer_owns(assignment->consumer);
}

enum status assignment_accept(struct assignment *assignment,
                              const struct consumer_assignment *partitions, size_t count,
                              struct error *error)
{
    ensure(assignment->membership != MEMBERSHIP_LOST);
    TRY(consumer_assign(assignment->consumer, partitions, count, error));
    assignment_set_membership(assignment, MEMBERSHIP_OWNED);
    return STATUS_OK;
}

enum status assignment_release(struct assignment *assignment, struct error *error)
{
    TRY(consumer_unassign(assignment->consumer, error));
    assignment_set_membership(assignment, MEMBERSHIP_NONE);
    return STATUS_OK;
}

bool assignment_resume(struct assignment *assignment)
{
    if (consumer_resume(assignment->consumer)) {
        assignment_set_membership(assignment, MEMBERSHIP_OFFERED);
        assignment->resumed = true;
    }
    return assignment->resumed;
}

bool assignment_is_resumed(const struct assignment *assignment)
{
    return assignment->resumed;
}

void assignment_mark_stale(struct assignment *assignment)
{
    assignment->stale = assignment->membership != MEMBERSHIP_NONE;
}

bool assignment_is_stale(const struct assignment *assignment)
{
    return assignment->stale;
}

/* ---- Tasks ---- */

struct assigned_task *assignment_add(struct assignment *assignment, uint32_t sub_topology,
                                     int32_t partition, const int32_t *partitions)
{
    struct environment *env = assignment->env;
    struct assigned_task *assigned = memory_allocate(sizeof *assigned);
    assigned->task =
        task_create(env->options.program, sub_topology, partition, partitions, env->meters);
    task_set_closing(assigned->task, env->options.close_windows);
    assigned->metrics = recorder_task(env->recorder, sub_topology, partition);
    assigned->next = assignment->tasks;
    assignment->tasks = assigned;
    assignment->counts[TASK_OPENING] += 1;
    assignment->changes += 1;
    return assigned;
}

void assignment_remove(struct assignment *assignment, struct assigned_task *assigned)
{
    ensure(!assigned->in_transaction);
    struct assigned_task **link = &assignment->tasks;
    while (*link != assigned) {
        link = &(*link)->next;
    }
    *link = assigned->next;
    assignment->counts[assigned->state] -= 1;
    assignment->changes += 1;
    gauge_set(&assigned->metrics->phase, PHASE_UNASSIGNED);
    task_destroy(assigned->task);
    free(assigned);
}

const char *task_state_name(enum task_state state)
{
    static const char *const names[TASK_STATE_COUNT] = {"opening", "fetching", "restoring",
                                                        "ready",   "running",  "suspended"};
    return names[state];
}

void assignment_set_state(struct assignment *assignment, struct assigned_task *assigned,
                          enum task_state state)
{
    /* After a failure, a task in any state goes back to TASK_OPENING or TASK_FETCHING. */
    static const unsigned legal[TASK_STATE_COUNT] = {
        [TASK_FETCHING] =
            TO(TASK_RESTORING) | TO(TASK_READY) | TO(TASK_RUNNING) | TO(TASK_SUSPENDED),
        [TASK_RESTORING] = TO(TASK_READY) | TO(TASK_SUSPENDED),
        [TASK_READY] = TO(TASK_RUNNING),
        [TASK_RUNNING] = TO(TASK_SUSPENDED),
    };
    ensure(state <= TASK_FETCHING || (legal[assigned->state] & TO(state)));
    log_debug("task", "%s -> %s task=%s", task_state_name(assigned->state), task_state_name(state),
              assigned->task->name);
    assignment->counts[assigned->state] -= 1;
    assignment->counts[state] += 1;
    assignment->changes += 1;
    assigned->state = state;
    if (state != TASK_FETCHING && state != TASK_SUSPENDED) {
        assigned->is_restored = state == TASK_READY || state == TASK_RUNNING;
    }
    gauge_set(&assigned->metrics->phase, state == TASK_RUNNING     ? PHASE_RUNNING
                                         : state == TASK_RESTORING ? PHASE_RESTORING
                                                                   : PHASE_WAITING);
}

struct assigned_task *assignment_tasks(const struct assignment *assignment)
{
    return assignment->tasks;
}

uint64_t assignment_changes(const struct assignment *assignment)
{
    return assignment->changes;
}

bool assignment_has(const struct assignment *assignment, enum task_state state)
{
    return assignment->counts[state] > 0;
}

bool assignment_needs_recovery(const struct assignment *assignment)
{
    const int *counts = assignment->counts;
    return (assignment->stale | counts[TASK_OPENING] | counts[TASK_FETCHING] |
            counts[TASK_RESTORING] | counts[TASK_READY]) != 0;
}
