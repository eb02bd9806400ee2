/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The topology and the input of a drawn job (drawn_job.h).
 *
 *   stage  a node that sums the fields `n` and `v` of each key in windows. Its `by` is a remainder
 *          of `v`, so the results of one task spread over the tasks of the next stage
 *   join   a `join_table` with `wait` before a stage. It adds the row of a record's key to `v`
 *   burst  records in order of time that arrive at once. Each burst begins DRAWN_BURST_STEP_MS
 *          after the one before, which is further than a clock gets in the pause between them
 */
#ifndef LEAT_SIMULATION_DRAWN_PLAN_H
#define LEAT_SIMULATION_DRAWN_PLAN_H

#include "base/random.h"

#include <jansson.h>
#include <stdbool.h>

enum {
    DRAWN_STAGE_LIMIT = 3,
    DRAWN_BURST_LIMIT = 3,
    DRAWN_RECORD_LIMIT = 24, /* A burst has at most so many records. */
    DRAWN_KEY_COUNT = 7,     /* The keys are the numbers below this, as text. */
    DRAWN_UNIT_MS = 2000,    /* Ticks have this interval, and windows begin at its multiples. */
    DRAWN_BURST_STEP_MS = 600000
};

enum drawn_kind { DRAWN_TUMBLING, DRAWN_HOPPING, DRAWN_TIMERS, DRAWN_TICKS };

struct drawn_join {
    bool present;
    int modulus; /* Its `by` is `v % modulus`. With 0 it has none. */
    bool has_ttl;
};

struct drawn_stage {
    enum drawn_kind kind;
    int modulus; /* Its `by` is `v % modulus`. With 0 it has none. */
    int64_t step_ms;
    int step_count; /* A window is so many steps long. Only hopping ones have more than one. */
    int64_t grace_ms;
    struct drawn_join join;
};

struct drawn_record {
    int key;
    int64_t timestamp_ms, n, v;
};

struct drawn_burst {
    int64_t start_ms;
    struct drawn_record records[DRAWN_RECORD_LIMIT];
    size_t record_count;
};

struct drawn_plan {
    struct drawn_stage stages[DRAWN_STAGE_LIMIT];
    struct drawn_burst bursts[DRAWN_BURST_LIMIT];
    size_t stage_count, burst_count;
    int64_t idle_advance_ms;
    bool has_join;
};

/** Draws a plan. With `only_aggregates` it has neither a plugin nor a join. */
void drawn_plan_init(struct drawn_plan *plan, struct random *random, bool only_aggregates);
/** Returns the topology, which the caller releases. It reads the topics "events" and "rows". It
 *  writes the results to "out", and the late records of stage N, counted from 1, to "lateN". */
json_t *drawn_plan_topology(const struct drawn_plan *plan);
/** Returns the stages in a few words, which the caller frees. */
char *drawn_plan_describe(const struct drawn_plan *plan);

/** Returns the field `w` of a key's row in the table. */
static inline int64_t drawn_row(int key)
{
    return 100 + key;
}

#endif
