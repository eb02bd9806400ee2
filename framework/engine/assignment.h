/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Assignment: the worker's membership in the consumer group, and the tasks that it holds.
 *
 *   task           one partition of a sub-topology: that partition of each of its input topics, its
 *                  operators and its state store. task/task.h runs the operators.
 *   assigned task  a task that the group has given to this worker, with what each module of the
 *                  engine keeps about it
 *
 * Rebalances are eager: the group revokes all partitions before it assigns any. The consumer
 * reports both as events, and waits for the worker's answer.
 */
#ifndef LEAT_ENGINE_ASSIGNMENT_H
#define LEAT_ENGINE_ASSIGNMENT_H

#include "engine/environment.h"
#include "engine/turns.h"
#include "task/task.h"

enum membership {
    MEMBERSHIP_NONE,    /* nothing is assigned */
    MEMBERSHIP_OFFERED, /* an assignment has come, and is not accepted yet */
    MEMBERSHIP_OWNED,
    MEMBERSHIP_REVOKED, /* not answered yet, so the open transaction may still be committed */
    MEMBERSHIP_LOST,    /* not answered yet; the group has moved on, so nothing may be committed */
    MEMBERSHIP_COUNT
};

/** recovery/recovery.h describes the states and has a picture. Only TASK_RUNNING processes. */
enum task_state {
    TASK_OPENING,
    TASK_FETCHING,
    TASK_RESTORING,
    TASK_READY,
    TASK_RUNNING,
    TASK_SUSPENDED,
    TASK_STATE_COUNT
};

/** Describes a state or offsets that recovery has set, and that processing has not reached. */
struct override {
    bool chosen;      /* the user chose the offsets with --continue-from */
    bool waits;       /* That choice is not committed before all other tasks are checked. */
    bool replacing;   /* the state is being replaced, so the inputs are not read yet */
    bool partial;     /* the replacement needs another transaction after the open one */
    int64_t sequence; /* if partial: the state that belongs to the offsets (offset_metadata.h) */
};

/** Every module may read these fields. Only the file that is named writes them. */
struct assigned_task {
    /* assignment.c */
    struct task *task;
    struct task_metrics *metrics;
    enum task_state state;
    bool is_restored; /* Its store was up to date when it last owned its partitions. */
    struct assigned_task *next;
    /* inputs.c */
    const struct input *inputs;
    size_t input_count;
    const struct changelog_reader *changelog; /* NULL unless the task restores */
    /* merge.c */
    const struct input *put_back; /* Its first buffered record is the task's next; or NULL. */
    bool has_had_deletion;        /* Until then, the merge need not look for any. */
    /* turns.c */
    struct task_pace pace;
    /* time/initial_load.c, which also writes `loading` of the task */
    bool sees_load;      /* A fetch has shown that the initial load is under way. */
    bool owes_load_mark; /* Its offsets have yet to say that the load is complete. */
    bool owes_row;       /* recovery/empty_totals.c writes it. */
    /* process.c */
    bool interrupted; /* It has left timers due, which come before all its other work. */
    /* transaction.c */
    bool in_transaction;
    size_t changes_counted; /* bytes of its changes that the transaction's size includes */
    size_t pages_counted;   /* its store's page_memory when the budget was last looked at */
    /* recovery/reconcile.c */
    struct override override;
    /* recovery/recovery.c creates these parts, and recovery/follower.c the first for a copy. Each
       is private to its module. */
    struct checkpoint *checkpoint;
    struct watermark *watermark;
    struct task_shape *shape;
    struct key_watch *keys; /* may be NULL */
    struct task_recovery *recovery;
};

struct assignment;

struct assignment *assignment_create(struct environment *env);
/** Leaves the group. All tasks must have been removed. */
void assignment_destroy(struct assignment *assignment);

/* ---- Membership ---- */

/** Returns the name that the worker has as a static member. The caller frees it. */
char *assignment_member_name(const struct assignment *assignment);
/** Opens a consumer, in place of the present one, and subscribes to all input topics, and to
 * `placement_topic` unless that is NULL. */
enum status assignment_join(struct assignment *assignment, const char *placement_topic,
                            bool offers_roundrobin, struct error *error);
/** The same with a plain reader, which has no group: for a follower. */
enum status assignment_read(struct assignment *assignment, struct error *error);
/** Closes the consumer so that even a static member leaves. No task may hold a record. */
void assignment_leave(struct assignment *assignment);
struct consumer *assignment_consumer(const struct assignment *assignment);

enum membership assignment_membership(const struct assignment *assignment);
/** Notes a rebalance event. */
void assignment_set_membership(struct assignment *assignment, enum membership membership);
/** Whether the partitions are still this worker's, as far as it knows. Only the group coordinator
 * knows for certain, when it answers TxnOffsetCommit. */
bool assignment_is_owned(const struct assignment *assignment);

/** Tells the consumer what to read from where. This also answers an offered assignment. */
enum status assignment_accept(struct assignment *assignment,
                              const struct consumer_assignment *partitions, size_t count,
                              struct error *error);
/** Answers a revocation or a loss. After a failure it must be called again. */
enum status assignment_release(struct assignment *assignment, struct error *error);
/** Offers the revoked generation again while the group's rebalance lasts (A7), if the consumer can.
 * The assignment is then *resumed* until the membership becomes MEMBERSHIP_NONE. */
bool assignment_resume(struct assignment *assignment);
bool assignment_is_resumed(const struct assignment *assignment);
/** The assignment is *stale* while the consumer does not read what the tasks need. */
void assignment_mark_stale(struct assignment *assignment);
bool assignment_is_stale(const struct assignment *assignment);

/* ---- Tasks ---- */

/** Adds a task in TASK_OPENING. `partitions` is as for task_create. */
struct assigned_task *assignment_add(struct assignment *assignment, uint32_t sub_topology,
                                     int32_t partition, const int32_t *partitions);
/** Frees the task. The other modules must have released their parts. */
void assignment_remove(struct assignment *assignment, struct assigned_task *assigned);
/** Asserts that the change is legal. */
void assignment_set_state(struct assignment *assignment, struct assigned_task *assigned,
                          enum task_state state);
const char *task_state_name(enum task_state state);

struct assigned_task *assignment_tasks(const struct assignment *assignment);
/** Counts how often a task was added or removed, or has changed its state. */
uint64_t assignment_changes(const struct assignment *assignment);
bool assignment_has(const struct assignment *assignment, enum task_state state);
/** Whether the assignment is stale, or some task is on its way to TASK_RUNNING. */
bool assignment_needs_recovery(const struct assignment *assignment);

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is declared here */
#define FOR_EACH_TASK(assigned, assignment)                                                        \
    for (struct assigned_task *assigned = assignment_tasks(assignment); assigned != NULL;          \
         assigned = assigned->next)
/* NOLINTEND(bugprone-macro-parentheses) */

#endif
