/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka topics: what they are, creating and deleting them, through shared handles. Each call asks
 * once and waits for the answer; none of them creates a topic by asking.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/optional_topics.h"
#include "base/random.h"
#include "base/text_list.h"
#include "broker/kafka/error.h"
#include "broker/kafka/handle.h"
#include "broker/kafka/request.h"
#include "broker/kafka/shared.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A node that is named may be dead, so it gets less time than others. */
enum { ANY_NODE = -1, NODE_MS = 3000, OPTIONAL_MS = 1000, CLUSTER_START_MS = 10000 };

/* ---- Facts about topics ---- */

/* DescribeConfigs for a topic or a node: calls `take` for each setting that has a value. */
static enum status describe(struct broker_kafka *broker, rd_kafka_ResourceType_t type,
                            const char *name, int32_t node, int timeout_ms,
                            void (*take)(void *opaque, const rd_kafka_ConfigEntry_t *entry),
                            void *opaque, struct error *error)
{
    AUTO(kafka_request_finish)
    struct kafka_request request =
        kafka_request_begin(broker, RD_KAFKA_ADMIN_OP_DESCRIBECONFIGS, timeout_ms);
    if (node != ANY_NODE) {
        char words[128];
        (void)rd_kafka_AdminOptions_set_broker(request.options, node, words, sizeof words);
    }
    rd_kafka_ConfigResource_t *resource = rd_kafka_ConfigResource_new(type, name);
    rd_kafka_DescribeConfigs(request.rk, &resource, 1, request.options, request.queue);
    rd_kafka_ConfigResource_destroy(resource);
    TRY(kafka_request_wait(&request, name, error));
    size_t count = 0;
    const rd_kafka_ConfigResource_t *answer = rd_kafka_DescribeConfigs_result_resources(
        rd_kafka_event_DescribeConfigs_result(request.answer), &count)[0];
    ensure(count == 1);
    const rd_kafka_ConfigEntry_t **entries = rd_kafka_ConfigResource_configs(answer, &count);
    for (size_t i = 0; i < count; i++) {
        if (rd_kafka_ConfigEntry_value(entries[i]) != NULL) {
            take(opaque, entries[i]);
        }
    }
    return kafka_status(error, rd_kafka_ConfigResource_error(answer),
                        rd_kafka_ConfigResource_error_string(answer), "%s", name);
}

static void ignore_entry(void *opaque, const rd_kafka_ConfigEntry_t *entry)
{
    (void)opaque;
    (void)entry;
}

/* Once it has been asked for the metadata of a missing topic, librdkafka repeats that question
   every second, for good. DescribeConfigs leaves nothing behind, so it goes first for the topics
   that are usually missing. After any other outcome, the metadata decide. */
static bool lacks_optional_topic(struct broker_kafka *broker, const char *topic, int timeout_ms)
{
    struct error error = {0};
    if (fnmatch("*" PAUSE_TOPIC_SUFFIX, topic, 0) != 0 &&
        fnmatch("*" PLACEMENT_TOPIC_SUFFIX, topic, 0) != 0) {
        return false;
    }
    return describe(broker, RD_KAFKA_RESOURCE_TOPIC, topic, ANY_NODE,
                    timeout_ms < OPTIONAL_MS ? timeout_ms : OPTIONAL_MS, ignore_entry, NULL,
                    &error) != STATUS_OK &&
           error.code == ERROR_NO_TOPIC;
}

