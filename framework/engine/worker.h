/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Worker: a thread around one single-threaded deterministic machine: one consumer, one
 * transactional producer, and the tasks whose partitions the group gave it.
 *
 * Everything it learns from outside comes through broker.h, store.h, the clock and the random
 * source, and only calls of these may wait. It shares nothing mutable with other workers but
 * `stop`, the key guard and the warnings, and others see its report. worker_run is the only entry:
 * a simulator may give each instance its own stack and switch inside those calls.
 */
#ifndef LEAT_ENGINE_WORKER_H
#define LEAT_ENGINE_WORKER_H

#include "base/clock.h"
#include "base/random.h"
#include "base/status.h"
#include "broker/broker.h"
#include "engine/key_guard.h"
#include "metrics/metrics.h"
#include "state/store.h"
#include "task/program.h"

#include <stdatomic.h>

/** What a run learns of a topic of the graph before it begins. */
struct topic_facts {
    int32_t partition_count;     /* 0: it is not there (check --online) */
    int64_t retention_delete_ms; /* of changelogs: delete.retention.ms */
    bool committed;              /* of inputs: the group had committed some of it before */
    const int64_t *ends; /* until_end, sources: where each partition ended at start; else NULL */
};

enum continue_from { CONTINUE_NOTHING, CONTINUE_STATE, CONTINUE_OFFSETS, CONTINUE_EMPTY };

/** What a worker is given; all of it outlives the worker. */
struct worker_options {
    const struct program *program;
    struct broker *broker;
    struct recorder *recorder;
    struct key_guard *key_guard; /* of the process; NULL = keys are not compared */
    struct clock *clock;
    uint64_t seed;
    uint32_t index; /* of this worker in its process */
    bool until_end;
    bool close_windows; /* with until_end: the input is complete */
    enum continue_from continue_from;
    atomic_int *stop;                 /* 0 = run, 1 = finish, 2 = now */
    const struct topic_facts *topics; /* by index of graph->topics */
    /* Before this process began: */
    bool begun;        /* the application had committed offsets, or left state */
    bool offsets_lost; /* the group had no offset of Leat's, but had written to a repartition */
    int64_t
        restore_batch; /* records of a changelog that a store commits at a time (0 = 20,000), and
                              keys of a state that a transaction replaces (0 = 10,000) */
    enum status (*store_open)(const char *directory, const struct store_options *options,
                              struct store **store, struct error *error);
};

struct worker;

void worker_create(const struct worker_options *options, struct worker **worker);
void worker_destroy(struct worker *worker);
/** Runs until stop, until the end (until_end) or a failure. STATUS_OK: done. STATUS_FATAL with
 *  ERROR_FENCED after the sixth fencing within a minute without a commit; any other failure stops
 *  the whole run with its text. */
enum status worker_run(struct worker *worker, struct error *error);

#endif
