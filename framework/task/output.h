/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A record that a task has produced for a topic. The task only collects such records in a list. Its
 * caller sends them once the input record has succeeded in all nodes, so a failure sends nothing.
 *
 * A *timed* topic is a repartition with windows or timers downstream. Its records also carry the
 * event time that their source had reached, and may carry their place in the job's order
 * (time/sort_key.h).
 */
#ifndef LEAT_TASK_OUTPUT_H
#define LEAT_TASK_OUTPUT_H

#include "base/bytes.h"
#include "leat/operator.h"

struct route;

struct task_output {
    uint32_t topic;            /* its index in the graph */
    int32_t partition;         /* to write to */
    const struct route *route; /* the topic that the record has chosen, or NULL */
    leat_record record;        /* as task_copy_record leaves it */
    int64_t time_ms;           /* its record time, if the topic is timed; or NO_TIME */
    struct bytes sort_key;     /* if the topic is timed: encoded, in the arena; or null */
    struct task_output *next;
};

#endif