/* `replicas`: the fewest that a partition has. */
static enum status count_partitions(struct broker_kafka *broker, const char *topic, int timeout_ms,
                                    int32_t *count, int32_t *replicas, struct error *error)
{
    if (lacks_optional_topic(broker, topic, timeout_ms)) {
        *count = *replicas = 0;
        return STATUS_NOT_FOUND;
    }
    const struct rd_kafka_metadata *metadata = NULL;
    TRY(kafka_shared_ask_metadata(broker, topic, timeout_ms, &metadata, error));
    ensure(metadata != NULL);
    rd_kafka_resp_err_t code = metadata->topics[0].err;
    *count = metadata->topics[0].partition_cnt;
    *replicas = *count > 0 ? INT32_MAX : 0;
    for (int32_t i = 0; i < *count; i++) {
        int32_t here = metadata->topics[0].partitions[i].replica_cnt;
        *replicas = here < *replicas ? here : *replicas;
    }
    rd_kafka_metadata_destroy(metadata);
    if (kafka_error_missing(code)) {
        return STATUS_NOT_FOUND;
    }
    if (code == RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE && *count > 0) {
        code = RD_KAFKA_RESP_ERR_NO_ERROR; /* some leader is missing: the count holds */
    }
    return kafka_status(error, code, NULL, "%s", topic);
}

enum status kafka_partition_count(struct broker_kafka *broker, const char *topic, int32_t *count,
                                  struct error *error)
{
    return kafka_partition_count_within(broker, topic, KAFKA_REQUEST_MS, count, error);
}

enum status kafka_partition_count_within(struct broker_kafka *broker, const char *topic,
                                         int timeout_ms, int32_t *count, struct error *error)
{
    int32_t replicas = 0;
    return count_partitions(broker, topic, timeout_ms, count, &replicas, error);
}

enum status kafka_topic_require(struct broker_kafka *broker, const char *topic, int32_t *count,
                                struct error *error)
{
    enum status status = kafka_partition_count(broker, topic, count, error);
    return status != STATUS_NOT_FOUND
               ? status
               : kafka_status(error, RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART, NULL, "%s", topic);
}

static int64_t entry_integer(const char *text, int64_t otherwise)
{
    ensure(text != NULL);
    int64_t value = 0;
    return sscanf(text, "%" SCNd64, &value) == 1 ? value : otherwise;
}

static void read_entry(void *opaque, const rd_kafka_ConfigEntry_t *entry)
{
    const char *name = rd_kafka_ConfigEntry_name(entry);
    const char *value = rd_kafka_ConfigEntry_value(entry);
    struct kafka_topic_settings *settings = opaque;
    struct broker_topic *topic = &settings->topic;
    if (strcmp(name, "cleanup.policy") == 0) {
        topic->compacted = strstr(value, "compact") != NULL;
        topic->deleted = strstr(value, "delete") != NULL;
    } else if (strcmp(name, "max.message.bytes") == 0) {
        topic->max_message_size = entry_integer(value, -1);
    } else if (strcmp(name, "retention.ms") == 0) {
        topic->retention_ms = entry_integer(value, -1);
    } else if (strcmp(name, "delete.retention.ms") == 0) {
        topic->delete_retention_ms = entry_integer(value, 0);
    } else if (strcmp(name, "min.insync.replicas") == 0) {
        topic->min_in_sync = (int32_t)entry_integer(value, 0);
    } else if (strcmp(name, "unclean.leader.election.enable") == 0) {
        topic->unclean_leaders = strcmp(value, "true") == 0;
    } else if (strcmp(name, "message.timestamp.type") == 0) {
        topic->create_time = strcmp(value, "CreateTime") == 0;
        topic->append_time = !topic->create_time;
    } else if (strcmp(name, "segment.bytes") == 0) {
        topic->segment_size = entry_integer(value, 0);
    } else if (strcmp(name, "retention.bytes") == 0) {
        topic->retention_capped = entry_integer(value, -1) >= 0;
    } else if (strcmp(name, "message.timestamp.before.max.ms") == 0) {
        settings->before_max_ms = entry_integer(value, INT64_MAX);
        topic->refuses_past = settings->before_max_ms < clock_wall_ms(clock_system());
    } else if (strcmp(name, "message.timestamp.after.max.ms") == 0) {
        settings->after_max_ms = entry_integer(value, INT64_MAX);
        topic->refuses_future = settings->after_max_ms < clock_wall_ms(clock_system());
    }
}

