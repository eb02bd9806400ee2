/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Metrics: the one registry of a process. Workers and sink writers update it; /metrics, the status
 * page and the log read it. It is created before the run and outlives it.
 *
 *   recorder  one thread's part of the registry. That thread writes it, and any thread reads it.
 *   row       the gauges of a task or of an input partition. A row is never freed before its
 *             recorder, so readers walk the rows without a lock.
 *
 * Counts of records cover committed work only (meters.h). A writing thread can wait for a reader
 * only when it records an error, a new state or its open timers.
 */
#ifndef LEAT_METRICS_METRICS_H
#define LEAT_METRICS_METRICS_H

#include "base/histogram.h"
#include "metrics/meters.h"
#include "topology/graph.h"

struct recorder;
struct metrics;

static inline int64_t gauge_get(const atomic_llong *gauge)
{
    return atomic_load_explicit(gauge, memory_order_relaxed);
}

static inline void gauge_set(atomic_llong *gauge, int64_t value)
{
    atomic_store_explicit(gauge, value, memory_order_relaxed);
}

/* ---- Rows ---- */

enum task_phase { PHASE_UNASSIGNED, PHASE_WAITING, PHASE_RESTORING, PHASE_RUNNING };

struct task_metrics {
    uint32_t sub_topology;
    int32_t partition;
    uint32_t worker;
    atomic_llong phase;                   /* enum task_phase */
    atomic_llong records;                 /* read and committed */
    atomic_llong restored, restore_total; /* changelog offsets, while the task restores */
    atomic_llong time_lag_ms;             /* from its watermark to its newest record */
    atomic_llong *watermarks_ms;          /* by node; < 0: none */
    atomic_llong store_size;              /* measured by serve/watch.c */
    /* Of a follower's copy, by the monotonic clock: since when it is kept, and when it last had all
       committed changes. */
    atomic_llong followed_us, current_us;
};

#define COPY_NEVER_CURRENT INT64_MIN

/** An input partition of a task or of a sink writer. */
struct partition_metrics {
    const char *topic;
    int32_t partition;
    uint32_t node;                   /* the source, repartition or sink that reads it */
    const struct task_metrics *task; /* NULL for a sink writer */
    int64_t created_ms;              /* wall clock */
    atomic_llong assigned;           /* 1 while the thread has the partition */
    atomic_llong committed;          /* the next offset; < 0: unknown */
    atomic_llong time_ms;            /* timestamp of the record before it; < 0: unknown */
    atomic_llong read_end;           /* --until-end leaves the records from here on. */
    /* Measured by serve/watch.c; < 0: unknown. */
    atomic_llong end;          /* the last stable offset */
    atomic_llong log_end;      /* the high watermark; 0 until it is known */
    atomic_llong blocked;      /* offsets behind `end`, if an open transaction has kept it still */
    atomic_llong caught_up_ms; /* when the partition last had no lag */
    atomic_llong retried;      /* the offset of the record that holds up a sink; < 0: none */
    atomic_llong unanswered;   /* So many questions for the end have failed in a row. */
    struct {
        int64_t offset, thread_advances, advanced_us, seen_us;
    } progress; /* Only serve/stalls.c uses it. */
};

/** Records between the committed offset and the end, blocked ones included, as far as they are
 *  known. */
int64_t partition_lag(const struct partition_metrics *row);
/** False if the committed offset or the end is unknown, or if the end is outdated. */
bool partition_knows_lag(const struct partition_metrics *row);
/** That of the thread which reads the partition. */
struct recorder *partition_recorder(const struct partition_metrics *row);

enum { WAIT_TEXT_SIZE = 400 };
/** Says which schema the partition waits for, or with NULL that it goes on. */
void partition_set_wait(struct partition_metrics *row, const char *awaited);
/** Whether the partition waits for the schema registry. Only then `awaited` is written. */
bool partition_get_wait(const struct partition_metrics *row, char awaited[WAIT_TEXT_SIZE]);

/** Something that stands in the way of a thread or of a watermark. */
struct obstacle {
    int64_t at_us; /* monotonic; 0: there is none */
    char text[512];
};

/** Says since when a watermark of the task should have moved, and what it waits for. */
void task_set_time_obstacle(struct task_metrics *task, const struct obstacle *obstacle);
struct obstacle task_time_obstacle(const struct task_metrics *task);

/* ---- What a thread records ---- */

enum counter {
    COUNTER_ABORTS,
    COUNTER_REBALANCES,
    COUNTER_RESTORES,
    COUNTER_RESTORED_RECORDS,
    COUNTER_BATCHES,   /* that a sink has written */
    COUNTER_CONFLICTS, /* batches that were refused because the sink's position had moved */
    COUNTER_WRITE_US,  /* spent in the sink plugin */
    COUNTER_ADVANCES,  /* A worker has committed work, or has seen those advance that it awaits. */
    COUNTER_BYPASSING, /* It is 1 while a worker's hand-over is open, and else 0. */
    COUNTER_SPILLS,
    COUNTER_COUNT
};

