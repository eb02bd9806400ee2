/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/position_topic.h"

#include "base/clock.h"
#include "topology/patterns.h"

#include <inttypes.h>

enum { POLL_MS = 100 };

static enum status create(const struct config *config, struct broker *broker, const char *topic,
                          bool small_segments, struct error *error)
{
    const struct config_properties *own = &config->internal_topics.properties;
    AUTO_FREE struct broker_property *all = memory_allocate((own->count + 2) * sizeof *all);
    size_t count = 0;
    all[count++] = (struct broker_property){"cleanup.policy", "compact", false};
    for (size_t i = 0; i < own->count; i++) {
        const struct named_value *item = &own->items[i];
        small_segments = small_segments && strcmp(item->name, "segment.bytes") != 0;
        if (strcmp(item->name, "cleanup.policy") != 0) {
            all[count++] = (struct broker_property){item->name, item->value.text, item->secret};
        }
    }
    if (small_segments) { /* Kafka never compacts the newest segment, and each start reads it. */
        all[count++] = (struct broker_property){"segment.bytes", "16777216", false};
    }
    enum status status = broker_topic_create(
        broker, topic, 1, config->internal_topics.replication_factor, all, count, error);
    return status != STATUS_OK && error->code == ERROR_TOPIC_EXISTS ? STATUS_OK : status;
}

enum status position_topic_prepare(const struct config *config, struct broker *broker,
                                   const char *topic, struct error *error)
{
    for (size_t i = 0; i < config->source_count; i++) {
        if (patterns_source_reads(config, &config->sources[i], topic)) {
            return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                             "source \"%s\" would read the positions in topic %s; narrow the "
                             "source, or give --resume another name",
                             config->sources[i].name, topic);
        }
    }
    struct broker_topic found;
    enum status status = broker_topic_get(broker, topic, &found, error);
    if (status == STATUS_NOT_FOUND) {
        /* A managed cluster may refuse the size of the segments. */
        status = create(config, broker, topic, true, error);
        return status == STATUS_OK ? status : create(config, broker, topic, false, error);
    }
    if (status == STATUS_OK && found.deleted) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "topic %s would delete old positions; set its cleanup.policy to compact",
                         topic);
    }
    return status;
}

enum status position_topic_open(struct broker *broker, const char *topic, int64_t offset,
                                bool uncommitted, struct consumer **consumer, struct error *error)
{
    const struct consumer_options options = {.uncommitted = uncommitted};
    const struct consumer_assignment assignment = {.topic = topic, .offset = offset};
    TRY(consumer_open(broker, &options, consumer, error));
    return consumer_assign(*consumer, &assignment, 1, error);
}

static enum status take(const struct broker_record *record, json_t *positions, struct error *error)
{
    if (record->key.data != NULL && record->value.data == NULL) {
        (void)json_object_deln(positions, record->key.data, record->key.size);
        return STATUS_OK;
    }
    json_t *value = json_loadb(record->value.data, record->value.size, 0, NULL);
    if (record->key.data == NULL || !json_is_object(value)) {
        json_decref(value);
        return error_set(
            error, STATUS_FATAL, ERROR_CORRUPT,
            "offset %" PRId64
            " is not a position; if the topic has another use, give --resume another name",
            record->offset);
    }
    ensure(json_object_setn_new_nocheck(positions, record->key.data, record->key.size, value) == 0);
    return STATUS_OK;
}

static enum status read_until(struct consumer *consumer, int64_t end, int64_t patience_ms,
                              json_t *positions, struct error *error)
{
    int64_t heard_ms = clock_system_ms();
    while (clock_system_ms() - heard_ms < patience_ms) {
        struct consumer_event event = {0};
        enum status status = consumer_poll(consumer, POLL_MS, &event, error);
        if (status == STATUS_RETRY) {
            continue;
        }
        TRY(status);
        if (event.kind == CONSUMER_END && event.offset >= end) {
            return STATUS_OK;
        }
        if (event.kind == CONSUMER_RECORD) {
            status = take(&event.record, positions, error);
            consumer_release(consumer, &event.record);
            TRY(status);
            heard_ms = clock_system_ms();
        }
    }
    return error_set(error, STATUS_RETRY, ERROR_TIMED_OUT,
                     "its end was not reached within broker.connect_timeout");
}

enum status position_topic_read(struct broker *broker, const char *topic, int64_t patience_ms,
                                json_t *positions, struct error *error)
{
    int64_t start = 0;
    int64_t end = 0;
    TRY(broker_log_range(broker, topic, 0, &start, &end, error));
    if (start == end) {
        return STATUS_OK;
    }
    struct consumer *consumer = NULL;
    enum status status = position_topic_open(broker, topic, start, false, &consumer, error);
    if (status == STATUS_OK) {
        status = read_until(consumer, end, patience_ms, positions, error);
    }
    consumer_close(consumer);
    return status == STATUS_OK ? status : error_prefix(error, "topic %s", topic);
}