static struct kafka_limits *find_limits(struct broker_kafka *broker, const char *topic)
{
    ensure(topic != NULL);
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    struct kafka_limits *limits = broker->limits;
    while (limits != NULL && strcmp(limits->name, topic) != 0) {
        limits = limits->next;
    }
    if (limits == NULL) {
        limits = memory_allocate(sizeof *limits);
        limits->name = memory_text(topic);
        limits->asked_us = INT64_MIN;
        limits->next = broker->limits;
        broker->limits = limits;
    }
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    return limits;
}

enum status kafka_limits_get(struct broker_kafka *broker, const char *topic, int64_t age_ms,
                             struct kafka_limits **out, struct kafka_topic_settings *settings,
                             struct error *error)
{
    ensure(age_ms >= 0);
    struct kafka_limits *limits = find_limits(broker, topic);
    int64_t now_us = clock_monotonic_us(clock_system());
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    bool fresh = limits->asked_us != INT64_MIN && now_us - limits->asked_us <= age_ms * 1000;
    *settings = limits->settings;
    bool was_denied = limits->asked_us != INT64_MIN && settings->topic.max_message_size < 0;
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    *out = limits;
    if (fresh) {
        return STATUS_OK;
    }
    struct kafka_topic_settings answer = {.topic = {.max_message_size = -1, .retention_ms = -1},
                                          .before_max_ms = INT64_MAX,
                                          .after_max_ms = INT64_MAX};
    enum status status = describe(broker, RD_KAFKA_RESOURCE_TOPIC, topic, ANY_NODE,
                                  KAFKA_REQUEST_MS, read_entry, &answer, error);
    if (status == STATUS_FATAL && error->code == ERROR_DENIED) {
        /* A user who may read a topic is not always allowed to describe it. */
        if (!was_denied) {
            log_warn("broker", "its settings may not be read, so they are not checked topic=%s",
                     topic);
        }
    } else if (status != STATUS_OK) {
        return status;
    }
    ensure(pthread_mutex_lock(&broker->lock) == 0);
    *settings = limits->settings = answer;
    limits->asked_us = now_us;
    ensure(pthread_mutex_unlock(&broker->lock) == 0);
    return STATUS_OK;
}

enum status kafka_topic_get(struct broker *base, const char *name, struct broker_topic *topic,
                            struct error *error)
{
    ensure(topic != NULL);
    int32_t count = 0;
    int32_t replicas = 0;
    enum status status =
        count_partitions(kafka_of(base), name, KAFKA_REQUEST_MS, &count, &replicas, error);
    struct kafka_limits *limits = NULL;
    struct kafka_topic_settings settings = {0};
    if (status == STATUS_OK) {
        status = kafka_limits_get(kafka_of(base), name, 0, &limits, &settings, error);
    }
    if (status != STATUS_OK) { /* deleted between the two questions: the same answer */
        return status == STATUS_FATAL && error->code == ERROR_NO_TOPIC ? STATUS_NOT_FOUND : status;
    }
    *topic = settings.topic;
    topic->partition_count = count;
    topic->replicas = replicas;
    return STATUS_OK;
}

static enum status check_partition(struct broker_kafka *broker, const char *topic,
                                   const struct rd_kafka_metadata_partition *partition,
                                   bool written, struct error *error)
{
    enum { SETTINGS_AGE_MS = 1000 };
    if (partition->leader < 0) {
        return error_set(error, STATUS_FATAL, ERROR_NO_BROKER,
                         "topic %s partition %" PRId32 " has no leader (%s); start a broker that "
                         "has one of its replicas",
                         topic, partition->id,
                         rd_kafka_err2str(RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE));
    }
    if (!written || partition->isr_cnt >= partition->replica_cnt) {
        return STATUS_OK;
    }
    struct kafka_limits *limits = NULL;
    struct kafka_topic_settings settings;
    if (kafka_limits_get(broker, topic, SETTINGS_AGE_MS, &limits, &settings, error) != STATUS_OK) {
        return error->status = STATUS_RETRY;
    }
    if (partition->isr_cnt >= settings.topic.min_in_sync) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_NO_BROKER,
                     "topic %s partition %" PRId32 " takes no records (%s): it has %d of %d in "
                     "sync, and min.insync.replicas is %" PRId32 "; bring its other brokers back",
                     topic, partition->id, rd_kafka_err2str(RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS),
                     partition->isr_cnt, partition->replica_cnt, settings.topic.min_in_sync);
}

