/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps closed windows closed when the `grace` of a shipped operator is raised. Its windows and
 * joins are judged by the event time less `grace`, and it keeps no state of what has closed. So the
 * host stores the *closed time*: that of the node's latest timer, less its `grace` then. The
 * operator sees at least the closed time plus its present `grace`, until the watermark catches up.
 *
 * A later record can still belong to a closed session, or have a partner that has left a join. So a
 * raise of `grace` also moves the closed time on by the node's reach, but only over records that
 * were late before the raise.
 *
 * In the task's store, FORMAT_TABLE maps "=closed/NODE" to that time and the node's last `grace`, 8
 * bytes each. No entry means that nothing has closed.
 */
#ifndef LEAT_TASK_CLOSED_TIME_H
#define LEAT_TASK_CLOSED_TIME_H

#include "task/task.h"

#define CLOSED_TIME_PREFIX "=closed/"

/** Sets `least_seen_ms` from the store. With `claims`, it also stores a change of `grace`. The
 *  lower bound of grace.c must be loaded first. */
enum status closed_time_load(struct instance *instance, bool claims, struct error *error);
/** Stores the closed time after a timer of event time, as part of its work. A failure of the store
 *  aborts the transaction. */
void closed_time_note_timer(struct instance *instance, int64_t time_ms);

#endif
