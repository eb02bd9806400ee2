/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/topics/produce_target.h"

#include "admin/topics.h"
#include "base/log.h"
#include "base/random.h"
#include "base/try.h"

#include <inttypes.h>

enum {
    WAIT_MS = 100,
    /* The most that either broker adds to a record that is alone in its batch, and to a header. */
    RECORD_OVERHEAD = 96,
    HEADER_OVERHEAD = 12
};

enum status produce_target_find(struct produce_target *target, struct error *error)
{
    enum status status = broker_topic_get(target->broker, target->name, &target->facts, error);
    if (status == STATUS_NOT_FOUND) {
        return topic_missing(target->broker, target->config, target->name, error);
    }
    target->partitions = target->facts.partition_count;
    return status;
}

enum status produce_target_open(struct produce_target *target, const char *id, struct error *error)
{
    TRY(producer_open(target->broker, id, &target->producer, error));
    enum status status = STATUS_OK;
    PATIENTLY(target, status, producer_ready(target->producer, WAIT_MS, error));
    if (status != STATUS_OK) {
        return status;
    }
    TRY(producer_topic(target->producer, target->name, &target->topic, &target->partitions, error));
    ensure(target->partitions > 0);
    struct random random;
    random_init(&random, random_system_seed());
    target->next_partition = (int32_t)random_below(&random, (uint64_t)target->partitions);
    return STATUS_OK;
}

void produce_target_close(struct produce_target *target)
{
    producer_close(target->producer);
    target->producer = NULL;
}

bool produce_target_skips_header(const struct produce_target *target,
                                 const struct record_input *record, uint64_t line,
                                 const char *input)
{
    bool header = line == 1 && record->key.data == NULL && target->format != NULL &&
                  topic_format_is_header(target->format, record->value);
    if (header && input != NULL) {
        log_warn("produce", "%s: line 1 is left out, because it is the header; --raw keeps it",
                 input);
    }
    return header;
}

enum status produce_target_encode(const struct produce_target *target, struct record_input *record,
                                  struct error *error)
{
    if (record->partition >= target->partitions) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_NO_TOPIC,
                         "partition %d asked for; topic %s has %d", record->partition, target->name,
                         target->partitions);
    }
    return target->format == NULL ? STATUS_OK : topic_format_encode(target->format, record, error);
}

enum status produce_target_check(const struct produce_target *target,
                                 const struct record_input *record, struct error *error)
{
    size_t size = record->key.size + record->value.size + RECORD_OVERHEAD;
    for (uint32_t i = 0; i < record->header_count; i++) {
        size += strlen(record->headers[i].name) + record->headers[i].value.size + HEADER_OVERHEAD;
    }
    int64_t most = target->facts.max_message_size;
    if (most >= 0 && size > (uint64_t)most) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_TOO_LARGE,
                         "a record of %zu bytes is too large for topic %s: its max.message.bytes "
                         "is %" PRId64,
                         size, target->name, most);
    }
    if (target->facts.compacted && record->key.data == NULL) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER,
                         "a record without a key cannot go to the compacted topic %s; --key names "
                         "the field that holds it",
                         target->name);
    }
    return STATUS_OK;
}

static int32_t partition_for(struct produce_target *target, const struct record_input *record)
{
    ensure(target->partitions > 0);
    if (record->partition >= 0) {
        return record->partition;
    }
    if (record->key.data != NULL) {
        return leat_key_partition(target->partitioner,
                                  (leat_bytes){record->key.data, record->key.size},
                                  target->partitions);
    }
    target->next_partition = (target->next_partition + 1) % target->partitions;
    return target->next_partition;
}

enum status produce_target_send(struct produce_target *target, const struct record_input *record,
                                uint64_t origin, struct error *error)
{
    struct broker_output output = {
        .topic = target->topic,
        .partition = partition_for(target, record),
        .key = record->key,
        .value = record->value,
        .headers = record->headers,
        .header_count = record->header_count,
        .timestamp_ms = record->timestamp_ms,
        .origin = origin,
    };
    enum status status = STATUS_OK;
    PATIENTLY(target, status, producer_send(target->producer, &output, error));
    return status;
}
