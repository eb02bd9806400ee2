/* SPDX-License-Identifier: Apache-2.0 */
/* The clusters and topics of a joined broker. They are constant once the broker is in use. */
#ifndef LEAT_BROKER_JOINED_CLUSTERS_H
#define LEAT_BROKER_JOINED_CLUSTERS_H

#include "broker/joined.h"

enum { JOINED_HOME = 0 }; /* The index of the home broker among the clusters. */

struct joined_cluster {
    const char *name; /* NULL for the home broker. */
    struct broker *broker;
    uint32_t identity; /* The hash of its id; 0 if it has none. */
};

struct remote_topic {
    struct joined_topic given;
    const char *bare; /* Its name on its cluster. */
    uint32_t cluster;
};

struct joined {
    struct broker base;
    struct clock *clock;
    struct arena texts;
    struct joined_cluster *clusters;
    struct remote_topic *topics;
    uint32_t cluster_count, topic_count;
};

/** Where a topic is, and what it is called there. */
struct joined_route {
    uint32_t cluster;
    struct broker *broker;
    const char *topic;
};

static inline struct joined *joined_of(struct broker *broker)
{
    return (struct joined *)(void *)broker;
}

static inline struct broker *joined_home(const struct joined *joined)
{
    return joined->clusters[JOINED_HOME].broker;
}

/** NULL for a topic at home. */
const struct remote_topic *joined_find(const struct joined *joined, const char *topic);
struct joined_route joined_route(const struct joined *joined, const char *topic);
/** These translate between a remote topic and its stand-in, and return any other name as it is. */
const char *joined_to_stand_in(const struct joined *joined, const char *topic);
const char *joined_from_stand_in(const struct joined *joined, const char *topic);
/** Returns `status`, and puts the name of another cluster in front of its error. */
enum status joined_name_error(const struct joined *joined, uint32_t cluster, enum status status,
                              struct error *error);

#endif