enum thread_state {
    THREAD_WAITING, /* for an assignment */
    THREAD_WARMING, /* a worker waits for the copies of its instance before it joins */
    THREAD_RUNNING,
    THREAD_STALLED, /* the database of a sink accepts nothing */
    THREAD_ENDED
};

enum recent_kind {
    RECENT_SKIPPED,
    RECENT_DEAD_LETTER,
    RECENT_RETRIED,
    RECENT_ABORTED,
    RECENT_RESTORED, /* a store was rebuilt */
    RECENT_KINDS
};

enum { RECENT_LIMIT = 32 };

/** The last error of one kind in one node, and how many there were. */
struct recent_error {
    enum recent_kind kind;
    uint32_t node; /* or GRAPH_NONE */
    int64_t time_ms, count;
    char text[512];
    char place[320]; /* Where the failed record is, without any of its data. It may be empty. */
};

/** `sink` is the node of a sink writer, or GRAPH_NONE for a worker. */
struct recorder *recorder_create(const struct graph *graph, uint32_t sink);
void recorder_destroy(struct recorder *recorder);

struct meters *recorder_meters(struct recorder *recorder);
void recorder_add(struct recorder *recorder, enum counter counter, int64_t delta);
/** Counts records of a node. A worker's count waits for its commit; a sink writer's does not. */
void recorder_count(struct recorder *recorder, uint32_t node, enum meter meter, int64_t delta);
/** The same for a name that a sink plugin counts. */
void recorder_count_name(struct recorder *recorder, const char *name, int64_t delta);
void recorder_error(struct recorder *recorder, enum recent_kind kind, uint32_t node,
                    int64_t wall_ms, const char *text);
/** The same for a failed record, with the `place` of struct recent_error. */
void recorder_failed_record(struct recorder *recorder, enum recent_kind kind, uint32_t node,
                            int64_t wall_ms, const char *text, const char *place);

/** Notes a failure after which the thread tries again. A stall is explained by the last one. */
void recorder_set_obstacle(struct recorder *recorder, int64_t now_us, const char *text);
struct obstacle recorder_obstacle(struct recorder *recorder);

/** Shows that the thread's loop turns. `now_us` is monotonic; 0 means that the loop has ended. */
void recorder_heartbeat(struct recorder *recorder, int64_t now_us);
void recorder_set_state(struct recorder *recorder, enum thread_state state);
/** Records the error of a sink, and sets THREAD_STALLED with that reason. */
void recorder_stall(struct recorder *recorder, enum recent_kind kind, int64_t wall_ms,
                    const char *text);
enum thread_state recorder_state(const struct recorder *recorder);
int64_t recorder_counter(const struct recorder *recorder, enum counter counter);

/** Samples the timestamp of a record in the open transaction, for its latency at the commit. */
void recorder_sample(struct recorder *recorder, uint32_t node, int64_t timestamp_ms);
/** Adds the latency of `weight` records that are written. */
void recorder_latency(struct recorder *recorder, uint32_t node, int64_t timestamp_ms,
                      int64_t wall_ms, int64_t weight);
/** Publishes or forgets what a worker has counted in its transaction. */
void recorder_commit(struct recorder *recorder, int64_t wall_ms, int64_t took_us);
void recorder_abort(struct recorder *recorder);

/** The row of a task or partition that was just assigned. `topic` outlives the recorder. */
struct task_metrics *recorder_task(struct recorder *recorder, uint32_t sub_topology,
                                   int32_t partition);
struct partition_metrics *recorder_partition(struct recorder *recorder, uint32_t node,
                                             const char *topic, int32_t partition,
                                             const struct task_metrics *task);
/** When the timers of a task were counted. At the end, the highest rank among its rows holds. */
enum timers_rank {
    TIMERS_UNCOUNTED,
    TIMERS_DURING_RUN,
    TIMERS_LAST_SUSPENDED,
    TIMERS_LAST_RUNNING
};
/** Notes the timers of a task. `counts` is by node. */
void recorder_open_timers(struct task_metrics *task, const struct open_timers *counts,
                          enum timers_rank rank);

/* ---- The process ---- */

enum process_phase {
    PROCESS_STARTING,
    PROCESS_CONNECTING, /* it waits for a broker */
    PROCESS_RUNNING,
    PROCESS_STOPPING,
    PROCESS_FAILED /* no other phase follows */
};

