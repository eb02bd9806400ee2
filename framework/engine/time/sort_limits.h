/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sort limits: bound what waits in a sorter, in size and in time. Both rules ask whether a task has
 * a *backlog*: it has not committed up to where its inputs ended 2 s ago.
 *
 *   size  A task that reads one source partition pauses while it has sent more than 64 MiB beyond
 *         the time of the slowest task with a backlog that a sorter depends on. That task never
 *         pauses. The limit is in bytes, because one in event time would cap the speed of a backlog
 *         (FLINK-37399).
 *   time  A sorter whose `order` is no duration releases everything when a record has waited for a
 *         minute while no upstream task had a backlog. So a wrong clock costs order, but no result.
 *
 * All of this is in memory, so a restart may add another 64 MiB or another minute.
 */
#ifndef LEAT_ENGINE_SORT_LIMITS_H
#define LEAT_ENGINE_SORT_LIMITS_H

#include "engine/time/fetch.h"
#include "task/task.h"

struct sort_limits;

/** Release it with free. */
struct sort_limits *sort_limits_create(const struct environment *env, struct task *task);
/** The task has gone back to its committed offsets. */
void sort_limits_reset(struct sort_limits *limits);

/** Counts an output that goes to a sorter. */
void sort_limits_count(struct sort_limits *limits, const struct task_output *output);
/** Adds the topics that the limits need to know of now. Returns whether there are any. */
bool sort_limits_ask(struct sort_limits *limits, struct fetch *fetch);
/** Takes the answer. */
void sort_limits_take(struct sort_limits *limits, struct fetch *fetch);
/** Whether records wait for a watermark in a sorter of the task. */
bool sort_limits_has_waiting(const struct sort_limits *limits);
/** Whether the task is to pause its input. */
bool sort_limits_pauses(const struct sort_limits *limits);

#endif
