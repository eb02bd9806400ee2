/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of a task's running *work item*: the processing of one record or timer in all nodes
 * that it reaches, which succeeds or is undone as a whole. It is private to task/, whose files read
 * it on every forward. The engine and the test driver ask through functions, and
 * scripts/check-includes keeps this header from them.
 *
 * writes.c begins and ends a work item. Each group of fields names the files that fill it in.
 */
#ifndef LEAT_TASK_WORK_H
#define LEAT_TASK_WORK_H

#include "task/task.h"

struct work {
    /* The record: delivery.c, or time/sorting.c for one that a sorter releases. */
    const leat_record *origin;      /* The record that was read from a topic; NULL for a timer. */
    struct record_time record_time; /* At the node whose callback runs. */
    struct look *look;              /* Set while look_ahead.c runs the record ahead of its turn. */

    /* The timer: time/scheduler.c, with time/timer.c and time/sorting.c. */
    struct bytes timer;            /* The identity of a timer, tick or release; else null. */
    struct tick *tick;             /* The periodic timer, or NULL. */
    struct instance *releasing;    /* Whose sorter releases a record, or NULL. */
    struct sort_item *released;    /* That record or a continuation's, in the arena; or NULL. */
    const struct instance *firing; /* Whose timer of event time runs, or NULL. */
    bool removes;                  /* The timer only removes expired state. */
    leat_record given;             /* For a timer: what the failing node was given, or the timer. */

    /* Continuations: continuation.c. */
    struct continuation *continuation; /* The one that runs, or NULL. */
    uint32_t continuations_stored;     /* Once there is one, deliveries are postponed. */

    /* What its callbacks have done: context.c and delivery.c. */
    bool assigned;                     /* A node has assigned time. */
    struct leat_cursor *cursors;       /* Those that are open. */
    struct task_output **outputs_tail; /* Where the next output is linked. */

    /* Its undo list and its failure: writes.c. */
    const void *thread; /* Who runs it: the address of that thread's crash_task. */
    struct undo *undo;  /* What its writes have replaced. */
    size_t undo_count, undo_capacity;
    bool failed;
    struct error failure;
    uint32_t failed_node;
};

/** Gives a new task its struct work, and releases it. */
void task_create_work(struct task *task);
void task_destroy_work(struct task *task);

/** Returns whether the running work item has written to the table. */
bool task_has_written(const struct task *task, uint32_t table);
/** Writes as task_put does, but no undo of the running work item takes it back. */
enum status task_put_without_undo(struct task *task, uint32_t table, struct bytes key,
                                  struct bytes value, struct error *error);
/** Lets an undone work item go on, so that it can remove the timer that has failed. */
void task_clear_failure(struct task *task);
/** Undoes the work item if it failed, and returns its status. */
enum status task_finish_work(struct task *task, struct error *error);
/** Notes a failure of the running work item, the first one only; returns its status. */
enum status task_fail(struct task *task, uint32_t node, enum status status, enum error_code code,
                      const char *format, ...) __attribute__((format(printf, 5, 6)));
/** Enters and leaves a callback of an instance, which handles something of that time (< 0 = none);
 * leave closes its cursors and checks what it returned. */
void task_enter(struct instance *instance, int64_t time_ms);
enum status task_leave(struct instance *instance, leat_status returned);
/** Closes the cursors of the callback that has returned, and ends its loans. */
void task_end_callback(struct instance *instance);

/** Returns the event time of a node before its extra grace (time/grace.c) is taken off, or
 *  NO_TIME. */
static inline int64_t task_event_time(const struct task *task, uint32_t node)
{
    int64_t fired = node_times_fired(task->times, node);
    return fired > task->work->record_time.ms ? fired : task->work->record_time.ms;
}

#endif
