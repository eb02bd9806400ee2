/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Board: what a process of an application lets others see while it runs: where it stands, and the
 * report of each worker. It is made before the run and outlives it. The run writes it, any thread
 * reads it.
 */
#ifndef LEAT_ENGINE_BOARD_H
#define LEAT_ENGINE_BOARD_H

#include "broker/broker.h"
#include "engine/report.h"
#include "task/program.h"

enum board_phase {
    BOARD_STARTING,
    BOARD_CONNECTING, /* a broker is waited for */
    BOARD_RUNNING,
    BOARD_STOPPING,
    BOARD_FAILED
};

/** Where it stands. */
struct board_state {
    enum board_phase phase;
    bool began;         /* it has been BOARD_RUNNING */
    int64_t phase_ms;   /* since when (monotonic) */
    int32_t task_total; /* of all instances; 0 = not known yet */
    char failure[512];  /* of BOARD_FAILED */
};

struct board {
    const struct program *program;
    struct report **reports;           /* one a worker */
    uint32_t report_count;             /* 0: there are only sinks that outlets write */
    const struct board_others *others; /* NULL = there are none; set before anybody reads */
    int64_t started_ms;                /* wall clock */
    pthread_mutex_t lock;              /* of `state` */
    struct board_state state;
};

/** Sums over all threads since the start. */
struct board_totals {
    int64_t records_in, records_out, skipped, letters, commits, aborts, restores;
    int64_t delays[HISTOGRAM_BUCKETS], commit_times[HISTOGRAM_BUCKETS];
};

/** Threads that are no workers, and what they add to the sums (runtime.h, companion). */
struct board_others {
    void (*add)(const struct board_others *others, struct board_totals *totals);
};

struct board *board_create(const struct program *program);
/** Takes NULL. */
void board_destroy(struct board *board);

/** Nothing follows BOARD_FAILED. */
void board_set_phase(struct board *board, enum board_phase phase);
/** The run has failed; why. The first failure counts. */
void board_fail(struct board *board, const char *text);
void board_set_tasks(struct board *board, int32_t total);
struct board_state board_state(struct board *board);
void board_sum(const struct board *board, struct board_totals *totals);
/** What all workers have committed of a node's meter. */
int64_t board_meter(const struct board *board, uint32_t node, enum meter meter);
/** The smallest watermark of a timed node in the running tasks; < 0 = one of them has none. */
int64_t board_watermark(const struct board *board, uint32_t node);
/** The timers that a node had left at the end of until_end. The workers have ended. */
int64_t board_open_timers(const struct board *board, uint32_t node);
/** What all workers have counted by the name that is the `name`th of this worker (meters.h). False:
 * a worker before it has the same one. */
bool board_count(const struct board *board, uint32_t worker, size_t name, int64_t *sum);

#endif
