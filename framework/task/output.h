/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A record that a task has produced for a topic. The task only collects such records in a list. Its
 * caller sends them once the input record has succeeded in all nodes, so a failure sends nothing.
 *
 * A *timed* topic is a repartition with windows or timers downstream. Its records also carry the
 * event time that their source had reached (the *record time*), and may carry their position in
 * the job's order (the *sort key*, time/sort_key.h).
 */
#ifndef LEAT_TASK_OUTPUT_H
#define LEAT_TASK_OUTPUT_H

#include "leat/operator.h"
#include "task/time/sort_key.h"

/** This is the offset of a record that has bypassed its repartition topic in memory. */
enum { HANDED_OFFSET = -1 };

struct route;

struct task_output {
    uint32_t topic;              /* This is an index into graph->topics. */
    int32_t partition;           /* The record is written to this partition. */
    const struct route *route;   /* If not NULL, this is a topic chosen for this record. */
    leat_record record;          /* Only the key, value, headers and timestamp are set. */
    int64_t time_ms;             /* This is the record time for a timed topic, or NO_TIME. */
    struct carried_key sort_key; /* For a sorted topic, this is encoded in the arena. */
    uint8_t deletion; /* This is that of the record time for a repartition, and else 0. */
    struct task_output *next;
};

#endif
