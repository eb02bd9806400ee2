/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The timers that a node with the duration D has fired within the last D of event time (rule S16 of
 * docs/internals/protocol.md). A tombstone that is behind its partition does not move back, so a
 * timer of its key can pass it. The log finds that out when the tombstone is released, which may be
 * in a later run.
 *
 * Time is cut into *spans* of the length D. A key has one entry for each span, with its latest
 * timer. So a search reads at most two entries, and the old ones lie together.
 */
#ifndef LEAT_TASK_TIMER_LOG_H
#define LEAT_TASK_TIMER_LOG_H

#include "task/task.h"

/** It begins as zero. */
struct timer_log {
    int64_t added; /* So many timers were noted since the last commit. */
};

/** Notes a timer that has fired. A failure of the store aborts the running work item. */
void timer_log_add(struct timer_log *log, const struct instance *instance, const leat_timer *timer);
/** Returns the time of a logged timer of this key that is after `after_ms` and at most `until_ms`,
 *  or NO_TIME. Those times are at most D apart. A failure of the store aborts the running work
 *  item. */
int64_t timer_log_find(const struct instance *instance, leat_bytes key, int64_t after_ms,
                       int64_t until_ms);
/** Removes some of the timers before `oldest_ms`, and more than were added. Call it before each
 *  commit. */
enum status timer_log_trim(struct timer_log *log, const struct instance *instance,
                           int64_t oldest_ms, struct error *error);

#endif
