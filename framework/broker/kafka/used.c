/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/used.h"

#include "broker/kafka/handle.h"

#include <string.h>

void kafka_used_add(struct kafka_used *used, const struct broker_record *record, int64_t limit)
{
    rd_kafka_message_t *message = record->handle;
    used->size += (int64_t)(message->key_len + message->len) + KAFKA_RECORD_OVERHEAD;
    for (uint32_t i = 0; i < record->header_count; i++) {
        used->size += (int64_t)(strlen(record->headers[i].name) + record->headers[i].value.size);
    }
    if (used->size < limit) {
        memcpy(buffer_extend(&used->records, sizeof(void *)), (void *)&message, sizeof(void *));
        return;
    }
    rd_kafka_message_destroy(message);
    kafka_used_free(used);
}

void kafka_used_free(struct kafka_used *used)
{
    rd_kafka_message_t **records = (rd_kafka_message_t **)(void *)used->records.data;
    for (size_t i = 0; i < used->records.size / sizeof(void *); i++) {
        rd_kafka_message_destroy(records[i]);
    }
    used->records.size = 0;
    used->size = 0;
}

void kafka_used_finish(struct kafka_used *used)
{
    kafka_used_free(used);
    buffer_finish(&used->records);
}