/* librdkafka repeats a request that is refused for these reasons, and reports only a timeout. */
enum status kafka_check_replicas(struct broker *base, const char *topic, bool written,
                                 struct error *error)
{
    struct broker_kafka *broker = kafka_of(base);
    const struct rd_kafka_metadata *metadata = NULL;
    if (kafka_shared_ask_metadata(broker, topic, kafka_patience(broker, OPTIONAL_MS, 2), &metadata,
                                  error) != STATUS_OK) {
        return error->status = STATUS_RETRY;
    }
    ensure(metadata != NULL);
    enum status status = STATUS_OK;
    for (int i = 0; i < metadata->topics[0].partition_cnt && status == STATUS_OK; i++) {
        status = check_partition(broker, topic, &metadata->topics[0].partitions[i], written, error);
    }
    rd_kafka_metadata_destroy(metadata);
    return status;
}

static void visit_override(void *opaque, const rd_kafka_ConfigEntry_t *entry)
{
    const struct broker_setting_visitor *visitor = opaque;
    if (rd_kafka_ConfigEntry_source(entry) == RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG &&
        !rd_kafka_ConfigEntry_is_read_only(entry)) {
        visitor->visit(visitor->self, rd_kafka_ConfigEntry_name(entry),
                       rd_kafka_ConfigEntry_value(entry));
    }
}

enum status kafka_topic_settings(struct broker *base, const char *name,
                                 struct broker_setting_visitor visitor, struct error *error)
{
    return describe(kafka_of(base), RD_KAFKA_RESOURCE_TOPIC, name, ANY_NODE, KAFKA_REQUEST_MS,
                    visit_override, &visitor, error);
}

enum status kafka_topic_list(struct broker *base, char ***names, size_t *count, struct error *error)
{
    const struct rd_kafka_metadata *metadata = NULL;
    AUTO(kafka_shared_release) struct kafka_shared *probe = kafka_probe_get(kafka_of(base));
    rd_kafka_resp_err_t code =
        rd_kafka_metadata(probe->handle.rk, 1, NULL, &metadata, KAFKA_REQUEST_MS);
    TRY(kafka_status(error, code, NULL, "topics"));
    ensure(metadata->topic_cnt >= 0);
    char **list = memory_allocate(((size_t)metadata->topic_cnt + 1) * sizeof *list);
    size_t used = 0;
    for (int i = 0; i < metadata->topic_cnt; i++) {
        if (strncmp(metadata->topics[i].topic, "__", 2) != 0 &&
            !kafka_error_missing(metadata->topics[i].err)) {
            list[used++] = memory_text(metadata->topics[i].topic);
        }
    }
    rd_kafka_metadata_destroy(metadata);
    qsort(list, used, sizeof *list, texts_compare);
    *names = list;
    *count = used;
    return STATUS_OK;
}

/* ---- The size of the cluster ---- */

/* The brokers that the controller counts in just now; 0 if nobody answers. */
static int count_brokers(struct broker_kafka *broker, int32_t *first)
{
    const struct rd_kafka_metadata *metadata = NULL;
    AUTO(kafka_shared_release) struct kafka_shared *probe = kafka_probe_get(broker);
    if (rd_kafka_metadata(probe->handle.rk, 0, NULL, &metadata, KAFKA_REQUEST_MS) !=
        RD_KAFKA_RESP_ERR_NO_ERROR) {
        return 0;
    }
    int count = metadata->broker_cnt;
    *first = count > 0 ? metadata->brokers[0].id : ANY_NODE;
    rd_kafka_metadata_destroy(metadata);
    return count;
}

