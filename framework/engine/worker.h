/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Worker: one thread with one consumer, one transactional producer, and the tasks whose partitions
 * the consumer group has assigned to it. It corresponds to a StreamThread of Kafka Streams under
 * exactly_once_v2 (KIP-447): one transaction holds the work of all its tasks.
 *
 * A worker is deterministic. All its input comes through broker.h, store.h, threads.h, the clock
 * and the random source, and only calls of these may block. It shares nothing mutable with other
 * workers except the stop flag, the key guard, the warnings, and the lists of open stores and of
 * copies. So the simulator can run each worker on a stack of its own, and switch between them
 * inside those calls.
 *
 * Comments in the engine cite docs/internals/protocol.md by label: `step N` of a commit
 * (transaction.c), `RN` of a recovery (recovery/recovery.h), `rule N`, and the invariant `IN`.
 */
#ifndef LEAT_ENGINE_WORKER_H
#define LEAT_ENGINE_WORKER_H

#include "engine/environment.h"

/** Runs until a stop is requested, until the end of the input (until_end), or until a failure that
 * recovery cannot fix. The code is ERROR_FENCED or ERROR_FENCED_INSTANCE if the worker gave up
 * because another process uses its name. */
enum status worker_run(const struct worker_options *options, struct error *error);

#endif
