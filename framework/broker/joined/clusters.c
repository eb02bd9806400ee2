/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/joined/clusters.h"

#include "record/topic_name.h"

static const char *keep_text(struct joined *joined, const char *text)
{
    return arena_copy(&joined->texts, text, strlen(text) + 1);
}

enum status joined_add_cluster(struct broker *broker, const char *name, struct broker *cluster,
                               struct error *error)
{
    struct joined *joined = joined_of(broker);
    uint32_t index = joined->cluster_count++;
    joined->clusters =
        memory_resize(joined->clusters, joined->cluster_count * sizeof *joined->clusters);
    joined->clusters[index] = (struct joined_cluster){keep_text(joined, name), cluster};
    enum status status = broker_identity(cluster, &joined->clusters[index].identity, error);
    return joined_name_error(joined, index, status, error);
}

void joined_add_topic(struct broker *broker, const struct joined_topic *topic)
{
    struct joined *joined = joined_of(broker);
    ensure(joined->cluster_count > 1 && leat_topic_is_remote(topic->name));
    const struct joined_topic copy = {keep_text(joined, topic->name),
                                      keep_text(joined, topic->stand_in),
                                      keep_text(joined, topic->grow_command), topic->accepts_loss};
    joined->topics =
        memory_resize(joined->topics, (joined->topic_count + 1) * sizeof *joined->topics);
    joined->topics[joined->topic_count++] =
        (struct remote_topic){copy, leat_topic_bare(copy.name), joined->cluster_count - 1};
}

const struct remote_topic *joined_find(const struct joined *joined, const char *topic)
{
    for (uint32_t i = 0; i < joined->topic_count; i++) {
        if (strcmp(joined->topics[i].given.name, topic) == 0) {
            return &joined->topics[i];
        }
    }
    return NULL;
}

struct joined_route joined_route(const struct joined *joined, const char *topic)
{
    const struct remote_topic *remote = joined_find(joined, topic);
    if (remote == NULL) {
        return (struct joined_route){JOINED_HOME, joined_home(joined), topic};
    }
    return (struct joined_route){remote->cluster, joined->clusters[remote->cluster].broker,
                                 remote->bare};
}

const char *joined_to_stand_in(const struct joined *joined, const char *topic)
{
    const struct remote_topic *remote = joined_find(joined, topic);
    return remote == NULL ? topic : remote->given.stand_in;
}

const char *joined_from_stand_in(const struct joined *joined, const char *topic)
{
    for (uint32_t i = 0; i < joined->topic_count; i++) {
        if (strcmp(joined->topics[i].given.stand_in, topic) == 0) {
            return joined->topics[i].given.name;
        }
    }
    return topic;
}

enum status joined_name_error(const struct joined *joined, uint32_t cluster, enum status status,
                              struct error *error)
{
    if (cluster != JOINED_HOME && status != STATUS_OK && status != STATUS_NOT_FOUND) {
        (void)error_prefix(error, "cluster \"%s\"", joined->clusters[cluster].name);
    }
    return status;
}
