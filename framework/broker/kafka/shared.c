/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/shared.h"

#include "base/bytes.h"

#include <stdlib.h>
#include <string.h>

static bool same_group(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static struct kafka_shared *find(struct broker_kafka *broker, const char *group)
{
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    struct kafka_shared *shared = broker->shared;
    while (shared != NULL && !same_group(shared->group, group)) {
        shared = shared->next;
    }
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    return shared;
}

enum status kafka_shared_get(struct broker_kafka *broker, const char *group,
                             struct kafka_shared **out, struct error *error)
{
    *out = find(broker, group);
    if (*out != NULL) {
        return STATUS_OK;
    }
    struct kafka_shared *fresh = memory_allocate(sizeof *fresh);
    const struct kafka_use use = {KAFKA_READER, .uncommitted = group != NULL, .group = group};
    if (kafka_handle_open(&fresh->handle, broker, use, error) != STATUS_OK) {
        free(fresh);
        return error->status;
    }
    fresh->group = memory_text(group);
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    fresh->next = broker->shared; /* if another thread was quicker, there are two: no harm */
    broker->shared = fresh;
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    *out = fresh;
    return STATUS_OK;
}

void kafka_shared_close(struct broker_kafka *broker)
{
    while (broker->shared != NULL) {
        struct kafka_shared *next = broker->shared->next;
        ensure(broker->shared->handle.rk != NULL);
        kafka_handle_close(&broker->shared->handle);
        free(broker->shared->group);
        free(broker->shared);
        broker->shared = next;
    }
}
