/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka offsets: where a log begins and ends, deleting below one, and what a group has committed.
 */
#include "base/bytes.h"
#include "base/clock.h"
#include "broker/kafka/error.h"
#include "broker/kafka/handle.h"
#include "broker/kafka/request.h"
#include "broker/kafka/shared.h"

#include <string.h>

/* ---- Logs ---- */

/* ListOffsets for a time, or for RD_KAFKA_OFFSET_BEGINNING or _END, as the isolation level of `rk`
   sees the log. rd_kafka_query_watermark_offsets() does not serve: it waits for as long as a broker
   is away, whatever its timeout. `failed` gets the index of the partition with the error. */
static rd_kafka_resp_err_t ask_offsets(rd_kafka_t *rk, const struct broker_partition *partitions,
                                       size_t count, int64_t time, int timeout_ms, int64_t *offsets,
                                       size_t *failed)
{
    ensure(count > 0 && partitions != NULL && offsets != NULL);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new((int)count);
    for (size_t i = 0; i < count; i++) {
        rd_kafka_topic_partition_list_add(list, partitions[i].topic, partitions[i].partition)
            ->offset = time;
    }
    rd_kafka_resp_err_t code = rd_kafka_offsets_for_times(rk, list, timeout_ms);
    for (size_t i = 0; i < count; i++) {
        const rd_kafka_topic_partition_t *item =
            rd_kafka_topic_partition_list_find(list, partitions[i].topic, partitions[i].partition);
        bool unanswered = item->err == RD_KAFKA_RESP_ERR_NO_ERROR && time < 0 && item->offset < 0;
        rd_kafka_resp_err_t own = unanswered ? RD_KAFKA_RESP_ERR__TIMED_OUT : item->err;
        offsets[i] = item->offset;
        if (own != RD_KAFKA_RESP_ERR_NO_ERROR) {
            code = code == RD_KAFKA_RESP_ERR_NO_ERROR ? own : code;
            *failed = i;
            break;
        }
    }
    rd_kafka_topic_partition_list_destroy(list);
    return code;
}

/* Renews the metadata of all topics that a handle knows. False: no answer came in time. */
static bool renew_metadata(struct kafka_shared *shared, int64_t answer_ms)
{
    int timeout_ms = kafka_patience(shared->handle.broker, answer_ms, 2);
    int64_t begun = clock_system_ms();
    const struct rd_kafka_metadata *metadata = NULL;
    if (rd_kafka_metadata(shared->handle.rk, 0, NULL, &metadata, timeout_ms) !=
        RD_KAFKA_RESP_ERR_NO_ERROR) {
        return false;
    }
    rd_kafka_metadata_destroy(metadata);
    return clock_system_ms() - begun <= timeout_ms;
}

/* librdkafka would ask a former leader until its cache expires, for 15 minutes. If a renewal might
   damage the cache, the handle goes instead. A new one gets the time to connect, even if that takes
   several questions. */
static void forget_leaders(struct kafka_shared *shared, rd_kafka_resp_err_t code)
{
    enum { RENEWAL_MS = 250, YOUNG_MS = 1000 };
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
        return;
    }
    if (!kafka_damages_its_cache()) {
        (void)renew_metadata(shared, RENEWAL_MS);
    } else if (clock_system_ms() - shared->opened_ms >=
               (code == RD_KAFKA_RESP_ERR__TIMED_OUT ? KAFKA_REQUEST_MS : YOUNG_MS)) {
        kafka_shared_retire(shared);
    }
}