struct wanted_setting {
    const char *name;
    int64_t value;
};

static void read_wanted(void *opaque, const rd_kafka_ConfigEntry_t *entry)
{
    struct wanted_setting *wanted = opaque;
    if (strcmp(rd_kafka_ConfigEntry_name(entry), wanted->name) == 0) {
        wanted->value = entry_integer(rd_kafka_ConfigEntry_value(entry), 0);
    }
}

/* A number from a broker's configuration; 0 if it does not tell, which takes a right of its own. */
static int64_t broker_setting(struct broker_kafka *broker, int32_t node, const char *name)
{
    struct wanted_setting wanted = {name, 0};
    struct error ignored;
    char id[16];
    (void)snprintf(id, sizeof id, "%" PRId32, node);
    (void)describe(broker, RD_KAFKA_RESOURCE_BROKER, id, node, NODE_MS, read_wanted, &wanted,
                   &ignored);
    return wanted.value;
}

/* Whether INVALID_REPLICATION_FACTOR was a passing answer. A broker that has just come up, or
   hung, does not count until the controller has heard from it. */
static bool has_brokers_for(struct broker_kafka *broker, int64_t replication)
{
    int32_t node = ANY_NODE;
    int count = count_brokers(broker, &node);
    if (count > 0 && replication < 0) {
        replication = broker_setting(broker, node, "default.replication.factor");
    }
    return count == 0 || (replication > 0 && replication <= count);
}

/* A coordinator's topic is created on first use. With too few brokers that fails, and clients see
   nothing but COORDINATOR_NOT_AVAILABLE for ever. */
static enum status check_coordinator(struct broker_kafka *broker, const char *topic,
                                     const char *setting, struct error *error)
{
    int32_t partitions = 0;
    int32_t node = ANY_NODE;
    if (kafka_partition_count(broker, topic, &partitions, error) != STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    int count = count_brokers(broker, &node);
    int64_t factor = count == 0 ? 0 : broker_setting(broker, node, setting);
    if (factor <= count) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_LIMIT,
                     "the cluster has %d broker%s, but %s=%" PRId64 ", so it cannot create %s. "
                     "Start more brokers, or for a single one set "
                     "offsets.topic.replication.factor=1, "
                     "transaction.state.log.replication.factor=1 and "
                     "transaction.state.log.min.isr=1 in its server.properties",
                     count, count == 1 ? "" : "s", setting, factor, topic);
}

/* The other brokers of a new cluster may be starting, so they are given a moment. */
enum status kafka_check_cluster(struct broker *base, struct error *error)
{
    struct broker_kafka *broker = kafka_of(base);
    int64_t wait_ms = broker->connect_timeout_ms < CLUSTER_START_MS ? broker->connect_timeout_ms
                                                                    : CLUSTER_START_MS;
    int64_t until_ms = clock_system_ms() + wait_ms;
    for (bool first = true;; first = false) {
        if (check_coordinator(broker, "__transaction_state",
                              "transaction.state.log.replication.factor", error) == STATUS_OK &&
            check_coordinator(broker, "__consumer_offsets", "offsets.topic.replication.factor",
                              error) == STATUS_OK) {
            return STATUS_OK;
        }
        if (clock_system_ms() >= until_ms) {
            return error->status;
        }
        if (first) {
            log_warn("broker", "waiting up to %g s for more brokers: %s", (double)wait_ms / 1000,
                     error->text);
        }
        clock_sleep_ms(clock_system(), 500);
    }
}

/* ---- Creating and deleting topics ---- */

