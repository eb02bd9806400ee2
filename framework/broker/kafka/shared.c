/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/shared.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/threads.h"
#include "broker/kafka/error.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { CLOSERS_WAIT_S = 2, PURGES_WAIT_MS = 1000, NEW_PROBE_MS = 200 };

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
    while ((*out = take(broker, group, kind)) != NULL && kafka_handle_is_outworn(&(*out)->handle)) {
        kafka_shared_retire(*out);
        kafka_shared_release(out);
    }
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

/* ---- The probe ---- */

/* A topic that has expired from the cache may return with another id. An import waits until a
   suspended process has lost its session, and by then that has forgotten the old topics. librdkafka
   asks again for what has expired, so a shorter time would cost requests. An answer that is on its
   way during the suspension can still damage the cache. */
static struct kafka_shared *open_probe(struct broker_kafka *broker,
                                       void (*set_callbacks)(rd_kafka_conf_t *),
                                       struct error *error)
{
    int cache_ms = kafka_timeout(broker->session_timeout_ms * 9 / 10);
    const struct kafka_use use = {KAFKA_PROBE, .set_callbacks = set_callbacks,
                                  .cache_ms = kafka_damages_its_cache() ? cache_ms : 0};
    struct kafka_shared *probe = memory_allocate(sizeof *probe);
    if (kafka_handle_open(&probe->handle, broker, use, error) != STATUS_OK) {
        free(probe);
        return NULL;
    }
    probe->purged = rd_kafka_queue_new(probe->handle.rk);
    probe->users = 1;
    return probe;
}

enum status kafka_probe_open(struct broker_kafka *broker, void (*set_callbacks)(rd_kafka_conf_t *),
                             struct error *error)
{
    broker->probe = open_probe(broker, set_callbacks, error);
    broker->has_probe = broker->probe != NULL;
    return broker->has_probe ? STATUS_OK : error->status;
}

/* Returns the probe with one more user, and whether the caller is to replace it. */
static struct kafka_shared *take_probe(struct broker_kafka *broker, bool *replaces)
{
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    struct kafka_shared *probe = broker->probe;
    probe->users++;
    *replaces = kafka_handle_is_outworn(&probe->handle) &&
                clock_system_ms() - probe->replaced_ms >= KAFKA_REQUEST_MS;
    probe->replaced_ms = *replaces ? clock_system_ms() : probe->replaced_ms;
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    return probe;
}

/* The old one stays if no new one opens, as while a certificate is half written. */
static void replace_probe(struct broker_kafka *broker)
{
    struct error error;
    struct kafka_shared *fresh = open_probe(broker, NULL, &error);
    if (fresh == NULL) {
        log_warn("broker", "%s", error.text);
        return;
    }
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    struct kafka_shared *former = broker->probe;
    broker->probe = fresh;
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    kafka_shared_release(&former);
}

struct kafka_shared *kafka_probe_get(struct broker_kafka *broker)
{
    bool replaces = false;
    struct kafka_shared *probe = take_probe(broker, &replaces);
    if (!replaces) {
        return probe;
    }
    replace_probe(broker);
    kafka_shared_release(&probe);
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    probe = broker->probe;
    probe->users++;
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    return probe;
}

bool kafka_probe_supersedes(const struct kafka_handle *handle)
{
    if (!kafka_handle_is_superseded(handle)) {
        AUTO(kafka_shared_release) struct kafka_shared *probe = kafka_probe_get(handle->broker);
        const struct rd_kafka_metadata *metadata = NULL;
        if (rd_kafka_metadata(probe->handle.rk, 0, NULL, &metadata,
                              kafka_patience(handle->broker, NEW_PROBE_MS, 1)) ==
            RD_KAFKA_RESP_ERR_NO_ERROR) {
            rd_kafka_metadata_destroy(metadata);
        }
    }
    return kafka_handle_is_superseded(handle);
}

/* The close would drop a request that is not sent yet, and a short run would never purge. */
static void await_purges(struct kafka_shared *probe)
{
    int64_t end_ms = clock_system_ms() + PURGES_WAIT_MS;
    for (int open = atomic_load(&probe->open_purges); open > 0; open--) {
        rd_kafka_event_t *answer =
            rd_kafka_queue_poll(probe->purged, kafka_timeout(end_ms - clock_system_ms()));
        if (answer != NULL) {
            rd_kafka_event_destroy(answer);
        }
    }
}

/* ---- The metadata of a topic ---- */

/* A handle keeps each topic object for good, and asks for its metadata whenever the cache lacks
   them. In the versions that damage their cache, rd_kafka_metadata takes only the name from that
   object. So a handle without brokers can own it. Returns NULL if that handle cannot be opened. */
static rd_kafka_t *get_namer(struct broker_kafka *broker, struct error *error)
{
    char words[256];
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    if (broker->namer == NULL) {
        rd_kafka_conf_t *conf = rd_kafka_conf_new();
        rd_kafka_conf_set_log_cb(conf, NULL);
        broker->namer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, words, sizeof words);
    }
    rd_kafka_t *namer = broker->namer;
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    if (namer == NULL) {
        (void)error_set(error, STATUS_FATAL, ERROR_OTHER, "cannot open a Kafka client: %s", words);
    }
    return namer;
}

enum status kafka_shared_ask_metadata(struct broker_kafka *broker, const char *topic,
                                      int timeout_ms, const struct rd_kafka_metadata **metadata,
                                      struct error *error)
{
    AUTO(kafka_shared_release) struct kafka_shared *asker = NULL;
    rd_kafka_t *owner = NULL;
    if (kafka_damages_its_cache()) {
        TRY(kafka_shared_get_reader(broker, KAFKA_FORGETS_TOPICS, &asker, error));
        owner = get_namer(broker, error);
        TRY(owner == NULL ? error->status : STATUS_OK);
    } else {
        asker = kafka_probe_get(broker);
        owner = asker->handle.rk;
    }
    rd_kafka_topic_t *named = rd_kafka_topic_new(owner, topic, NULL);
    if (named == NULL) {
        return kafka_status(error, rd_kafka_last_error(), NULL, "%s", topic);
    }
    rd_kafka_resp_err_t code = rd_kafka_metadata(asker->handle.rk, 0, named, metadata, timeout_ms);
    rd_kafka_topic_destroy(named);
    TRY(kafka_status(error, code, NULL, "%s", topic));
    ensure((*metadata)->topic_cnt == 1);
    return STATUS_OK;
}

/* ---- Closing ---- */

static void drop_purges(struct kafka_shared *shared)
{
    if (shared->purged != NULL) {
        rd_kafka_queue_destroy(shared->purged);
        shared->purged = NULL;
    }
}

static void destroy(struct kafka_shared *shared)
{
    drop_purges(shared);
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
    drop_purges(shared);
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
        replace_probe(broker);
    }
}

bool kafka_shared_close(struct broker_kafka *broker)
{
    while (broker->shared != NULL) {
        struct kafka_shared *next = broker->shared->next;
        destroy(broker->shared);
        broker->shared = next;
    }
    if (broker->probe != NULL) {
        await_purges(broker->probe);
        destroy(broker->probe);
    }
    if (broker->namer != NULL) {
        rd_kafka_destroy_flags(broker->namer, 0);
    }
    join_closers(broker, threads_deadline(CLOCK_REALTIME, CLOSERS_WAIT_S * INT64_C(1000)));
    return broker->closing == NULL;
}
