/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A job case is a file in jobs/: a topology of shipped operators, and the input and the expected
 * results of each of its runs. README.md describes the format.
 */
#ifndef LEAT_SIMULATION_JOB_CASE_H
#define LEAT_SIMULATION_JOB_CASE_H

#include "sim_broker.h"

#include <jansson.h>

struct job_case {
    char *name;
    json_t *file; /* It owns `topology` and `runs`. */
    json_t *topology, *runs;
    size_t key_count;
    int partition_count; /* It is 0 if the case holds for any number. */
    int workers;         /* Each instance has so many. It is 0 if the seed decides. */
    int record_ms;       /* The first operator takes so long for each record. */
    int has_old_writers; /* The broker hides the entries 'D'. */
};

/** Reads the case of a folder at `number` in order of name, modulo the number of cases. A case with
 *  "optional_by" loses its `by` in every second pass through the folder. */
void job_case_init(struct job_case *job, const char *folder, uint64_t number);
void job_case_finish(struct job_case *job);
void job_case_create_topics(const struct job_case *job, struct sim_cluster *cluster,
                            int32_t partition_count);
/** The keys that get the records of a run's "input", "unmatched" and "elsewhere". */
enum job_keys { JOB_OWN_KEYS, JOB_UNMATCHED_KEYS, JOB_KEYS_ELSEWHERE };
/** Appends those records, and adds `later_ms` to their timestamps.
 *  NULL stands for no records. */
void job_case_feed(const struct job_case *job, struct sim_cluster *cluster, json_t *times_by_topic,
                   enum job_keys keys, int later_ms);
/** Compares the committed results with those of all runs up to `last_run`. Returns NULL if they are
 *  equal, and otherwise a message that the caller frees. */
char *job_case_compare(const struct job_case *job, struct sim_cluster *cluster, size_t last_run);

#endif
