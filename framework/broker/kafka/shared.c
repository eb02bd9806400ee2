/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/shared.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "base/threads.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { CLOSERS_WAIT_S = 2 };

static bool same_group(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static struct kafka_shared *take(struct broker_kafka *broker, const char *group,
                                 enum kafka_shared_kind kind)
{
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    struct kafka_shared *shared = broker->shared;
    while (shared != NULL && (!same_group(shared->group, group) || shared->kind != kind)) {
        shared = shared->next;
    }
    if (shared != NULL) {
        shared->users++;
    }
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    return shared;
}

static enum status get(struct broker_kafka *broker, const char *group, enum kafka_shared_kind kind,
                       struct kafka_shared **out, struct error *error)
{
    *out = take(broker, group, kind);
    if (*out != NULL) {
        return STATUS_OK;
    }
    struct kafka_shared *fresh = memory_allocate(sizeof *fresh);
    const struct kafka_use use = {KAFKA_READER, .uncommitted = kind == KAFKA_SEES_ALL,
                                  .cache_ms = kind == KAFKA_FORGETS_TOPICS ? 1 : 0, .group = group};
    if (kafka_handle_open(&fresh->handle, broker, use, error) != STATUS_OK) {
        free(fresh);
        return error->status;
    }
    fresh->group = memory_text(group);
    fresh->kind = kind;
    fresh->opened_ms = clock_system_ms();
    fresh->users = 2;
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    fresh->next = broker->shared; /* if another thread was quicker, there are two: no harm */
    broker->shared = fresh;
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    *out = fresh;
    return STATUS_OK;
}

enum status kafka_shared_get(struct broker_kafka *broker, const char *group,
                             struct kafka_shared **out, struct error *error)
{
    ensure(group != NULL);
    return get(broker, group, KAFKA_SEES_ALL, out, error);
}

enum status kafka_shared_get_stable(struct broker_kafka *broker, const char *group,
                                    struct kafka_shared **out, struct error *error)
{
    return get(broker, group, KAFKA_SEES_COMMITTED, out, error);
}

enum status kafka_shared_get_reader(struct broker_kafka *broker, enum kafka_shared_kind kind,
                                    struct kafka_shared **out, struct error *error)
{
    return get(broker, NULL, kind, out, error);
}

bool kafka_damages_its_cache(void)
{
    return rd_kafka_version() >= 0x02040000 && rd_kafka_version() < 0x020a0000;
}

static void destroy(struct kafka_shared *shared)
{
    kafka_handle_close(&shared->handle);
    free(shared->group);
    free(shared);
}

static void *run_closer(void *handle)
{
    kafka_handle_close_unbounded(handle);
    return NULL;
}

/* Frees the retired handles whose close ends by that time. */
static void join_closers(struct broker_kafka *broker, struct timespec until)
{
    for (struct kafka_shared **link = &broker->closing; *link != NULL;) {
        struct kafka_shared *shared = *link;
        if (pthread_timedjoin_np(shared->closer, NULL, &until) == 0) {
            *link = shared->next;
            destroy(shared);
        } else {
            link = &shared->next;
        }
    }
}

/* If a request waits for a lost coordinator that has no successor, librdkafka leaks a reference to
   that broker, and the close never ends. That must not end the run, so it gets a thread. */
static void close_in_background(struct kafka_shared *shared)
{
    struct broker_kafka *broker = shared->handle.broker;
    if (pthread_create(&shared->closer, NULL, run_closer, &shared->handle) != 0) {
        destroy(shared);
        return;
    }
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    join_closers(broker, (struct timespec){0});
    shared->next = broker->closing;
    broker->closing = shared;
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
}

void kafka_shared_release(struct kafka_shared **shared)
{
    if (*shared == NULL) {
        return;
    }
    struct broker_kafka *broker = (*shared)->handle.broker;
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    bool last = --(*shared)->users == 0;
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    if (last) {
        close_in_background(*shared);
    }
}

void kafka_shared_retire(struct kafka_shared *shared)
{
    struct broker_kafka *broker = shared->handle.broker;
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    for (struct kafka_shared **link = &broker->shared; *link != NULL; link = &(*link)->next) {
        if (*link == shared) {
            *link = shared->next;
            shared->users--;
            break;
        }
    }
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
}

static void retire_readers(struct broker_kafka *broker, enum kafka_shared_kind kind)
{
    struct kafka_shared *shared = NULL;
    while ((shared = take(broker, NULL, kind)) != NULL) {
        kafka_shared_retire(shared);
        kafka_shared_release(&shared);
    }
}

void kafka_shared_forget_topics(struct broker_kafka *broker)
{
    if (kafka_damages_its_cache()) {
        retire_readers(broker, KAFKA_SEES_ALL);
        retire_readers(broker, KAFKA_SEES_COMMITTED);
    }
}

bool kafka_shared_close(struct broker_kafka *broker)
{
    while (broker->shared != NULL) {
        struct kafka_shared *next = broker->shared->next;
        destroy(broker->shared);
        broker->shared = next;
    }
    join_closers(broker, threads_deadline(CLOCK_REALTIME, CLOSERS_WAIT_S * INT64_C(1000)));
    return broker->closing == NULL;
}
