/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka identity: the ids of the cluster and of a topic (KIP-516). librdkafka tells a topic's id
 * from 2.3.0 on. One program runs with older and newer libraries, so it looks the functions up.
 */
#include "base/hash.h"
#include "broker/kafka/request.h"
#include "broker/kafka/shared.h"

#include <dlfcn.h>

enum { DESCRIBE_MS = 1000 };

/* The headers of older versions lack the types, so those are void. */
static struct {
    bool complete;
    void *(*collect)(const char **names, size_t count);
    void (*destroy)(void *collection);
    void (*describe)(rd_kafka_t *, const void *collection, const rd_kafka_AdminOptions_t *,
                     rd_kafka_queue_t *);
    const void *(*result)(rd_kafka_event_t *);
    const void **(*topics)(const void *result, size_t *count);
    const rd_kafka_error_t *(*error)(const void *topic);
    const void *(*id)(const void *topic);
    int64_t (*high_bits)(const void *id);
    int64_t (*low_bits)(const void *id);
} library;

static bool find(const char *name, void *function)
{
    void *address = dlsym(RTLD_DEFAULT, name);
    memcpy(function, (const void *)&address, sizeof address);
    return address != NULL;
}

static void find_functions(void)
{
    library.complete = find("rd_kafka_TopicCollection_of_topic_names", (void *)&library.collect) &&
                       find("rd_kafka_TopicCollection_destroy", (void *)&library.destroy) &&
                       find("rd_kafka_DescribeTopics", (void *)&library.describe) &&
                       find("rd_kafka_event_DescribeTopics_result", (void *)&library.result) &&
                       find("rd_kafka_DescribeTopics_result_topics", (void *)&library.topics) &&
                       find("rd_kafka_TopicDescription_error", (void *)&library.error) &&
                       find("rd_kafka_TopicDescription_topic_id", (void *)&library.id) &&
                       find("rd_kafka_Uuid_most_significant_bits", (void *)&library.high_bits) &&
                       find("rd_kafka_Uuid_least_significant_bits", (void *)&library.low_bits);
}

/* Returns 0 if the id is not told. Brokers before Kafka 2.8 tell one that is all zero. */
static uint32_t topic_hash(struct broker_kafka *broker, const char *name)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    ensure(pthread_once(&once, find_functions) == 0);
    if (!library.complete) {
        return 0;
    }
    struct error ignored;
    AUTO(kafka_shared_release) struct kafka_shared *shared = NULL;
    if (kafka_damages_its_cache() &&
        kafka_shared_get_reader(broker, KAFKA_FORGETS_TOPICS, &shared, &ignored) != STATUS_OK) {
        return 0;
    }
    int timeout_ms = kafka_patience(broker, DESCRIBE_MS, shared != NULL ? KAFKA_CONNECT_TRIPS : 2);
    shared = shared != NULL ? shared : kafka_probe_get(broker);
    const struct kafka_handle *handle = &shared->handle;
    AUTO(kafka_request_finish)
    struct kafka_request request =
        kafka_request_begin_on(handle, RD_KAFKA_ADMIN_OP_ANY, timeout_ms);
    void *collection = library.collect(&name, 1);
    library.describe(handle->rk, collection, request.options, request.queue);
    library.destroy(collection);
    if (kafka_request_wait(&request, name, &ignored) != STATUS_OK) {
        return 0;
    }
    size_t count = 0;
    const void **topics = library.topics(library.result(request.answer), &count);
    if (count != 1 || library.error(topics[0]) != NULL) {
        return 0;
    }
    const void *id = library.id(topics[0]);
    const int64_t bits[] = {library.high_bits(id), library.low_bits(id)};
    return bits[0] == 0 && bits[1] == 0 ? 0 : hash_crc32c(0, bits, sizeof bits);
}

/* Returns 0 if the id is not told within the time. */
static uint32_t cluster_hash(struct broker_kafka *broker, int timeout_ms)
{
    AUTO(kafka_shared_release) struct kafka_shared *probe = kafka_probe_get(broker);
    char *id = rd_kafka_clusterid(probe->handle.rk, timeout_ms);
    if (id == NULL) {
        return 0;
    }
    uint32_t hash = hash_crc32c(0, id, strlen(id));
    rd_kafka_mem_free(probe->handle.rk, id);
    return hash;
}

enum status kafka_identity(struct broker *base, uint32_t *hash, struct error *error)
{
    *hash = cluster_hash(kafka_of(base), KAFKA_REQUEST_MS);
    return *hash != 0 ? STATUS_OK
                      : error_set(error, STATUS_RETRY, ERROR_NO_BROKER,
                                  "the cluster does not tell its id");
}

struct log_identity kafka_log_identity(struct broker *base, const char *topic)
{
    struct broker_kafka *broker = kafka_of(base);
    struct kafka_limits *limits = NULL;
    struct kafka_topic_settings settings = {0};
    struct error ignored;
    (void)kafka_limits_get(broker, topic, INT64_MAX / 1000, &limits, &settings, &ignored);
    return (struct log_identity){cluster_hash(broker, 0), topic_hash(broker, topic),
                                 settings.topic.compacted};
}
