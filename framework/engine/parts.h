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
#include "engine/watermark.h"
#include "engine/worker.h"

struct worker {
    struct worker_options options;
    const struct config *config;
    const struct graph *graph;
    struct random random;
    struct recorder *report;
    char transactional_id[BROKER_METADATA_SIZE];
    char instance_id[128];

    struct now now;
    struct inputs inputs;
    struct outputs outputs;
    struct judgements judged;
    struct recovery recovery;
    struct watermarks *watermarks;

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

/* ---- ending.c ---- */

/** A busy worker never comes to ending_commit_positions. So a position behind markers goes with an
 * open transaction, and begins one if the event time of others waits for it. */
enum status ending_add_position(struct worker *worker, struct grant *grant, struct error *error);
/** Commits positions that END events moved past markers, so that others see the end reached. */
enum status ending_commit_positions(struct worker *worker, struct error *error);
/** For when no record came. Commits such positions: at once with until_end, else after a second.
 * Sets worker->done when the group has reached the end. */
enum status ending_step(struct worker *worker, struct error *error);
/** With close_windows: fires the timers of the task's nodes that can be closed, for a while. */
enum status ending_close_windows(struct worker *worker, struct grant *grant, struct error *error);

#endif
