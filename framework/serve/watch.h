/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watch: samples the metrics over time: what the workers do, where the logs end, and the history of
 * the last quarter of an hour.
 *
 * One thread steps the watch, and only that thread uses the broker. Others read the watch with
 * `lock` held (view.c). The lock is never held during a request to the broker or the file system.
 */
#ifndef LEAT_SERVE_WATCH_H
#define LEAT_SERVE_WATCH_H

#include "broker/broker.h"
#include "metrics/metrics.h"
#include "serve/job_lag.h"
#include "serve/stalls.h"
#include "task/program.h"

#include <pthread.h>

enum {
    WATCH_INTERVAL_MS =
        5000, /* between two points of the history, and two questions to the broker */
    WATCH_POINTS = 180,
    WATCH_MOMENTS = 11 /* one a second: the last 10 s */
};

/** What a worker spends its time on. */
enum activity { ACTIVITY_OPERATORS, ACTIVITY_COMMIT, ACTIVITY_RESTORE, ACTIVITY_IDLE, ACTIVITIES };

/** What happened in an interval. A time is NAN when nothing had one. */
struct watch_point {
    double records_in, records_out; /* a second */
    double read, written;           /* The same without internal topics. */
    int64_t lag, commits, aborts;
    bool lag_unknown;
    double p50_ms, p99_ms, commit_p99_ms;
};

struct watch_moment {
    int64_t us;        /* monotonic */
    int64_t restored;  /* of the changelogs, by the tasks and copies that are being restored */
    int64_t *spent_us; /* as in struct watch */
};

struct watch {
    const struct program *program;
    struct metrics *metrics;
    pthread_mutex_t lock; /* of all that follows */
    int64_t *spent_us;    /* by node, then by worker and activity */
    size_t spent_count;
    int64_t sampled_us;
    struct watch_moment moments[WATCH_MOMENTS]; /* a ring */
    uint64_t moment_count;                      /* ever */

    struct watch_point points[WATCH_POINTS]; /* a ring */
    uint64_t point_count;                    /* ever */
    struct metrics_totals then;              /* at the last point */
    int64_t read_then, written_then;         /* by sources and sinks, at the last point */
    int64_t point_us;
    int64_t first_record_us;    /* when the first record was seen; 0: not yet */
    int64_t records, record_us; /* how many there were, and when the last was seen */

    size_t ask_next;        /* which input is asked for first */
    const char *unassigned; /* The group has given this input topic to nobody; or NULL. */
    bool group_known;       /* The last look at the group has shown whether there is one. */
    int64_t away_since_us;  /* the broker has not answered since; 0 = it does */
    int64_t away_commits;   /* how many there were then */
    struct error failure;   /* why the last question for ends has failed */
    struct stalls stalls;
    struct stall stall; /* as of the last step */

    struct job_lag job_lag;
    struct job_lag_total job; /* as of the last measurement */
    int64_t job_wanted_ms;    /* When a reader last wanted it, by the monotonic clock; 0: never. */
    int64_t job_measured_ms;

    /* These two count the records that the process had read and written. */
    int64_t moved_then;        /* at the last step */
    int64_t drained_at;        /* when all repartitions were last found read; -1: they were not */
    int32_t *partition_counts; /* of the repartitions, by topic; 0: not known yet */
};

void watch_init(struct watch *watch, const struct program *program, struct metrics *metrics);
void watch_finish(struct watch *watch);

/** Notes what the workers do; many times a second. */
void watch_sample(struct watch *watch);
/** Once a second. `broker` is asked when it is time; NULL = there is none yet. */
void watch_step(struct watch *watch, struct broker *broker);

/** Lets the next steps measure the lag of the whole job. Any thread. */
void watch_want_job_lag(struct watch *watch);

/** With the lock held: whether all repartitions were found read to their ends, by whichever
 * instance, and this process has moved no record since. True for a job without one. */
bool watch_is_drained(const struct watch *watch, const struct metrics_totals *now);

/** Where `spent_us` has an activity of a worker. */
static inline size_t watch_spent(const struct watch *watch, uint32_t worker, enum activity activity)
{
    return watch->program->graph->node_count + (size_t)worker * ACTIVITIES + activity;
}
/** The time below which `part` of the new ones lie, in ms; NAN when there is no new one. */
double watch_quantile(const struct histogram_sum *now, const struct histogram_sum *then,
                      double part);

#endif