enum status kafka_list_offsets(struct broker_kafka *broker, bool uncommitted,
                               const struct broker_partition *partitions, size_t count,
                               int64_t time, int timeout_ms, int64_t *offsets, struct error *error)
{
    AUTO(kafka_shared_release) struct kafka_shared *shared = NULL;
    if (!uncommitted || kafka_damages_its_cache()) {
        TRY(kafka_shared_get_reader(broker, uncommitted ? KAFKA_SEES_ALL : KAFKA_SEES_COMMITTED,
                                    &shared, error));
    } else {
        shared = kafka_probe_get(broker);
    }
    size_t at = 0;
    rd_kafka_resp_err_t code =
        ask_offsets(shared->handle.rk, partitions, count, time, timeout_ms, offsets, &at);
    forget_leaders(shared, code);
    /* librdkafka also calls a partition missing while its metadata is stale, after an outage. */
    int32_t known = 0;
    for (size_t i = 0; i < count && kafka_error_missing(code); i++) {
        if (i == 0 || strcmp(partitions[i].topic, partitions[i - 1].topic) != 0) {
            known = 0;
            enum status status = kafka_partition_count(broker, partitions[i].topic, &known, error);
            TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
        }
        if (known > 0 && partitions[i].partition >= known) {
            return error_set(error, STATUS_FATAL, ERROR_NO_TOPIC,
                             "topic %s has no partition %d any more: it was recreated with only "
                             "%d. Stop all instances, and then start them again",
                             partitions[i].topic, partitions[i].partition, known);
        }
        if (known == 0) {
            at = i;
            break;
        }
        code = i + 1 == count ? RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE : code;
    }
    return kafka_status(error, code, NULL, "range of %s [%d]", partitions[at].topic,
                        partitions[at].partition);
}

enum status kafka_log_starts(struct broker *base, const struct broker_partition *partitions,
                             size_t count, int64_t *starts, struct error *error)
{
    return kafka_list_offsets(kafka_of(base), true, partitions, count, RD_KAFKA_OFFSET_BEGINNING,
                              KAFKA_REQUEST_MS / 2, starts, error);
}

enum status kafka_log_ends(struct broker *base, const struct broker_partition *partitions,
                           size_t count, int64_t *ends, struct error *error)
{
    return kafka_list_offsets(kafka_of(base), true, partitions, count, RD_KAFKA_OFFSET_END,
                              KAFKA_REQUEST_MS / 2, ends, error);
}

enum status kafka_log_range(struct broker *base, const char *topic, int32_t partition,
                            int64_t *start, int64_t *end, struct error *error)
{
    return broker_log_ranges(base, &(struct broker_partition){topic, partition}, 1, start, end,
                             error);
}

enum status kafka_stable_ends(struct broker *base, const struct broker_partition *partitions,
                              size_t count, int64_t *ends, struct error *error)
{
    AUTO(kafka_shared_release) struct kafka_shared *committed = NULL;
    TRY(kafka_shared_get_reader(kafka_of(base), KAFKA_SEES_COMMITTED, &committed, error));
    size_t failed = 0;
    rd_kafka_resp_err_t code =
        ask_offsets(committed->handle.rk, partitions, count, RD_KAFKA_OFFSET_END,
                    kafka_patience(kafka_of(base), KAFKA_FIGURES_MS, 2), ends, &failed);
    forget_leaders(committed, code);
    return kafka_status(error, code, NULL, "end of %s [%d]", partitions[failed].topic,
                        partitions[failed].partition);
}

enum status kafka_offset_at(struct broker *base, const char *topic, int32_t partition,
                            int64_t timestamp_ms, int64_t *offset, struct error *error)
{
    ensure(timestamp_ms >= 0);
    const struct broker_partition one = {topic, partition};
    TRY(kafka_list_offsets(kafka_of(base), true, &one, 1, timestamp_ms, KAFKA_REQUEST_MS, offset,
                           error));
    /* A negative offset says that no record is so young. */
    return *offset < 0 ? kafka_log_ends(base, &one, 1, offset, error) : STATUS_OK;
}

/* ---- Deleting records ---- */

/* DeleteRecords looks up uncached leaders on the calling thread, and an answer that arrives just
   then frees the lookup under it. A probe whose cache expires early gets such answers often, so it
   first renews the metadata of all topics that it knows. False: no answer came in time. */
static bool renew_leaders(struct kafka_shared *probe)
{
    enum { ANSWER_MS = 1000 };
    return !kafka_damages_its_cache() || renew_metadata(probe, ANSWER_MS);
}

/* Such a probe knows no other topics. It keeps a topic even when the object is destroyed. */
static void introduce_topics(struct kafka_shared *probe, const struct broker_position *positions,
                             size_t count)
{
    for (size_t i = 0; i < count && kafka_damages_its_cache(); i++) {
        rd_kafka_topic_t *topic = rd_kafka_topic_new(probe->handle.rk, positions[i].topic, NULL);
        if (topic != NULL) {
            rd_kafka_topic_destroy(topic);
        }
    }
}

