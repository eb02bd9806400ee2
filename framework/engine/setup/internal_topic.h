/* SPDX-License-Identifier: Apache-2.0 */
/* Creates a changelog, a repartition or a sink's topic, with the best settings that are allowed. */
#ifndef LEAT_ENGINE_SETUP_INTERNAL_TOPIC_H
#define LEAT_ENGINE_SETUP_INTERNAL_TOPIC_H

#include "broker/broker.h"
#include "topology/graph.h"

/** segment.bytes of a changelog. Kafka never compacts the open segment, so a restore reads it. */
#define PREPARE_SEGMENT_SIZE "67108864"
#define UNLIMITED_MS "9223372036854775807"

struct internal_topic {
    const struct config *config;
    const struct graph_topic *topic;
    int32_t partitions;
    /* A topic that replaces another one has at least its replicas, and those of its settings that
       the file does not give. They have the form "NAME=VALUE;NAME=VALUE;", and may be NULL. */
    int32_t former_replicas;
    const char *former_settings;
    bool only_checks; /* The broker is asked whether it would create the topic. */

    int64_t max_message_size; /* This is a result. It is -1 if the cluster's default applies. */
};

/** It is no error if the topic exists. */
enum status internal_topic_create(struct internal_topic *wanted, struct broker *broker,
                                  struct error *error);
/** The same for a topic that holds no records, and so gets only the settings of the file. */
enum status internal_topic_create_empty(const struct config *config, struct broker *broker,
                                        const char *name, int32_t partitions, struct error *error);
/** Returns the value that `internal_topics.properties` gives a setting, or NULL. */
const char *internal_topic_setting(const struct config *config, const char *name);
/** Returns whether Leat chooses this value by itself. */
bool internal_topic_is_default(const struct internal_topic *wanted, const char *name,
                               const char *value);

#endif
