/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Flush delay: how long a worker's stores may lag behind its committed transactions.
 *
 * Each flush of a durable store syncs its file, and the changelog has the changes anyway. So a
 * store flushes once a second, unless state.flush_interval is set or somebody reads it. The stores
 * of `queries` always count as read. A flush writes at least six pages however little has changed,
 * so many stores share about 20 flushes a second, up to a delay of five seconds.
 *
 * A reader in another process tells the workers by a lock. Both use shared locks on one byte each
 * of the instance's directory, which need no right to write and end with their process:
 *
 *   READING  A reader holds it. The workers then flush at once, and after each transaction.
 *   LAGGING  A worker holds it while one of its stores lags. The reader waits until none does.
 *
 * On a file system without such locks, nothing is delayed.
 */
#ifndef LEAT_ENGINE_FLUSH_DELAY_H
#define LEAT_ENGINE_FLUSH_DELAY_H

#include "engine/assignment.h"

struct flush_delay;

struct flush_delay *flush_delay_create(const struct environment *env,
                                       const struct assignment *assignment);
void flush_delay_destroy(struct flush_delay *delay);

/** Whether a reader waits for the stores. */
bool flush_delay_has_reader(const struct flush_delay *delay);
/** The least time between two flushes of a task's store, while no reader waits. */
int64_t flush_delay_us(const struct flush_delay *delay, const struct assigned_task *assigned);
/** Tells readers whether a store lags. Call it whenever that may have changed. */
void flush_delay_publish(struct flush_delay *delay);

/** For a reader: waits until the stores in an instance's directory hold all that it had committed
 * before the call. After three seconds it warns and returns. */
void flush_delay_await(const char *instance_directory);

#endif
