/* SPDX-License-Identifier: Apache-2.0 */
/* Config clusters: the addresses of `broker` and `clusters`, and the topics on other clusters. */
#include "base/try.h"
#include "base/wording.h"
#include "record/net/loopback.h"
#include "record/topic_name.h"
#include "topology/config/read.h"

#include <string.h>

/* ---- Addresses ---- */

static const struct named_value *find_property(const struct config_properties *properties,
                                               const char *name)
{
    ensure(name != NULL);
    for (size_t i = 0; i < properties->count; i++) {
        if (strcmp(properties->items[i].name, name) == 0) {
            return &properties->items[i];
        }
    }
    return NULL;
}

/* Each server may stand after "PROTOCOL://". */
static bool all_loopback(const char *servers)
{
    size_t count = 0;
    ensure(servers != NULL);
    for (const char *at = servers; *at != 0;) {
        at += strspn(at, " \t,");
        size_t size = strcspn(at, ",");
        size_t trimmed = size;
        while (trimmed > 0 && (at[trimmed - 1] == ' ' || at[trimmed - 1] == '\t')) {
            trimmed--;
        }
        if (trimmed > 0) {
            count++;
            const char *scheme = memmem(at, trimmed, "://", 3);
            size_t skipped = scheme == NULL ? 0 : (size_t)(scheme + 3 - at);
            if (!leat_is_loopback_server(at + skipped, trimmed - skipped)) {
                return false;
            }
        }
        at += size;
    }
    return count > 0;
}

/* `name` may stand in none of the scopes from the first one given on. */
static enum status refuse_property(const struct config_reader *reader,
                                   const struct config_node *broker, size_t first, const char *name,
                                   const char *expected, struct error *error)
{
    static const char *const scopes[] = {"properties", "consumer", "producer"};
    for (size_t i = first; i < sizeof scopes / sizeof *scopes; i++) {
        const struct config_node *found =
            config_node_child(config_node_child(broker, scopes[i]), name);
        if (found != NULL) {
            return config_node_error(reader, found, error, "expected %s, found it here", expected);
        }
    }
    return STATUS_OK;
}

/* `path` names the node as --set does. */
static enum status check_kafka(const struct config_reader *reader, const struct config_node *node,
                               const char *path, const struct config_broker *broker,
                               struct error *error)
{
    if (broker->kind != CONFIG_BROKER_KAFKA) {
        return STATUS_OK;
    }
    const char *shared =
        config_format(reader->arena, "it in %s.properties, where all clients share it", path);
    TRY(refuse_property(reader, node, 1, "bootstrap.servers", shared, error));
    TRY(refuse_property(reader, node, 1, "security.protocol", shared, error));
    TRY(refuse_property(reader, node, 0, "metadata.broker.list",
                        "the brokers in bootstrap.servers alone", error));
    const struct named_value *servers = find_property(&broker->common, "bootstrap.servers");
    const struct config_node *properties = config_node_child(node, "properties");
    properties = properties != NULL ? properties : node;
    if (servers == NULL || servers->value.text[strspn(servers->value.text, " ,")] == 0) {
        return config_node_error(reader, properties, error,
                                 "expected the property \"bootstrap.servers\" (%s.kind is "
                                 "kafka), found none",
                                 path);
    }
    ensure(servers->value.kind == VALUE_STRING);
    if (find_property(&broker->common, "security.protocol") == NULL &&
        !all_loopback(servers->value.text)) {
        return config_node_error(reader, properties, error,
                                 "expected the property \"security.protocol\", which a broker on "
                                 "another machine needs, found none; add --set '%s.properties."
                                 "\"security.protocol\"=plaintext', or for an encrypted broker the "
                                 "same with =ssl (=sasl_ssl if it asks for a user name)",
                                 path);
    }
    return STATUS_OK;
}

enum status config_check_brokers(const struct config_reader *reader, const struct config *config,
                                 struct error *error)
{
    TRY(check_kafka(reader, config_node_child(reader->root, "broker"), "broker", &config->broker,
                    error));
    const struct config_node *clusters = config_node_child(reader->root, "clusters");
    for (size_t i = 0; i < config->cluster_count; i++) {
        const struct config_cluster *cluster = &config->clusters[i];
        const struct config_node *node = config_node_child(clusters, cluster->name);
        if (cluster->broker.kind == CONFIG_BROKER_LOCAL && cluster->broker.directory == NULL) {
            return config_node_error(
                reader, node, error, "expected %s, or the %s of an embedded broker, found neither",
                wording_setting("kind", "kafka").text, wording_key("directory"));
        }
        TRY(check_kafka(reader, node, config_format(reader->arena, "clusters.%s", cluster->name),
                        &cluster->broker, error));
    }
    return STATUS_OK;
}

