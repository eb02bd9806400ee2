/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Retention: warns of results that Kafka will delete at once. Its retention goes by the timestamps
 * of the records, so the results of an old file have expired when they are written.
 */
#ifndef LEAT_ENGINE_RETENTION_H
#define LEAT_ENGINE_RETENTION_H

#include "engine/environment.h"
#include "task/output.h"

/** The age by its timestamp at which a record of the topic is deleted, or 0 if there is none. */
static inline int64_t retention_of(const struct broker_topic *topic)
{
    return topic->deleted && topic->create_time && topic->retention_ms > 0 ? topic->retention_ms
                                                                           : 0;
}

/** Warns if the output is older than the retention of its topic. `warned` is by index of the
 *  graph's topics, and saves a worker the search for a warning that it has raised. */
void retention_check(const struct environment *env, const struct task_output *output, bool *warned);

#endif
