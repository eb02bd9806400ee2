/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Key guard: finds a key that two tasks of one node share. Each of them then has a part of that
 * key's state, which gives partial sums and joins that miss. The causes are a forgotten
 * repartition, a lookup by a field, and writers with different partitioners.
 *
 * A process has one guard. It owns the samples of all tasks (task/warnings/key_sample.h) and
 * compares them. A key is *shared* if two tasks have used its state, or if one task has missed a
 * row of a lookup table that only another task has. A shared key stops the run. key_watch.h
 * connects the guard with a task. Any thread.
 */
#ifndef LEAT_ENGINE_KEY_GUARD_H
#define LEAT_ENGINE_KEY_GUARD_H

#include "task/program.h"
#include "task/warnings/key_sample.h"

enum { KEY_GUARD_INTERVAL_US = 1000000 }; /* the least time between two comparisons */

/** What a task has learned of one of its nodes. */
struct key_guard_task {
    uint32_t node;
    int32_t partition, partition_count;
    int64_t ttl_ms; /* as given to leat_declare_keys */
};

struct key_guard;

/** `program` must outlive the guard. */
struct key_guard *key_guard_create(const struct program *program);
/** Takes NULL. */
void key_guard_destroy(struct key_guard *guard);

/** The task's sample, which lives as long as the guard. Its owner is the thread that holds the lock
 * of the task's directory. NULL: the node's keys are not sampled. */
struct key_sample *key_guard_sample(struct key_guard *guard, const struct key_guard_task *task);
/** Says whether a task that has a sample has read its lookup tables to their end. Until it has, a
 * row that it missed may still come: a table can be in every partition. */
void key_guard_caught_up(struct key_guard *guard, uint32_t node, int32_t partition, bool caught_up,
                         int64_t now_us);

/** Compares the samples, if they have changed and the last comparison is long enough ago.
 * STATUS_FATAL: a shared key stops the run. Every later call then gives the same error. */
enum status key_guard_compare(struct key_guard *guard, int64_t now_us, struct error *error);
/** The last comparison, after all workers have ended. `complete`: they have read all input. */
enum status key_guard_finish(struct key_guard *guard, bool complete, struct error *error);

#endif
