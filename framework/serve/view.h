/* SPDX-License-Identifier: Apache-2.0 */
/*
 * View: how the process is at one moment, all that is shown of it. Every answer is made from one.
 */
#ifndef LEAT_SERVE_VIEW_H
#define LEAT_SERVE_VIEW_H

#include "metrics/node_report.h"
#include "serve/watch.h"

enum view_state {
    VIEW_FAILED,
    VIEW_STOPPING,
    VIEW_STARTING,
    VIEW_WAITING,
    VIEW_RESTORING,
    VIEW_RUNNING
};

struct view_node {
    /* Its share of all workers' time in the last seconds; of a sink: of its own threads' time. */
    double busy;
    int64_t spent_us;
    bool reads; /* a topic */
    int64_t lag, lag_ms;
    int64_t lag_packs; /* The part of `lag` that lies in repartitions. */
    bool lag_unknown;  /* Then `lag` says nothing, and `lag_ms` is the most that it can be. */
    /* Of a sink that a sink plugin writes: */
    uint32_t threads;   /* 0: it is none */
    int64_t stopped_ms; /* its database has taken nothing for so long; 0 = it does */
};

/** A task that is here. */
struct view_task {
    const struct task_metrics *row;
    uint32_t sub_topology, worker;
    int32_t partition;
    enum task_phase state;
    int64_t records, lag, lag_packs, lag_ms, time_lag_ms;
    bool lag_unknown;
    int64_t size; /* of its store; -1 = it has none */
    int64_t restored, restore_total;
};

/** The copy of a task that is not here. */
struct view_copy {
    uint32_t sub_topology;
    int32_t partition;
    int64_t age_ms; /* -1: it has not caught up yet */
    int64_t restored, restore_total;
};

/** Shares of a worker's time in the last seconds. */
struct view_worker {
    double parts[ACTIVITIES];
};

struct view {
    const struct program *program;
    const struct metrics *metrics;
    const struct watch *watch;
    uint32_t worker_count;
    struct process_status process;
    int64_t wall_ms, phase_ms; /* so long it has been in its phase */
    bool member;     /* the group has given each worker its tasks, and each writer its partitions */
    int64_t away_ms; /* the broker has not answered for so long; 0 = it does */
    const char *unassigned; /* The group has given this input topic to nobody; or NULL. */
    bool lag_unknown;       /* The end or the reader of some input is not known. */
    bool ends_outdated;     /* The broker no longer tells where some input ends. */
    bool in_transit;        /* A repartition may have unread records that `lag` does not show. */
    int64_t rest_ms;        /* no record came for so long */

    struct node_report report;
    struct buffer no_output; /* Why nothing is written, or empty. */
    struct view_node *nodes;
    struct view_task *tasks;
    size_t task_count;
    struct view_copy *copies;
    size_t copy_count;
    int64_t copy_age_ms; /* of the oldest; one without an age counts from when it was begun */
    bool warming;        /* the workers wait for the copies before they join */
    size_t place_count;  /* partitions that sinks read by themselves, for their sink plugins */
    struct view_worker *workers;
    int64_t spent_us[ACTIVITIES]; /* of all workers */
    struct metrics_totals totals;
    struct watch_point *points; /* the oldest first */
    size_t point_count;

    int64_t lag, lag_ms;   /* of all inputs; of the one that is worst */
    int64_t lag_packs;     /* The part of `lag` that lies in repartitions. */
    double lag_pace;       /* records a second by which it grows; NAN = not known yet */
    double restore_pace;   /* records a second; NAN = not known yet */
    double p50_ms, p99_ms; /* a record's timestamp to the commit; NAN = not known */
    double commit_p99_ms;

    struct job_lag_total job;
    int64_t partition_count; /* The input partitions that this process reads. */

    int64_t stopped_ms; /* of the sink that is worst, and why */
    char stopped_text[512];

    int64_t
        registry_waiting; /* partitions that wait for a schema, and what one of them waits for */
    char awaited[WAIT_TEXT_SIZE];
    const struct partition_metrics *blocked; /* An open transaction holds it back; or NULL. */

    struct stall stall;

    bool withholds; /* The reader must get no text that may quote a record. */
    enum view_state state;
    char summary[2304];
};

/** Finish it. Any thread. */
void view_take(struct view *view, struct watch *watch);
/** Prepares the view for a reader on another machine who has no token. Errors and warnings quote
 * records, so he gets VIEW_WITHHELD in place of their texts. */
void view_withhold(struct view *view);
#define VIEW_WITHHELD "the text is only in the log"
void view_finish(struct view *view);
/** Whether each worker's loop turns. A broker that is away and a restore do not stop it. */
bool view_alive(const struct watch *watch);

/** Sets state and summary from all the rest. */
void view_sum_up(struct view *view);
/** An instance that waits for those of another file is ready too, so that a rollout goes on. */
static inline bool view_is_ready(const struct view *view)
{
    return view->state == VIEW_RUNNING ||
           (view->state == VIEW_WAITING && view->process.waiting_for > 0);
}
const char *view_state_name(enum view_state state);
enum { VIEW_NUMBER_SIZE = 32 };
/** "2.4M"; "12 ms", "3 min". */
const char *view_count(char text[VIEW_NUMBER_SIZE], double count);
const char *view_time(char text[VIEW_NUMBER_SIZE], double ms);

#endif
