/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/internal_topic.h"

#include "base/log.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

const char *internal_topic_setting(const struct config *config, const char *name)
{
    const struct config_properties *own = &config->internal_topics.properties;
    for (size_t i = 0; i < own->count; i++) {
        if (strcmp(own->items[i].name, name) == 0) {
            return own->items[i].value.text;
        }
    }
    return NULL;
}

/* Kafka frees the space of deleted records only by whole segments. */
#define REPARTITION_SEGMENT_SIZE "20971520"

/* Returns segment.bytes for a new topic. Kafka refuses a batch that is larger than a segment, so
   this is at least max.message.bytes. */
static const char *segment_size_of(const struct config *config, bool changelog)
{
    const char *usual = changelog ? PREPARE_SEGMENT_SIZE : REPARTITION_SEGMENT_SIZE;
    const char *batch = internal_topic_setting(config, "max.message.bytes");
    return batch != NULL && strtoll(batch, NULL, 10) > strtoll(usual, NULL, 10) ? batch : usual;
}

/* Managed services allow 8 MiB a message or less, and not every setting. Kafka before 3.6 has no
   limits for timestamps. No error code says which setting was refused, so the attempts go through
   all combinations of those that Leat can do without, the best first. */
enum { SIZE_CHOICES = 3, CREATE_ATTEMPTS = SIZE_CHOICES * 2 * 2 * 2 };

enum { DEFAULT_COUNT = 8 };

/* A value is NULL if the attempt leaves it to the cluster. */
struct defaults {
    struct broker_property items[DEFAULT_COUNT];
};

static struct defaults defaults_of(const struct internal_topic *wanted, int attempt)
{
    static const char *const sizes[SIZE_CHOICES] = {"17825792", "8388608", NULL};
    bool changelog = wanted->topic->role == TOPIC_CHANGELOG;
    const char *timestamps = attempt / SIZE_CHOICES % 2 == 0 ? UNLIMITED_MS : NULL;
    const char *tombstones = attempt / SIZE_CHOICES / 4 == 0 ? "86400000" : NULL;
    const char *segment_size = segment_size_of(wanted->config, changelog);
    return (struct defaults){{
        {"max.message.bytes", sizes[attempt % SIZE_CHOICES]},
        {"cleanup.policy", changelog ? "compact" : "delete"},
        {changelog ? "delete.retention.ms" : "retention.ms", changelog ? tombstones : "-1"},
        {"message.timestamp.type", "CreateTime"},
        {"message.timestamp.before.max.ms", timestamps},
        {"message.timestamp.after.max.ms", timestamps},
        {"retention.bytes", "-1"},
        {"segment.bytes", attempt / SIZE_CHOICES / 2 % 2 == 0 ? segment_size : NULL},
    }};
}

static const char *find_value(const struct broker_property *items, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(items[i].name, name) == 0) {
            return items[i].value;
        }
    }
    return NULL;
}

bool internal_topic_is_default(const struct internal_topic *wanted, const char *name,
                               const char *value)
{
    const struct defaults defaults = defaults_of(wanted, 0);
    const char *usual = find_value(defaults.items, DEFAULT_COUNT, name);
    return usual != NULL && strcmp(usual, value) == 0;
}

/* Lists the settings of the file and of `former`, which it cuts up. Returns their count. */
static size_t list_given(const struct config *config, char *former, struct broker_property *all)
{
    const struct config_properties *own = &config->internal_topics.properties;
    size_t count = 0;
    for (; count < own->count; count++) {
        const struct named_value *item = &own->items[count];
        all[count] = (struct broker_property){item->name, item->value.text, item->secret};
    }
    for (char *value; (value = strsep(&former, ";")) != NULL;) {
        const char *name = strsep(&value, "=");
        if (value != NULL && find_value(all, count, name) == NULL) {
            all[count++] = (struct broker_property){name, value};
        }
    }
    return count;
}

