/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parts: what a worker is made of. Each part is a struct with its own file and invariants; the
 * worker is their sum and the loop (worker.c). Only the engine's own files include this.
 */
#ifndef LEAT_ENGINE_PARTS_H
#define LEAT_ENGINE_PARTS_H

#include "engine/inputs.h"
#include "engine/judged.h"
#include "engine/now.h"
#include "engine/outputs.h"
#include "engine/recovery.h"
#include "engine/worker.h"

/** Since when a partition has been as it is, for looks at event time. */
struct silence {
    int64_t committed, end, since_us;
};

/** Since when the time of a repartition stands while others above it are far ahead. */
struct standstill {
    int64_t time, since_us;
};

/** Where the partitions of a topic ended when it had all that was above it at the start. */
struct filled {
    int64_t *ends; /* NULL: not yet */
    int32_t count;
};

struct worker {
    struct worker_options options;
    const struct config *config;
    const struct graph *graph;
    struct random random;
    struct report *report;
    char transactional_id[BROKER_METADATA_SIZE];
    char instance_id[128];

    struct now now;
    struct inputs inputs;
    struct outputs outputs;
    struct judgements judged;
    struct recovery recovery;

    struct {
        int64_t next_us, counted_us;
        /* By index of graph->topics: */
        int32_t *partitions;
        struct silence **silences; /* by partition */
        struct standstill *standstills;
        struct filled *filled;
    } look;

    struct grant *grants;
    int64_t end_checked_us, deleted_us, timers_us;
    bool done; /* with until_end: the group has reached the end */
};

static inline int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static inline int64_t smaller(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/** Whether some grant is in this state. */
static inline bool worker_has(const struct worker *worker, enum grant_state state)
{
    const struct grant *grant = worker->grants;
    while (grant != NULL && grant->state != state) {
        grant = grant->next;
    }
    return grant != NULL;
}

/* ---- worker.c ---- */

/** Before a commit, and when no record came: saves and compares the samples of keys if that is due.
 * STATUS_FATAL: a key lives in two tasks. */
enum status worker_guard_keys(struct worker *worker, struct error *error);

/* ---- unit.c ---- */

/** Runs one record to its end: timers it makes due, the record, its policy if it is bad, a commit
 * if one is due. `dated_ms`: the timestamp that its source gives it; INT64_MIN: not known. */
enum status unit_run_record(struct worker *worker, struct grant *grant, struct input *input,
                            const struct broker_record *record, int64_t dated_ms,
                            struct error *error);
/** Runs every due timer and tick of a task. */
enum status unit_run_timers(struct worker *worker, struct grant *grant, struct error *error);

/* ---- first.c ---- */

/** In `first_end` of a repartition, until a look has found it. */
#define FIRST_END_UNKNOWN INT64_MAX
/** With the claim of a task: notes where the inputs end that are to be read first, or finds it. */
enum status first_claim(struct worker *worker, struct grant *grant, struct error *error);
/** Whether such an input has not come that far. */
bool first_waits(const struct grant *grant);

/* ---- time.c ---- */

/** The last header of a record in a timed repartition whose record time is later than its
 * timestamp: that time, 8 bytes, big-endian. */
#define TIME_HEADER "leat.time"

/** Takes the time of the record that runs next. Operators do not see its header. */
void time_take_record(const struct worker *worker, struct grant *grant, struct input *input,
                      leat_record *record);
/** Takes what the looks have found, as far as the task has read. Makes the task part of the
 * transaction if its readers should know. */
enum status time_advance(struct worker *worker, struct grant *grant, struct error *error);
/** What a commit of the task promises: no record that it writes later has an earlier time. */
int64_t time_published(struct grant *grant);
/** Goes back to the committed times (R4). */
void time_restore(struct grant *grant);
/** `idle_advance`: the stream time of a task without records goes on from where it stands. */
void time_idle(const struct worker *worker, struct grant *grant);

/* ---- look.c ---- */

void look_init(struct worker *worker);
void look_finish(struct worker *worker);
/** Looks how far those are that write to the repartitions of this worker, if it is time to. */
void look_step(struct worker *worker);
/** With until_end: clears `done` while a task has not come as far as those above it. */
enum status look_done(struct worker *worker, bool *done, struct error *error);

/* ---- ending.c ---- */

/** A busy worker never comes to ending_commit_positions. So a position behind markers goes with an
 * open transaction, and begins one if the event time of others waits for it. */
enum status ending_add_position(struct worker *worker, struct grant *grant, struct error *error);
/** Commits positions that END events moved past markers, so that others see the end reached. */
enum status ending_commit_positions(struct worker *worker, struct error *error);
/** For when no record came. Commits such positions: at once with until_end, else after a second.
 * Sets worker->done when the group has reached the end. */
enum status ending_step(struct worker *worker, struct error *error);

#endif
