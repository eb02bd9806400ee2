/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Report: what a worker lets others see: its meters, how long things take, how far its tasks are,
 * and what went wrong. The worker alone writes it, any thread reads it. It outlives the worker.
 *
 * Invariants
 *  P1. Nobody waits for a reader but in `troubles`, which is written when something went wrong.
 *  P2. Rows of tasks are added and never freed. A row says where its task is: `away` = not here.
 *  P3. Of records it tells what is committed, as the meters do.
 */
#ifndef LEAT_ENGINE_REPORT_H
#define LEAT_ENGINE_REPORT_H

#include "base/histogram.h"
#include "task/meters.h"
#include "topology/graph.h"

#include <pthread.h>

/* ---- Tasks ---- */

enum report_state { REPORT_AWAY, REPORT_WAITING, REPORT_RESTORING, REPORT_RUNNING };

struct report_input {
    atomic_llong committed; /* BROKER_NO_OFFSET = nothing is known */
    atomic_llong time_ms;   /* timestamp of the last record below it; < 0 = not known */
};

struct report_node {
    atomic_llong watermark_ms; /* of a timed node; < 0 = none */
    int64_t open_timers;       /* at the end of until_end; read when the worker has ended */
};

/** How well a row knows the open timers of its task. */
enum report_counted { COUNTED_NOT, COUNTED_SUSPENDED, COUNTED_RUNNING };

struct report_task {
    uint32_t sub_topology;
    int32_t partition;
    atomic_int state;                     /* enum report_state */
    atomic_llong records;                 /* read and committed */
    atomic_llong restored, restore_total; /* of the changelog, while it is restored */
    atomic_llong time_lag_ms;             /* how far its time is behind its newest record */
    struct report_input *inputs;          /* as the inputs of the sub-topology */
    struct report_node *nodes;            /* by index in the graph */
    enum report_counted counted;
    struct report_task *next;
};

/* ---- What went wrong ---- */

enum trouble_kind {
    TROUBLE_SKIPPED,
    TROUBLE_LETTER,
    TROUBLE_RETRIED,
    TROUBLE_ABORTED,
    TROUBLE_RESTORED, /* a store was made anew */
    TROUBLE_KINDS
};

enum { TROUBLE_LIMIT = 32 };

/** The last one of this kind in this node, and how many there were. */
struct trouble {
    enum trouble_kind kind;
    uint32_t node; /* GRAPH_NONE: no node is to blame */
    int64_t time_ms, count;
    char text[512];
};

/* ---- The report ---- */

enum { REPORT_SAMPLES = 64 };

/** Timestamps of records in the running transaction: each `every`th of them. */
struct samples {
    int64_t times_ms[REPORT_SAMPLES];
    uint32_t count, every, passed;
};

struct report {
    const struct graph *graph;
    struct meters meters;
    struct histogram commits; /* from the first flush to the stores' commit */
    struct histogram *delays; /* by node, of those that read: a record's timestamp to its commit */
    atomic_llong aborts, rebalances, restores, restored_records;
    atomic_llong turned_us; /* when its loop last began a turn (monotonic); 0 = it has none */
    atomic_bool member;     /* the group has given it its tasks (which may be none) */
    _Atomic(struct report_task *) tasks;

    pthread_mutex_t lock; /* of `troubles` */
    struct trouble troubles[TROUBLE_LIMIT];
    uint32_t trouble_count;

    struct samples *samples; /* by node; the worker's own */
};

struct report *report_create(const struct graph *graph);
/** Takes NULL. The worker must have ended. */
void report_destroy(struct report *report);

/* ---- The worker only ---- */

/** The row of a task, which is waiting from now on. */
struct report_task *report_task(struct report *report, uint32_t sub_topology, int32_t partition);
/** `counts` is by node. */
void report_open_timers(struct report *report, struct report_task *row, const int64_t *counts,
                        bool running);
void report_keep(struct samples *samples, int64_t timestamp_ms);
/** Notes when a record was written that is in the running transaction. */
static inline void report_sample(struct report *report, uint32_t node, int64_t timestamp_ms)
{
    struct samples *samples = &report->samples[node];
    if (++samples->passed >= samples->every) {
        report_keep(samples, timestamp_ms);
    }
}
/** The running transaction is committed: it took so long. */
void report_commit(struct report *report, int64_t wall_ms, int64_t took_us);
/** It is aborted. */
void report_abort(struct report *report);
void report_trouble(struct report *report, enum trouble_kind kind, uint32_t node, int64_t wall_ms,
                    const char *text);

/* ---- Any thread ---- */

static inline int64_t report_read(const atomic_llong *number)
{
    return atomic_load_explicit(number, memory_order_relaxed);
}
static inline void report_write(atomic_llong *number, int64_t value)
{
    atomic_store_explicit(number, value, memory_order_relaxed);
}
static inline void report_add(atomic_llong *number, int64_t value)
{
    atomic_fetch_add_explicit(number, value, memory_order_relaxed);
}

#endif
