/* SPDX-License-Identifier: Apache-2.0 */
/* A topic on another cluster is called CLUSTER/TOPIC. Kafka allows no slash in a topic's name. */
#ifndef LEAT_RECORD_TOPIC_NAME_H
#define LEAT_RECORD_TOPIC_NAME_H

#include <stdbool.h>
#include <string.h>

static inline bool leat_topic_is_remote(const char *topic)
{
    return strchr(topic, '/') != NULL;
}

/** The name that the topic has on its own cluster. It points into `topic`. */
static inline const char *leat_topic_bare(const char *topic)
{
    const char *slash = strchr(topic, '/');
    return slash == NULL ? topic : slash + 1;
}

#endif
