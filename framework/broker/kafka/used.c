/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/used.h"

#include "base/status.h"

#include <string.h>

enum { FREE_ALL_EVERY = 256 }; /* answers: five seconds, if the only node has nothing to say */

void kafka_used_init(struct kafka_used *used)
{
    *used = (struct kafka_used){0};
    ensure(pthread_mutex_init(&used->lock, NULL) == 0);
}

void kafka_used_finish(struct kafka_used *used)
{
    for (size_t i = 0; i < KAFKA_USED_LISTS; i++) {
        ensure(used->lists[i].data == NULL);
    }
    ensure(pthread_mutex_destroy(&used->lock) == 0);
}

static struct buffer *list_of(struct kafka_used *used, int32_t node)
{
    return &used->lists[(uint32_t)node % KAFKA_USED_LISTS];
}

void kafka_used_add(struct kafka_used *used, rd_kafka_message_t *record)
{
    struct buffer *list = list_of(used, rd_kafka_message_broker_id(record));
    ensure(pthread_mutex_lock(&used->lock) == 0);
    memcpy(buffer_extend(list, sizeof record), &record, sizeof record);
    ensure(pthread_mutex_unlock(&used->lock) == 0);
}

static void free_list(struct kafka_used *used, struct buffer *list)
{
    ensure(pthread_mutex_lock(&used->lock) == 0);
    struct buffer taken = *list;
    *list = (struct buffer){0};
    ensure(pthread_mutex_unlock(&used->lock) == 0);
    rd_kafka_message_t **records = (void *)taken.data;
    for (size_t i = 0; i < taken.size / sizeof *records; i++) {
        rd_kafka_message_destroy(records[i]);
    }
    buffer_finish(&taken);
}

void kafka_used_answered(struct kafka_used *used, int32_t node)
{
    free_list(used, list_of(used, node));
    if (atomic_fetch_add(&used->answers, 1) % FREE_ALL_EVERY == 0) {
        kafka_used_free(used);
    }
}

void kafka_used_free(struct kafka_used *used)
{
    for (size_t i = 0; i < KAFKA_USED_LISTS; i++) {
        free_list(used, &used->lists[i]);
    }
}