static enum status create_once(struct broker_kafka *broker, const struct broker_new_topic *wanted,
                               bool only_validates, struct error *error)
{
    const char *name = wanted->name;
    char words[256];
    rd_kafka_NewTopic_t *topic =
        rd_kafka_NewTopic_new(name, wanted->partitions, wanted->replication, words, sizeof words);
    if (topic == NULL) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG, "topic %s: %s", name, words);
    }
    for (size_t i = 0; i < wanted->property_count; i++) {
        rd_kafka_resp_err_t code = rd_kafka_NewTopic_set_config(topic, wanted->properties[i].name,
                                                                wanted->properties[i].value);
        ensure(code == RD_KAFKA_RESP_ERR_NO_ERROR);
    }
    AUTO(kafka_request_finish)
    struct kafka_request request =
        kafka_request_begin(broker, RD_KAFKA_ADMIN_OP_CREATETOPICS, KAFKA_REQUEST_MS);
    ensure(rd_kafka_AdminOptions_set_validate_only(request.options, only_validates, words,
                                                   sizeof words) == RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_CreateTopics(request.rk, &topic, 1, request.options, request.queue);
    rd_kafka_NewTopic_destroy(topic);
    TRY(kafka_request_wait(&request, name, error));
    size_t answered = 0;
    const rd_kafka_topic_result_t **results = rd_kafka_CreateTopics_result_topics(
        rd_kafka_event_CreateTopics_result(request.answer), &answered);
    ensure(answered == 1);
    rd_kafka_resp_err_t code = rd_kafka_topic_result_error(results[0]);
    if (code == RD_KAFKA_RESP_ERR_INVALID_REPLICATION_FACTOR &&
        has_brokers_for(broker, wanted->replication)) {
        code = RD_KAFKA_RESP_ERR_BROKER_NOT_AVAILABLE;
    }
    return kafka_status(error, code, rd_kafka_topic_result_error_string(results[0]), "%s", name);
}

/* Each node learns of a new topic by itself, and the next command may ask any of them. One that
   does not answer is not waited for. */
static bool all_know(struct broker_kafka *broker, const struct rd_kafka_metadata *metadata)
{
    for (int i = 0; metadata->broker_cnt > 1 && i < metadata->broker_cnt; i++) {
        struct kafka_topic_settings unused = {0};
        struct error error;
        enum status status =
            describe(broker, RD_KAFKA_RESOURCE_TOPIC, metadata->topics[0].topic,
                     metadata->brokers[i].id, NODE_MS, read_entry, &unused, &error);
        if (status != STATUS_OK && error.code == ERROR_NO_TOPIC) {
            return false;
        }
    }
    return true;
}

static bool has_leaders(const struct rd_kafka_metadata *metadata, int32_t partitions)
{
    ensure(metadata->topic_cnt == 1);
    const struct rd_kafka_metadata_topic *topic = &metadata->topics[0];
    if (topic->err != RD_KAFKA_RESP_ERR_NO_ERROR || topic->partition_cnt != partitions) {
        return false;
    }
    for (int i = 0; i < topic->partition_cnt; i++) {
        if (topic->partitions[i].err != RD_KAFKA_RESP_ERR_NO_ERROR ||
            topic->partitions[i].leader < 0) {
            return false;
        }
    }
    return true;
}

static enum status wait_leaders(struct broker_kafka *broker, const char *name, int32_t partitions,
                                struct error *error)
{
    int64_t end = clock_system_ms() + KAFKA_REQUEST_MS;
    for (;;) {
        const struct rd_kafka_metadata *metadata = NULL;
        enum status status =
            kafka_shared_ask_metadata(broker, name, KAFKA_REQUEST_MS, &metadata, error);
        if (status == STATUS_OK) {
            ensure(metadata != NULL);
            bool complete = has_leaders(metadata, partitions) && all_know(broker, metadata);
            rd_kafka_metadata_destroy(metadata);
            if (complete) {
                return STATUS_OK;
            }
        } else if (status != STATUS_RETRY) {
            return status;
        }
        if (clock_system_ms() >= end) {
            return error_set(error, STATUS_RETRY, ERROR_TIMED_OUT,
                             "topic %s was created, but not all of its %d partitions have a "
                             "leader after %d s",
                             name, partitions, KAFKA_REQUEST_MS / 1000);
        }
        clock_sleep_ms(clock_system(), 10);
    }
}

