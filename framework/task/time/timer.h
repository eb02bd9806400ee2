/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Timer: durable keyed timers of a task, and the periodic schedules of its instances.
 *
 * Invariants
 *  - A durable timer is an entry of the table TIMER_TABLE. It goes through that table like any
 *    other write: changelogged, undone with its unit, restored.
 *  - Its key is its identity, in order of firing:
 *      kind, time, node, NUL, id, null mark, key
 *    The sign bit of the time is flipped, so that byte order is numeric order.
 *  - A *step* (record/extensions/parts.h) stays in memory if it fires next. It is written before
 * any other
 *    unit runs, when its own unit fails, and before a commit.
 *  - Firing removes the entry in the same unit that runs the callback.
 *  - A timer of stream time is due when the watermark of its node has reached its time plus the
 *    node's extra grace. That sum is its *due time*, and orders it among the timers of the task.
 *  - Due timers and ticks of one kind fire in order of time; at the same time durable ones first,
 *    of these that of the node nearer to the source.
 *  - A timer of a node that the topology no longer has, or that takes no timers, stays where it is.
 */
#ifndef LEAT_TASK_TIMER_H
#define LEAT_TASK_TIMER_H

#include "task/task.h"

enum status timer_set(struct instance *instance, leat_time_kind kind, uint32_t id, int64_t time_ms,
                      leat_bytes key);
enum status timer_cancel(struct instance *instance, leat_time_kind kind, uint32_t id,
                         int64_t time_ms, leat_bytes key);
/** The instance that a key of TIMER_TABLE belongs to, or NULL. Fills `timer` with views. */
struct instance *timer_parse(struct task *task, struct bytes stored, leat_timer *timer);
/** In init. */
enum status timer_schedule(struct instance *instance, leat_time_kind kind, int64_t interval_ms,
                           uint32_t id);

#endif