/* A leader answers DeleteRecords when all followers have reported the new start of the log. They do
   so with their next fetch, which can take replica.fetch.wait.max.ms (500 ms). */
static void send_delete(rd_kafka_t *rk, const struct broker_position *positions, size_t count,
                        rd_kafka_queue_t *answers)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new((int)count);
    for (size_t i = 0; i < count; i++) {
        rd_kafka_topic_partition_list_add(list, positions[i].topic, positions[i].partition)
            ->offset = positions[i].offset;
    }
    rd_kafka_DeleteRecords_t *records = rd_kafka_DeleteRecords_new(list);
    rd_kafka_AdminOptions_t *options =
        kafka_request_options(rk, RD_KAFKA_ADMIN_OP_DELETERECORDS, KAFKA_REQUEST_MS);
    rd_kafka_DeleteRecords(rk, &records, 1, options, answers);
    rd_kafka_AdminOptions_destroy(options);
    rd_kafka_DeleteRecords_destroy(records);
    rd_kafka_topic_partition_list_destroy(list);
}

/* Destroys the answer. */
static enum status take_deleted(rd_kafka_event_t *answer, struct error *error)
{
    const char *what = "deleting records";
    rd_kafka_resp_err_t code = rd_kafka_event_error(answer);
    enum status status =
        code != RD_KAFKA_RESP_ERR_NO_ERROR
            ? kafka_status(error, code, rd_kafka_event_error_string(answer), "%s", what)
            : kafka_offsets_read(NULL, 0,
                                 rd_kafka_DeleteRecords_result_offsets(
                                     rd_kafka_event_DeleteRecords_result(answer)),
                                 what, error);
    rd_kafka_event_destroy(answer);
    return status;
}

enum status kafka_delete_records(struct broker *base, const char *topic, int32_t partition,
                                 int64_t before, struct error *error)
{
    AUTO(kafka_shared_release) struct kafka_shared *probe = kafka_probe_get(kafka_of(base));
    rd_kafka_queue_t *queue = rd_kafka_queue_new(probe->handle.rk);
    const struct broker_position position = {topic, partition, before};
    introduce_topics(probe, &position, 1);
    (void)renew_leaders(probe); /* The request has its own timeout. */
    send_delete(probe->handle.rk, &position, 1, queue);
    rd_kafka_event_t *answer = rd_kafka_queue_poll(queue, KAFKA_REQUEST_MS + KAFKA_LATE_MS);
    enum status status = answer != NULL ? take_deleted(answer, error)
                                        : kafka_status(error, RD_KAFKA_RESP_ERR__TIMED_OUT, NULL,
                                                       "deleting records of %s", topic);
    rd_kafka_queue_destroy(queue);
    if (status != STATUS_OK) {
        (void)renew_metadata(probe, KAFKA_FIGURES_MS);
    }
    return status;
}

enum status kafka_purge(struct broker *base, const struct broker_position *positions, size_t count,
                        struct error *error)
{
    AUTO(kafka_shared_release) struct kafka_shared *probe = kafka_probe_get(kafka_of(base));
    enum status status = STATUS_OK;
    for (rd_kafka_event_t *answer; (answer = rd_kafka_queue_poll(probe->purged, 0)) != NULL;) {
        atomic_fetch_sub(&probe->open_purges, 1);
        if (take_deleted(answer, error) != STATUS_OK) {
            status = error->status;
        }
    }
    introduce_topics(probe, positions, count);
    /* After a long wait, as in a suspended process, an import may have replaced these topics. */
    if (!(status == STATUS_OK ? renew_leaders(probe) : renew_metadata(probe, KAFKA_FIGURES_MS))) {
        return kafka_status(error, RD_KAFKA_RESP_ERR__TIMED_OUT, NULL, "deleting records");
    }
    atomic_fetch_add(&probe->open_purges, 1);
    send_delete(probe->handle.rk, positions, count, probe->purged);
    return status;
}

/* ---- Offsets ---- */

