/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/settings.h"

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

static enum status check_keys(const struct config *config, struct error *error)
{
    ensure(config != NULL);
    if (config->broker.kind != CONFIG_BROKER_KAFKA) {
        return STATUS_OK;
    }
    if (config->broker.token_file != NULL && config->broker.token_command != NULL) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "%s: expected broker.token_file or broker.token_command, found both",
                         config->file);
    }
    TRY(check_scope(config, "properties", &config->broker.common, error));
    TRY(check_scope(config, "consumer", &config->broker.consumer, error));
    return check_scope(config, "producer", &config->broker.producer, error);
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

/* Without `broker`, the settings for Kafka are only checked. */
static enum status apply(const struct config *config, enum settings_use use, struct broker **broker,
                         struct error *error)
{
    const struct config_broker *given = &config->broker;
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
        .read_only = use == SETTINGS_READ,
        .connect_timeout_ms = settings_connect_timeout(config, use),
        .session_timeout_ms = given->session_timeout_ms,
        .transaction_timeout_ms = given->transaction_timeout_ms,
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
    return broker == NULL                       ? broker_kafka_check(&settings, error)
           : given->kind == CONFIG_BROKER_KAFKA ? broker_kafka_open(&settings, broker, error)
                                                : broker_local_open(&settings, broker, error);
}

enum status settings_check(const struct config *config, struct error *error)
{
    TRY(check_keys(config, error));
    if (config->broker.kind != CONFIG_BROKER_KAFKA || error_count(config->mistakes) > 0 ||
        apply(config, SETTINGS_READ, NULL, error) == STATUS_OK) {
        return STATUS_OK;
    }
    return error_collect(config->mistakes, error_prefix(error, "%s", config->file), error);
}

enum status settings_open_broker(const struct config *config, enum settings_use use,
                                 struct broker **broker, struct error *error)
{
    TRY(check_keys(config, error));
    return apply(config, use, broker, error);
}
