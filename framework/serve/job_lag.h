/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Job lag: how far all instances together are behind, by the offsets that their groups have
 * committed. Only the thread of the watch uses it.
 *
 * The broker does not tell how long a record has waited. So each measurement marks the end of each
 * partition, and a record before a mark has waited at least since then. If the ends were 100, 150
 * and 180 at 0 s, 5 s and 10 s, and the offset is 120 at 10 s, the lag is 60 records and 5 s.
 */
#ifndef LEAT_SERVE_JOB_LAG_H
#define LEAT_SERVE_JOB_LAG_H

#include "broker/broker.h"
#include "task/program.h"

struct job_lag_total {
    bool known;
    int64_t lag, lag_ms;
    int64_t lag_packs; /* The part of `lag` that lies in repartitions. */
    int64_t partition_count;
};

struct job_lag {
    struct job_lag_input *inputs;
    size_t input_count;
};

void job_lag_init(struct job_lag *lag, const struct graph *graph);
void job_lag_finish(struct job_lag *lag);

/** The total is unknown if the broker refuses a question, or takes more than a few seconds. */
struct job_lag_total job_lag_measure(struct job_lag *lag, struct broker *broker, int64_t now_ms);

#endif