/* ---- Remote topics ---- */

enum status config_find_cluster(const struct config *config, const char *name,
                                const struct config_cluster **cluster, struct error *error)
{
    AUTO(buffer_finish) struct buffer names = {0};
    for (size_t i = 0; i < config->cluster_count; i++) {
        if (strcmp(config->clusters[i].name, name) == 0) {
            *cluster = &config->clusters[i];
            return STATUS_OK;
        }
        buffer_format(&names, "%s\"%s\"", i == 0 ? "" : " or ", config->clusters[i].name);
    }
    (void)error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG, "expected %s, found \"%.100s\"",
                    names.size > 0 ? buffer_text(&names)
                                   : "an entry of \"clusters\" (the file has none)",
                    name);
    return STATUS_BAD_CONFIG;
}

const struct config_remote_topic *config_find_remote(const struct config *config, const char *name)
{
    const struct config_remote_topic *found = NULL;
    size_t count = 0;
    for (size_t i = 0; i < config->remote_topic_count; i++) {
        const struct config_remote_topic *topic = &config->remote_topics[i];
        if (strcmp(topic->name, name) == 0 || strcmp(leat_topic_bare(topic->name), name) == 0) {
            found = topic;
            count++;
        }
    }
    return count == 1 ? found : NULL;
}

static bool is_read(const struct config *config, const char *topic)
{
    for (size_t i = 0; i < config->source_count; i++) {
        if (config_source_lists(&config->sources[i], topic)) {
            return true;
        }
    }
    return false;
}

static bool is_written(const struct config *config, const char *topic)
{
    for (size_t i = 0; i < config->sink_count; i++) {
        if (config->sinks[i].topic != NULL && strcmp(config->sinks[i].topic, topic) == 0) {
            return true;
        }
    }
    return config->dead_letter != NULL && strcmp(config->dead_letter, topic) == 0;
}

const char *config_qualify_topic(const struct config *config, const char *name)
{
    const struct config_remote_topic *remote = config_find_remote(config, name);
    return remote == NULL || is_read(config, name) ? name : remote->name;
}

bool config_is_stand_in(const struct config *config, const char *topic)
{
    for (size_t i = 0; i < config->remote_topic_count; i++) {
        if (strcmp(config->remote_topics[i].stand_in, topic) == 0) {
            return true;
        }
    }
    return false;
}

/* `node` is the source's key `cluster`. */
static enum status link_source(const struct config_reader *reader, const struct config_node *node,
                               struct config *config, struct config_source *source,
                               struct error *error)
{
    const struct config_cluster *cluster = NULL;
    struct error unknown;
    if (config_find_cluster(config, source->cluster, &cluster, &unknown) != STATUS_OK) {
        return config_node_error(reader, node, error, "%s", unknown.text);
    }
    for (size_t t = 0; t < source->topic_count; t++) {
        const char *stand_in = config_format(reader->arena, "%s-%s-%s-offsets", config->application,
                                             cluster->name, source->topics[t]);
        if (strlen(stand_in) > CONFIG_TOPIC_SIZE) {
            return config_node_error(reader, node, error,
                                     "expected at most %d characters in the name of the topic "
                                     "<application>-<cluster>-<topic>-offsets, found %zu; shorten "
                                     "the name of the application or the cluster",
                                     CONFIG_TOPIC_SIZE, strlen(stand_in));
        }
        if (is_read(config, stand_in) || is_written(config, stand_in)) {
            return config_node_error(reader, node, error,
                                     "expected topic %s to be free for the offsets of this source, "
                                     "found it in the file; rename the cluster",
                                     stand_in);
        }
        source->topics[t] = config_format(reader->arena, "%s/%s", cluster->name, source->topics[t]);
        config->remote_topics[config->remote_topic_count++] =
            (struct config_remote_topic){source->topics[t], stand_in, source, cluster};
    }
    return STATUS_OK;
}

enum status config_link_clusters(const struct config_reader *reader, struct config *config,
                                 struct error *error)
{
    size_t most = 0;
    for (size_t i = 0; i < config->source_count; i++) {
        most += config->sources[i].topic_count;
    }
    config->remote_topics = config_take(reader->arena, most * sizeof *config->remote_topics);
    const struct config_node *node = config_node_child(reader->root, "sources")->first;
    for (; node != NULL; node = node->next) {
        const struct config_node *cluster = config_node_child(node, "cluster");
        if (cluster != NULL) {
            TRY(link_source(reader, cluster, config, &config->sources[node->index], error));
        }
    }
    return STATUS_OK;
}