enum status kafka_topic_create(struct broker *base, const char *name, int32_t partitions,
                               int32_t replication, const struct broker_property *properties,
                               size_t count, struct error *error)
{
    ensure(count == 0 || properties != NULL);
    const struct broker_new_topic wanted = {name, partitions, replication, properties, count};
    TRY(create_once(kafka_of(base), &wanted, false, error));
    return wait_leaders(kafka_of(base), name, partitions, error);
}

enum status kafka_topic_delete(struct broker *base, const char *name, struct error *error)
{
    AUTO(kafka_request_finish)
    struct kafka_request request =
        kafka_request_begin(kafka_of(base), RD_KAFKA_ADMIN_OP_DELETETOPICS, KAFKA_REQUEST_MS);
    rd_kafka_DeleteTopic_t *topic = rd_kafka_DeleteTopic_new(name);
    rd_kafka_DeleteTopics(request.rk, &topic, 1, request.options, request.queue);
    rd_kafka_DeleteTopic_destroy(topic);
    enum status status = kafka_request_wait(&request, name, error);
    kafka_shared_forget_topics(kafka_of(base)); /* An unanswered request may have deleted it too. */
    TRY(status);
    size_t answered = 0;
    const rd_kafka_topic_result_t **results = rd_kafka_DeleteTopics_result_topics(
        rd_kafka_event_DeleteTopics_result(request.answer), &answered);
    ensure(answered == 1);
    rd_kafka_resp_err_t code = rd_kafka_topic_result_error(results[0]);
    return kafka_error_missing(code)
               ? STATUS_NOT_FOUND
               : kafka_status(error, code, rd_kafka_topic_result_error_string(results[0]), "%s",
                              name);
}

/* ---- Asking without a change ---- */

/* Returns a name that no topic has, and to which the prefixed ACLs of this topic apply. */
static char *unused_name(const char *name)
{
    return memory_format("%.230s-%016" PRIx64, name, random_system_seed());
}

/* For an existing topic, CreateTopics checks only the right, and neither settings nor policies. */
enum status kafka_check_creation(struct broker *base, const struct broker_new_topic *topic,
                                 struct error *error)
{
    enum status status = create_once(kafka_of(base), topic, true, error);
    if (status == STATUS_OK || error->code != ERROR_TOPIC_EXISTS) {
        return status;
    }
    AUTO_FREE char *name = unused_name(topic->name);
    struct broker_new_topic other = *topic;
    other.name = name;
    return create_once(kafka_of(base), &other, true, error);
}

/* DeleteTopics has no dry run. But DeleteRecords needs the same right, and deletes nothing before
   offset 0. And with delete.topic.enable=false, even a topic that does not exist is refused. */
enum status kafka_check_deletion(struct broker *base, const char *name, struct error *error)
{
    enum status status = kafka_delete_records(base, name, 0, 0, error);
    if (status == STATUS_RETRY || (status != STATUS_OK && error->code == ERROR_DENIED)) {
        return status;
    }
    AUTO_FREE char *other = unused_name(name);
    status = kafka_topic_delete(base, other, error);
    if (status == STATUS_OK || status == STATUS_NOT_FOUND || error->code == ERROR_DENIED) {
        return STATUS_OK;
    }
    return status == STATUS_RETRY
               ? status
               : error_set(error, STATUS_FATAL, ERROR_LIMIT,
                           "the cluster deletes no topics (delete.topic.enable)");
}
