/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/used.h"

#include "base/status.h"

#include <string.h>

void kafka_used_init(struct kafka_used *used)
{
    *used = (struct kafka_used){0};
    ensure(pthread_mutex_init(&used->lock, NULL) == 0);
}

void kafka_used_finish(struct kafka_used *used)
{
    ensure(used->records.data == NULL && pthread_mutex_destroy(&used->lock) == 0);
}

void kafka_used_add(struct kafka_used *used, rd_kafka_message_t *record)
{
    ensure(record != NULL && pthread_mutex_lock(&used->lock) == 0);
    memcpy(buffer_extend(&used->records, sizeof record), &record, sizeof record);
    ensure(pthread_mutex_unlock(&used->lock) == 0);
}

void kafka_used_free(struct kafka_used *used)
{
    ensure(pthread_mutex_lock(&used->lock) == 0);
    struct buffer taken = used->records;
    used->records = (struct buffer){0};
    ensure(pthread_mutex_unlock(&used->lock) == 0);
    rd_kafka_message_t **records = (void *)taken.data;
    size_t count = taken.size / sizeof *records;
    for (size_t i = 0; i < count; i++) {
        rd_kafka_message_destroy(records[i]);
    }
    buffer_finish(&taken);
}
