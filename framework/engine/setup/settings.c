/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/settings.h"

#include "broker/joined.h"

enum { COMMAND_CONNECT_MS = 10000 }; /* a person waits for it */

static enum status check_scope(const struct config *config, const char *scope,
                               const struct config_properties *properties, struct error *error)
{
    ensure(properties->count == 0 || properties->items != NULL);
    for (size_t i = 0; i < properties->count; i++) {
        const struct named_value *item = &properties->items[i];
        const char *refusal = kafka_property_refusal(scope, item->name);
        if (refusal != NULL) {
            TRY(error_collect(config->mistakes, place_error(item->place, error, "%s", refusal),
                              error));
        }
    }
    return STATUS_OK;
}

/* Here and below, NULL for `cluster` stands for the job's own broker. */
static const struct config_broker *broker_of(const struct config *config,
                                             const struct config_cluster *cluster)
{
    return cluster == NULL ? &config->broker : &cluster->broker;
}

static enum status check_keys(const struct config *config, const struct config_cluster *cluster,
                              struct error *error)
{
    const struct config_broker *given = broker_of(config, cluster);
    if (given->kind != CONFIG_BROKER_KAFKA) {
        return STATUS_OK;
    }
    if (given->token_file != NULL && given->token_command != NULL) {
        return cluster != NULL
                   ? place_error(cluster->place, error,
                                 "expected token_file or token_command, found both")
                   : error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                               "%s: expected broker.token_file or broker.token_command, found both",
                               config->file);
    }
    TRY(check_scope(config, "properties", &given->common, error));
    TRY(check_scope(config, "consumer", &given->consumer, error));
    return check_scope(config, "producer", &given->producer, error);
}

static struct broker_property *copy_properties(const struct config_properties *properties)
{
    struct broker_property *copy = memory_allocate(properties->count * sizeof *copy);
    for (size_t i = 0; i < properties->count; i++) {
        const struct named_value *item = &properties->items[i];
        ensure(item->value.kind == VALUE_STRING);
        copy[i] = (struct broker_property){item->name, item->value.text, item->secret};
    }
    return copy;
}

int64_t settings_connect_timeout(const struct config *config, enum settings_use use)
{
    return use == SETTINGS_RUN || config->broker.connect_timeout_given
               ? config->broker.connect_timeout_ms
               : COMMAND_CONNECT_MS;
}

/* The messages of a broker name the keys of `broker`, which an entry of `clusters` has too. */
static enum status name_cluster(const struct config_cluster *cluster, struct error *error)
{
    static const char *const keys[] = {"broker.properties", "broker.consumer", "broker.token_",
                                       "broker.directory"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const char *at = strstr(error->text, keys[i]);
        if (at != NULL) {
            AUTO_FREE char *text = memory_format("%.*sclusters.%s%s", (int)(at - error->text),
                                                 error->text, cluster->name, strchr(at, '.'));
            (void)error_set(error, error->status, error->code, "%s", text);
        }
    }
    return error_prefix(error, "cluster \"%s\"", cluster->name);
}

/* Without `broker`, the settings for Kafka are only checked. */
static enum status apply(const struct config *config, const struct config_cluster *cluster,
                         enum settings_use use, struct broker **broker, struct error *error)
{
    const struct config_broker *given = broker_of(config, cluster);
    /* The command runs in the file's directory, since every path in the file is relative to it. */
    const char *const command[] = {"/bin/sh",
                                   "-c",
                                   "cd -- \"$1\" > /dev/null && eval \"$2\"",
                                   "token_command",
                                   config->directory,
                                   given->token_command,
                                   NULL};
    AUTO_FREE struct broker_property *common = copy_properties(&given->common);
    AUTO_FREE struct broker_property *consumer = copy_properties(&given->consumer);
    AUTO_FREE struct broker_property *producer = copy_properties(&given->producer);
    struct broker_settings settings = {
        .directory = given->directory,
        .read_only = use == SETTINGS_READ || cluster != NULL,
        .transactional = cluster == NULL && (use == SETTINGS_RUN || broker == NULL),
        .connect_timeout_ms = settings_connect_timeout(config, use),
        .session_timeout_ms = config->broker.session_timeout_ms,
        .transaction_timeout_ms = config->broker.transaction_timeout_ms,
        .callback_timeout_ms = config->callback_timeout_ms,
        .prefetch_size = given->prefetch_size,
        .common = common,
        .consumer = consumer,
        .producer = producer,
        .common_count = given->common.count,
        .consumer_count = given->consumer.count,
        .producer_count = given->producer.count,
        .token_file = given->token_file,
        .token_command = given->token_command == NULL ? NULL : command,
    };
    ensure(given->kind == CONFIG_BROKER_KAFKA || given->directory != NULL);
    enum status status = broker == NULL ? broker_kafka_check(&settings, error)
                         : given->kind == CONFIG_BROKER_KAFKA
                             ? broker_kafka_open(&settings, broker, error)
                             : broker_local_open(&settings, broker, error);
    return status == STATUS_OK || cluster == NULL ? status : name_cluster(cluster, error);
}

