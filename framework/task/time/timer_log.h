/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The timers that a node with the duration D has fired within the last D of event time (rule S16 of
 * docs/internals/protocol.md). A tombstone that is behind its partition does not move back, so a
 * timer of its key can pass it. The log finds that out when the tombstone is released, which may be
 * in a later run.
 *
 * A stored entry for each timer would double the cost of timers. So they are stored in *blocks*,
 * each sorted by the hash of the key and then by time.
 *
 * Invariants
 *  - After timer_log_save, the store has every timer that is not older than the given time.
 *  - No timer of a block is later than the time in its name.
 */
#ifndef LEAT_TASK_TIMER_LOG_H
#define LEAT_TASK_TIMER_LOG_H

#include "task/task.h"

/** It begins as zero. */
struct timer_log {
    struct buffer unsaved;
    bool is_empty; /* The store is known to have no block. */
};

void timer_log_finish(struct timer_log *log);
/** Notes a timer that has fired. A failure of the store aborts the running work item. */
void timer_log_add(struct timer_log *log, const struct instance *instance, const leat_timer *timer);
/** Returns the time of a logged timer of this key that is after `after_ms` and at most `until_ms`,
 *  or NO_TIME. A failure of the store aborts the running work item. */
int64_t timer_log_find(const struct timer_log *log, const struct instance *instance, leat_bytes key,
                       int64_t after_ms, int64_t until_ms);
/** Stores the new timers, and removes the blocks from before `oldest_ms`. Call it before each
 *  commit. */
enum status timer_log_save(struct timer_log *log, const struct instance *instance,
                           int64_t oldest_ms, struct error *error);

#endif