rd_kafka_topic_partition_list_t *kafka_offset_list(const struct broker_offset *offsets,
                                                   size_t count)
{
    ensure(count > 0);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new((int)count);
    for (size_t i = 0; i < count; i++) {
        rd_kafka_topic_partition_t *item =
            rd_kafka_topic_partition_list_add(list, offsets[i].topic, offsets[i].partition);
        item->offset = offsets[i].offset < 0 ? RD_KAFKA_OFFSET_INVALID : offsets[i].offset;
        size_t size = strnlen(offsets[i].metadata, BROKER_METADATA_SIZE - 1);
        if (size > 0) {
            item->metadata = memory_copy(offsets[i].metadata, size); /* freed with the list */
            item->metadata_size = size;
        }
    }
    return list;
}

static void copy_metadata(char *to, const rd_kafka_topic_partition_t *item)
{
    size_t size = item->metadata == NULL ? 0 : item->metadata_size;
    size = size < BROKER_METADATA_SIZE ? size : BROKER_METADATA_SIZE - 1;
    ensure(size < BROKER_METADATA_SIZE);
    if (size > 0) {
        memcpy(to, item->metadata, size);
    }
    to[size] = 0;
}

enum status kafka_offsets_read(struct broker_offset *offsets, size_t count,
                               const rd_kafka_topic_partition_list_t *list, const char *what,
                               struct error *error)
{
    ensure(list != NULL && (count == 0 || offsets != NULL));
    for (int i = 0; i < list->cnt; i++) {
        const rd_kafka_topic_partition_t *item = &list->elems[i];
        TRY(kafka_status(error, item->err, NULL, "%s of %s [%d]", what, item->topic,
                         item->partition));
    }
    for (size_t i = 0; i < count; i++) {
        const rd_kafka_topic_partition_t *item =
            rd_kafka_topic_partition_list_find((rd_kafka_topic_partition_list_t *)(uintptr_t)list,
                                               offsets[i].topic, offsets[i].partition);
        if (item == NULL) {
            return error_set(error, STATUS_RETRY, ERROR_TIMED_OUT, "%s of %s [%d]: not answered",
                             what, offsets[i].topic, offsets[i].partition);
        }
        offsets[i].offset = item->offset < 0 ? BROKER_NO_OFFSET : item->offset;
        copy_metadata(offsets[i].metadata, item);
    }
    return STATUS_OK;
}

/* A refusal by the coordinator comes as a message, once; rd_kafka_committed only times out. */
static bool is_refused(struct kafka_shared *shared)
{
    ensure(shared->group != NULL);
    for (rd_kafka_message_t *told; (told = rd_kafka_consumer_poll(shared->handle.rk, 0)) != NULL;) {
        if (told->err == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED) {
            atomic_store(&shared->refused, true);
        }
        rd_kafka_message_destroy(told);
    }
    return atomic_load(&shared->refused);
}

/* rd_kafka_ListConsumerGroupOffsets is not used here: each time-out costs a handle (members.c). */
static enum status ask_committed(bool stable, struct broker *base, const char *group,
                                 struct broker_offset *offsets, size_t count, int64_t timeout_ms,
                                 struct error *error)
{
    ensure(group != NULL && count > 0);
    AUTO(kafka_shared_release) struct kafka_shared *shared = NULL;
    TRY(stable ? kafka_shared_get_stable(kafka_of(base), group, &shared, error)
               : kafka_shared_get(kafka_of(base), group, &shared, error));
    AUTO(kafka_list_finish)
    rd_kafka_topic_partition_list_t *list = kafka_offset_list(offsets, count);
    rd_kafka_resp_err_t code =
        rd_kafka_committed(shared->handle.rk, list, kafka_patience(kafka_of(base), timeout_ms, 2));
    if (is_refused(shared) && code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        code = RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED;
    }
    AUTO_FREE char *what = memory_format("committed offsets of group %s", group);
    TRY(kafka_status(error, code, NULL, "%s", what));
    atomic_store(&shared->refused, false);
    return kafka_offsets_read(offsets, count, list, what, error);
}

enum status kafka_committed_unstable(struct broker *broker, const char *group,
                                     struct broker_offset *offsets, size_t count,
                                     int64_t timeout_ms, struct error *error)
{
    return ask_committed(false, broker, group, offsets, count, timeout_ms, error);
}

enum status kafka_committed_stable(struct broker *broker, const char *group,
                                   struct broker_offset *offsets, size_t count, int64_t timeout_ms,
                                   struct error *error)
{
    return ask_committed(true, broker, group, offsets, count, timeout_ms, error);
}