static enum status check_cluster(const struct config *config, const struct config_cluster *cluster,
                                 struct error *error)
{
    TRY(check_keys(config, cluster, error));
    if (broker_of(config, cluster)->kind != CONFIG_BROKER_KAFKA ||
        error_count(config->mistakes) > 0 ||
        apply(config, cluster, SETTINGS_READ, NULL, error) == STATUS_OK) {
        return STATUS_OK;
    }
    return error_collect(config->mistakes, error_prefix(error, "%s", config->file), error);
}

enum status settings_check(const struct config *config, struct error *error)
{
    TRY(check_cluster(config, NULL, error));
    for (size_t i = 0; i < config->cluster_count; i++) {
        TRY(check_cluster(config, &config->clusters[i], error));
    }
    return STATUS_OK;
}

enum status settings_open_cluster(const struct config *config, const struct config_cluster *cluster,
                                  enum settings_use use, struct broker **broker,
                                  struct error *error)
{
    TRY(check_keys(config, cluster, error));
    return apply(config, cluster, use, broker, error);
}

static char *grow_command(const struct config *config, const char *topic)
{
    if (config->broker.kind == CONFIG_BROKER_LOCAL) {
        return memory_format("topology topics %s%s grow %s", config->file, config->broker.option,
                             topic);
    }
    const char *servers = "HOST:PORT";
    for (size_t i = 0; i < config->broker.common.count; i++) {
        const struct named_value *item = &config->broker.common.items[i];
        if (strcmp(item->name, "bootstrap.servers") == 0 && !item->secret) {
            servers = item->value.text;
        }
    }
    return memory_format("kafka-topics.sh --bootstrap-server %.*s --alter --topic %s",
                         (int)strcspn(servers, ","), servers, topic);
}

/* A cluster that no source reads is not opened. */
static enum status join_cluster(const struct config *config, const struct config_cluster *cluster,
                                enum settings_use use, struct broker *joined, struct error *error)
{
    struct broker *opened = NULL;
    for (size_t i = 0; i < config->remote_topic_count; i++) {
        const struct config_remote_topic *topic = &config->remote_topics[i];
        if (topic->cluster != cluster) {
            continue;
        }
        if (opened == NULL) {
            TRY(settings_open_cluster(config, cluster, use, &opened, error));
            TRY(joined_add_cluster(joined, cluster->name, opened, error));
        }
        AUTO_FREE char *command = grow_command(config, topic->stand_in);
        bool accepts_loss = topic->source->on_offset_lost != CONFIG_LOST_STOP;
        joined_add_topic(
            joined, &(struct joined_topic){topic->name, topic->stand_in, command, accepts_loss});
    }
    return STATUS_OK;
}

enum status settings_open_broker(const struct config *config, enum settings_use use,
                                 struct broker **broker, struct error *error)
{
    TRY(settings_open_cluster(config, NULL, use, broker, error));
    if (config->remote_topic_count == 0) {
        return STATUS_OK;
    }
    *broker = joined_create(*broker, clock_system());
    enum status status = STATUS_OK;
    for (size_t i = 0; i < config->cluster_count && status == STATUS_OK; i++) {
        status = join_cluster(config, &config->clusters[i], use, *broker, error);
    }
    if (status != STATUS_OK) {
        broker_close(*broker);
        *broker = NULL;
    }
    return status;
}