/* `changed` gets how this attempt differs from the first. */
static enum status try_create(struct internal_topic *wanted, struct broker *broker, int attempt,
                              struct buffer *changed, struct error *error)
{
    const struct config *config = wanted->config;
    const struct defaults defaults = defaults_of(wanted, attempt);
    AUTO_FREE char *former =
        memory_text(wanted->former_settings == NULL ? "" : wanted->former_settings);
    size_t most = DEFAULT_COUNT + config->internal_topics.properties.count + strlen(former);
    AUTO_FREE struct broker_property *all = memory_allocate(most * sizeof *all);
    size_t count = list_given(config, former, all);
    changed->size = 0;
    for (size_t i = 0; i < DEFAULT_COUNT; i++) {
        const struct broker_property item = defaults.items[i];
        if (find_value(all, count, item.name) != NULL) {
            continue;
        }
        if (item.value != NULL) {
            all[count++] = item;
        }
        if (item.value == NULL || !internal_topic_is_default(wanted, item.name, item.value)) {
            buffer_format(changed, " %s=%s", item.name,
                          item.value == NULL ? "default" : item.value);
        }
    }
    const char *size = find_value(all, count, "max.message.bytes");
    wanted->max_message_size = size == NULL ? -1 : strtoll(size, NULL, 10);
    struct broker_new_topic topic = {wanted->topic->name, wanted->partitions,
                                     config->internal_topics.replication_factor, all, count};
    if (wanted->former_replicas > 1 && wanted->former_replicas > topic.replication) {
        topic.replication = wanted->former_replicas;
    }
    return wanted->only_checks ? broker_check_creation(broker, &topic, error)
                               : broker_topic_create(broker, topic.name, topic.partitions,
                                                     topic.replication, all, count, error);
}

enum status internal_topic_create(struct internal_topic *wanted, struct broker *broker,
                                  struct error *error)
{
    const struct graph_topic *topic = wanted->topic;
    ensure(wanted->partitions > 0);
    bool kafka = wanted->config->broker.kind == CONFIG_BROKER_KAFKA;
    AUTO(buffer_finish) struct buffer changed = {0};
    enum status status = STATUS_OK;
    bool refused = true;
    int attempts = topic->role == TOPIC_CHANGELOG ? CREATE_ATTEMPTS : CREATE_ATTEMPTS / 2;
    for (int attempt = 0; refused && attempt < attempts; attempt++) {
        status = try_create(wanted, broker, attempt, &changed, error);
        refused = kafka && status != STATUS_OK &&
                  (status == STATUS_BAD_CONFIG || error->code == ERROR_LIMIT);
    }
    if (status == STATUS_OK && !wanted->only_checks) {
        log_write(changed.size == 0 ? LOG_INFO : LOG_WARN, "topics",
                  "created%s topic=%s partitions=%" PRId32 "%s",
                  changed.size == 0 ? "" : " within the limits of this cluster", topic->name,
                  wanted->partitions, buffer_text(&changed));
    }
    if (refused) {
        return error_prefix(error, "the cluster refuses an internal topic; set what it allows in "
                                   "internal_topics.properties or "
                                   "internal_topics.replication_factor");
    }
    return status != STATUS_OK && error->code == ERROR_TOPIC_EXISTS ? STATUS_OK : status;
}

enum status internal_topic_create_empty(const struct config *config, struct broker *broker,
                                        const char *name, int32_t partitions, struct error *error)
{
    const struct config_properties *own = &config->internal_topics.properties;
    AUTO_FREE struct broker_property *properties = memory_allocate(own->count * sizeof *properties);
    for (size_t i = 0; i < own->count; i++) {
        properties[i] = (struct broker_property){own->items[i].name, own->items[i].value.text};
    }
    enum status status =
        broker_topic_create(broker, name, partitions, config->internal_topics.replication_factor,
                            properties, own->count, error);
    if (status == STATUS_OK) {
        log_info("topics", "created topic=%s partitions=%" PRId32, name, partitions);
    }
    return status != STATUS_OK && error->code == ERROR_TOPIC_EXISTS ? STATUS_OK : status;
}
