/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Environment: what every module of a worker may read: the options, the transactional id and the
 * time.
 *
 * The time moves only in the functions below. Between two calls, all that a worker does happens at
 * one instant, so the same answers of broker and store always give the same run.
 */
#ifndef LEAT_ENGINE_ENVIRONMENT_H
#define LEAT_ENGINE_ENVIRONMENT_H

#include "base/bounds.h"
#include "base/clock.h"
#include "base/random.h"
#include "base/threads.h"
#include "broker/broker.h"
#include "engine/keys/key_guard.h"
#include "metrics/metrics.h"
#include "state/store.h"
#include "task/program.h"

/** What a run learns about a topic of the graph before it begins. */
struct topic_facts {
    int32_t partition_count;
    int64_t retention_delete_ms; /* delete.retention.ms of a changelog */
    bool missing;                /* It is internal, and is yet to be created with that count. */
    bool committed;              /* the group had committed an offset of this input */
    bool has_own_offset;         /* One of them is Leat's. */
    bool has_accepted_loss;      /* --accept-loss has covered a node of this changelog. */
    const int64_t *ends; /* with until_end, where each partition of a source ended; else NULL */
};

enum continue_from { CONTINUE_NOTHING, CONTINUE_STATE, CONTINUE_OFFSETS, CONTINUE_EMPTY };

/** The value of --continue-from. */
static inline const char *continue_from_name(enum continue_from from)
{
    static const char *const names[] = {"", "state", "offsets", "empty"};
    return names[from];
}

struct placement_table;

/** What a worker is given. All of it outlives the worker. */
struct worker_options {
    const struct program *program;
    struct broker *broker;
    struct recorder *recorder;
    struct sink_rows *sink_rows; /* of the process; NULL: the rows of sinks are not checked */
    struct key_guard *key_guard; /* of the process; NULL: keys are not compared */
    struct open_stores *stores;  /* of the process; NULL: no stores are listed */
    struct standby *standby;     /* of the process; NULL: it keeps no copies. It needs `stores`. */
    struct tap *tap;             /* tap.h; NULL in all but `topology try` */
    struct pause_watch *pause;   /* of the process (pause.h); NULL: the worker never pauses */
    struct clock *clock;
    struct threads *threads; /* NULL if the broker answers at once, as the embedded one does. */
    uint64_t seed;
    uint32_t index; /* of this worker in its process */
    bool until_end;
    bool close_windows; /* with until_end: the input is complete */
    bool shows_timers;  /* It counts the open timers during the run too, for the metrics. */
    enum continue_from continue_from;
    struct continuation *continuation; /* policy/continuation.h; may be NULL */
    atomic_int *stop;                  /* 0: run, 1: commit and stop, 2: stop at once */
    const struct topic_facts *topics;  /* by index of graph->topics */
    atomic_bool *ended;                /* a worker of this process has found the end; may be NULL */
    atomic_bool *leaves;   /* Once it is set, static members leave the group too; may be NULL. */
    int64_t shape_version; /* See change/shape.h; 0 counts as 1. */
    bool begun;            /* the application had committed offsets or left state before this run */
    bool offsets_lost; /* the group had no offset of Leat's, but had written to internal topics */
    bool state_lost;   /* See lost_state_check. R8 then starts no task empty. */
    /* For tests: records per store commit of a restore, and keys per transaction of a replacement.
       0 means 20,000 and 10,000. */
    int64_t restore_batch;
    struct transport *registry_transport; /* NULL: HTTP */
    int64_t sort_lead_size; /* for tests: in place of the 64 MiB of sort_limits.h, unless it is 0 */
    bool summarize_watermarks; /* for tests: as if they did not fit into the offset metadata */
    bool interrupts_always;    /* for tests: as if each timer used up a slice (process.h) */
    bool never_hands_over;     /* for tests: as if internal_topics.bypass were false */
    bool handover_is_hasty;    /* for tests: one record fills a queue, and it soon opens again */
    /* For tests: changes the owners that the policy has chosen. It may be NULL. */
    void (*revise_table)(struct placement_table *table, struct random *random);
    enum status (*store_open)(const char *directory, const struct store_options *options,
                              struct store **store, struct error *error);
};

struct environment {
    struct worker_options options;
    const struct config *config;
    const struct graph *graph;
    struct broker *broker;
    struct recorder *recorder;
    struct meters *meters;
    struct random random;
    char *transactional_id; /* APPLICATION/INSTANCE/WORKER: the same after a restart */
    int64_t now_us;         /* monotonic */
    int64_t wall_ms;        /* It moves with `now_us`. */
    int64_t wall_offset_ms, wall_read_us;
    bool states_claimed; /* recovery.c sets it, by lost_state_all_claimed. */
};

struct environment *env_create(const struct worker_options *options);
void env_destroy(struct environment *env);

/** Reads the monotonic clock, and every 10 ms the wall clock. */
void env_tick(struct environment *env);
/** Reads a clock that may be some ms behind. The exact one would cost more than a record does. */
void env_tick_coarse(struct environment *env);
/** Sleeps until `ms` have passed or a stop is requested. */
void env_sleep(struct environment *env, int64_t ms);

static inline int64_t env_wall_ms(const struct environment *env)
{
    return env->wall_ms;
}

static inline int env_stop(const struct environment *env)
{
    return atomic_load_explicit(env->options.stop, memory_order_relaxed);
}

#endif
