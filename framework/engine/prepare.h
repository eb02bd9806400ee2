/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prepare: what a run needs to exist before it starts. Sources and sinks must be there and are
 * never created; internal topics (repartitions, changelogs) are created when missing and compared
 * when not.
 */
#ifndef LEAT_ENGINE_PREPARE_H
#define LEAT_ENGINE_PREPARE_H

#include "engine/worker.h"

/** segment.bytes of a changelog. Kafka never compacts the open segment, so a restore reads it all. */
#define PREPARE_SEGMENT_SIZE "67108864"

struct prepared_topics {
    struct topic_facts *items; /* by index of graph->topics */
    size_t count;
    bool begun, offsets_lost; /* see worker_options */
};

/** STATUS_FATAL with ERROR_NO_TOPIC (and the command that creates it) or ERROR_MISMATCH (both
 * numbers named). `create`: make internal topics; else a missing one is left out (check --online).
 *  `ends`: note where sources end now. */
enum status prepare_topics(const struct program *program, struct broker *broker, bool create,
                           bool ends, struct prepared_topics *topics, struct error *error);
void prepare_finish(struct prepared_topics *topics);

/** The first input of a sub-topology that has the most partitions, and so one for each task. */
uint32_t prepare_largest_input(const struct topic_facts *items,
                               const struct graph_sub_topology *part);

/** Whether an internal topic has the settings that it needs, else STATUS_FATAL/ERROR_MISMATCH. Any
 *  other topic passes. prepare_topics includes this check. */
enum status prepare_check_settings(const struct config *config, const struct graph_topic *topic,
                                   const struct broker_topic *found, struct error *error);

#endif
