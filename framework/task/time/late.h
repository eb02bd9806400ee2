/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Late: what a process knows of the late records of each node, and the warnings about them and
 * about windows that stay open. The counts are in the meters, which hold committed work only.
 */
#ifndef LEAT_TASK_LATE_H
#define LEAT_TASK_LATE_H

#include "base/warnings.h"
#include "topology/graph.h"

struct late;

struct late *late_create(const struct graph *graph);
/** Takes NULL. */
void late_destroy(struct late *late);

/** Any thread. A record came `lateness_ms` after its time, and needed that grace. */
void late_note(struct late *late, uint32_t node, int64_t lateness_ms, int64_t grace_ms);
/** Any thread. The node has made a timestamp older, and no watermark follows that. */
void late_note_backdating(struct late *late, uint32_t node);

/** Any thread. A timer has forwarded a timestamp with a longer delay than its output declares. */
void late_warn_delay(struct late *late, struct warnings *warnings, uint32_t node,
                     const struct graph_output *output, int64_t delay_ms);
/** Any thread. A record counts although it needed that grace, and its node has less. */
void late_warn_backlog(struct late *late, struct warnings *warnings, uint32_t node,
                       int64_t grace_ms);

/** Any thread. Returns the largest watermark that a task of the process has noted for the node. */
int64_t late_note_watermark(struct late *late, uint32_t node, int64_t watermark);
/** A quiet partition has kept a result of the node for a minute, while other tasks are past it. */
void late_warn_quiet(struct warnings *warnings, const struct graph_node *node, uint32_t input_count,
                     int32_t partition);
/** Any thread. A run to the end leaves so many records in a sorter of the node. */
void late_note_waiting(struct late *late, uint32_t node, int64_t count);
void late_warn_waiting(struct late *late, uint32_t node);

/** Any thread. A sorter has a record that needed this `order`. `warned`: it has warned of disorder.
 */
void late_note_disorder(struct late *late, uint32_t node, int64_t order_ms, bool warned);

struct late_counts {
    int64_t dropped, partial; /* since the process began */
};

/** One thread. Warns of new late records at once, then once a minute, and at the `end`. */
void late_warn(struct late *late, uint32_t node, struct late_counts counts, int64_t now_ms,
               bool end);
/** Whether to warn of the timers that a node has left at the end of a run. */
bool late_wants_timers(const struct graph_node *node);
/** Warns of windows and timers that are left at the end of a run. `timers` are of event time. */
void late_warn_open(const struct graph_node *node, int64_t timers, int64_t wall_timers);

#endif