struct process_status {
    enum process_phase phase;
    bool began;          /* it has been PROCESS_RUNNING */
    int64_t phase_ms;    /* when the phase began (monotonic) */
    int64_t started_ms;  /* wall clock */
    int32_t task_total;  /* of all instances; 0: unknown */
    int32_t waiting_for; /* So many instances run another version of the file, and it waits. */
    char failure[512];
};

/** Creates a recorder for each thread: first the workers, then the writers of each sink. */
struct metrics *metrics_create(const struct graph *graph);
/** Takes NULL. All threads must have ended. */
void metrics_destroy(struct metrics *metrics);
uint32_t metrics_worker_count(const struct metrics *metrics);
uint32_t metrics_thread_count(const struct metrics *metrics);
struct recorder *metrics_recorder(const struct metrics *metrics, uint32_t thread);
/** With state.standby, the recorder of the follower beside a worker. Only its rows are shown. */
struct recorder *metrics_follower(const struct metrics *metrics, uint32_t worker);

void metrics_set_phase(struct metrics *metrics, enum process_phase phase);
/** Sets PROCESS_FAILED. The text of the first failure stays. */
void metrics_fail(struct metrics *metrics, const char *text);
void metrics_set_task_total(struct metrics *metrics, int32_t total);
/** A process that waits for other instances has begun, as far as its supervisor is concerned. */
void metrics_set_waiting(struct metrics *metrics, int32_t instances);
enum { METRICS_WAITING_SIZE = 96 };
/** The sentence about that wait, for the summary and the log. Returns `text`. */
const char *metrics_say_waiting(char text[METRICS_WAITING_SIZE], int32_t instances);

/* ---- Reading, from any thread ---- */

struct thread_status {
    uint32_t sink; /* GRAPH_NONE for a worker */
    enum thread_state state;
    int busy; /* see meters_turn_to */
    int64_t heartbeat_us, write_us;
    int64_t stalled_ms; /* when THREAD_STALLED began (wall clock), and why */
    char stalled_text[512];
};

struct histogram_sum {
    int64_t buckets[HISTOGRAM_BUCKETS];
    double sum_us;
};

/** Sums over all threads since the start. The records include those of internal topics. */
struct metrics_totals {
    int64_t records_in, records_out, skipped, dead_letters, commits;
    int64_t counters[COUNTER_COUNT];
    struct histogram_sum latency, commit_time;
};

struct process_status metrics_process(struct metrics *metrics);
struct thread_status recorder_status(struct recorder *recorder);
struct metrics_totals metrics_totals(const struct metrics *metrics);
int64_t metrics_meter(const struct metrics *metrics, uint32_t node, enum meter meter);
struct histogram_sum metrics_latency(const struct metrics *metrics, uint32_t node);
/** The smallest watermark of a node in the running tasks; < 0 if one of them has none. */
int64_t metrics_watermark(const struct metrics *metrics, uint32_t node);
/** What an operator or the task has counted for a node under this name. */
int64_t metrics_named_count(const struct metrics *metrics, uint32_t node, const char *name);
/** How many changelog records the present restores of tasks and copies have read. */
int64_t metrics_restored(const struct metrics *metrics);
/** Whether a task of the sub-topology is or was assigned to this process. */
bool metrics_has_run(const struct metrics *metrics, uint32_t sub_topology);
enum counted_when {
    COUNTED_NOW,   /* in the tasks that are running */
    COUNTED_AT_END /* in those that the workers had last; they must have ended */
};
/** Whether this process runs all tasks of the job. */
bool metrics_has_all_tasks(const struct metrics *metrics, enum counted_when when);
/** The sum of recorder_open_timers. */
struct open_timers metrics_open_timers(const struct metrics *metrics, uint32_t node,
                                       enum counted_when when);
/** The errors of all threads, newest first. Returns their number. */
size_t metrics_errors(const struct metrics *metrics, struct recent_error errors[RECENT_LIMIT]);
/** Calls `visit` once for each name that operators count, and with `sinks` for those of sink
 * plugins too. `node` is "" for the sum of all names beyond METER_NAMES. */
void metrics_each_count(const struct metrics *metrics, bool sinks,
                        void (*visit)(void *opaque, const char *node, const char *name,
                                      int64_t sum),
                        void *opaque);

/** The next row that is assigned at present. NULL gives the first, and follows the last. */
struct task_metrics *metrics_next_task(const struct metrics *metrics,
                                       const struct task_metrics *previous);
/** The same for the copies that followers keep. */
struct task_metrics *metrics_next_copy(const struct metrics *metrics,
                                       const struct task_metrics *previous);
struct partition_metrics *metrics_next_partition(const struct metrics *metrics,
                                                 const struct partition_metrics *previous);
/** Whether a task of this process has, or had at its end, a committed offset of the topic. */
bool metrics_has_committed(const struct metrics *metrics, const char *topic);

#endif
