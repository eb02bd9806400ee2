/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka offsets: where a log begins and ends, deleting below one, and what a group has committed.
 */
#include "base/bytes.h"
#include "broker/kafka/error.h"
#include "broker/kafka/handle.h"
#include "broker/kafka/request.h"
#include "broker/kafka/shared.h"

#include <stdio.h>
#include <string.h>

static struct broker_kafka *of(struct broker *base)
{
    ensure(base->ops != NULL && ((struct broker_kafka *)base)->probe.rk != NULL);
    return (struct broker_kafka *)base;
}

/* ---- Logs ---- */

rd_kafka_resp_err_t kafka_query_offset(rd_kafka_t *rk, const char *topic, int32_t partition,
                                       int64_t end, int timeout_ms, int64_t *offset)
{
    ensure(end == RD_KAFKA_OFFSET_BEGINNING || end == RD_KAFKA_OFFSET_END);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, topic, partition)->offset = end; /* a "time" */
    rd_kafka_resp_err_t code = rd_kafka_offsets_for_times(rk, list, timeout_ms);
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
        code = list->elems[0].err;
    }
    *offset = list->elems[0].offset;
    rd_kafka_topic_partition_list_destroy(list);
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR && *offset < 0) {
        code = RD_KAFKA_RESP_ERR__TIMED_OUT; /* not answered */
    }
    return code;
}

enum status kafka_log_range(struct broker *base, const char *topic, int32_t partition,
                            int64_t *start, int64_t *end, struct error *error)
{
    ensure(topic != NULL && start != NULL && end != NULL);
    rd_kafka_t *probe = of(base)->probe.rk;
    rd_kafka_resp_err_t code = kafka_query_offset(
        probe, topic, partition, RD_KAFKA_OFFSET_BEGINNING, KAFKA_REQUEST_MS / 2, start);
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
        code = kafka_query_offset(probe, topic, partition, RD_KAFKA_OFFSET_END,
                                  KAFKA_REQUEST_MS / 2, end);
    }
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
        return STATUS_OK;
    }
    char what[BROKER_TOPIC_SIZE + 32];
    (void)snprintf(what, sizeof what, "range of %s [%d]", topic, partition);
    return kafka_error_missing(code) ? kafka_judge_missing(of(base), topic, partition, what, error)
                                     : kafka_error_set(error, code, what, NULL);
}

/* ListOffsets for RD_KAFKA_OFFSET_BEGINNING or _END, as the isolation of this handle sees it. */
static enum status query_ends(rd_kafka_t *rk, const struct broker_partition *partitions,
                              size_t count, int64_t which, int timeout_ms, int64_t *ends,
                              struct error *error)
{
    ensure(count > 0 && partitions != NULL && ends != NULL);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new((int)count);
    for (size_t i = 0; i < count; i++) {
        rd_kafka_topic_partition_list_add(list, partitions[i].topic, partitions[i].partition)
            ->offset = which;
    }
    rd_kafka_resp_err_t code = rd_kafka_offsets_for_times(rk, list, timeout_ms);
    for (size_t i = 0; i < count && code == RD_KAFKA_RESP_ERR_NO_ERROR; i++) {
        const rd_kafka_topic_partition_t *item =
            rd_kafka_topic_partition_list_find(list, partitions[i].topic, partitions[i].partition);
        ends[i] = item->offset;
        code = item->err != RD_KAFKA_RESP_ERR_NO_ERROR ? item->err
               : item->offset < 0                      ? RD_KAFKA_RESP_ERR__TIMED_OUT
                                                       : RD_KAFKA_RESP_ERR_NO_ERROR;
    }
    rd_kafka_topic_partition_list_destroy(list);
    return code == RD_KAFKA_RESP_ERR_NO_ERROR
               ? STATUS_OK
               : kafka_error_set(error, code, "ends of partitions", NULL);
}

/* librdkafka also calls a partition missing while its metadata is stale. kafka_log_range can tell
   the difference, so in that case each partition is asked for alone. */
static enum status query_logs(struct broker *base, const struct broker_partition *partitions,
                              size_t count, int64_t which, int64_t *offsets, struct error *error)
{
    enum status status = query_ends(of(base)->probe.rk, partitions, count, which,
                                    KAFKA_REQUEST_MS / 2, offsets, error);
    if (status == STATUS_OK || error->code != ERROR_NO_TOPIC) {
        return status;
    }
    for (size_t i = 0; i < count; i++) {
        int64_t start = 0;
        int64_t end = 0;
        status = kafka_log_range(base, partitions[i].topic, partitions[i].partition, &start, &end,
                                 error);
        if (status != STATUS_OK) {
            return status;
        }
        offsets[i] = which == RD_KAFKA_OFFSET_END ? end : start;
    }
    return STATUS_OK;
}

enum status kafka_log_starts(struct broker *base, const struct broker_partition *partitions,
                             size_t count, int64_t *starts, struct error *error)
{
    return query_logs(base, partitions, count, RD_KAFKA_OFFSET_BEGINNING, starts, error);
}

enum status kafka_log_ends(struct broker *base, const struct broker_partition *partitions,
                           size_t count, int64_t *ends, struct error *error)
{
    return query_logs(base, partitions, count, RD_KAFKA_OFFSET_END, ends, error);
}

enum status kafka_stable_ends(struct broker *base, const struct broker_partition *partitions,
                              size_t count, int64_t *ends, struct error *error)
{
    struct kafka_shared *committed = NULL;
    enum status status = kafka_shared_get(of(base), NULL, &committed, error);
    return status != STATUS_OK
               ? status
               : query_ends(committed->handle.rk, partitions, count, RD_KAFKA_OFFSET_END,
                            kafka_patience(of(base), KAFKA_FIGURES_MS, 2), ends, error);
}

enum status kafka_offset_at(struct broker *base, const char *topic, int32_t partition,
                            int64_t timestamp_ms, int64_t *offset, struct error *error)
{
    ensure(timestamp_ms >= 0);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, topic, partition)->offset = timestamp_ms;
    rd_kafka_resp_err_t code =
        rd_kafka_offsets_for_times(of(base)->probe.rk, list, KAFKA_REQUEST_MS);
    code = code == RD_KAFKA_RESP_ERR_NO_ERROR ? list->elems[0].err : code;
    *offset = list->elems[0].offset;
    rd_kafka_topic_partition_list_destroy(list);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        char what[BROKER_TOPIC_SIZE + 64];
        (void)snprintf(what, sizeof what, "the offset of a time in %s [%d]", topic, partition);
        return kafka_error_set(error, code, what, NULL);
    }
    int64_t start = 0;
    return *offset >= 0 ? STATUS_OK /* RD_KAFKA_OFFSET_END: no such record */
                        : kafka_log_range(base, topic, partition, &start, offset, error);
}

/* ---- Deleting records ---- */

/* A leader answers DeleteRecords when all followers have reported the new start of the log. They do
   so with their next fetch, which can take replica.fetch.wait.max.ms (500 ms). */
static void send_delete(struct broker_kafka *broker, const struct broker_position *positions,
                        size_t count, rd_kafka_queue_t *answers)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new((int)count);
    for (size_t i = 0; i < count; i++) {
        rd_kafka_topic_partition_list_add(list, positions[i].topic, positions[i].partition)
            ->offset = positions[i].offset;
    }
    rd_kafka_DeleteRecords_t *records = rd_kafka_DeleteRecords_new(list);
    rd_kafka_AdminOptions_t *options =
        kafka_request_options(broker, RD_KAFKA_ADMIN_OP_DELETERECORDS, KAFKA_REQUEST_MS);
    rd_kafka_DeleteRecords(broker->probe.rk, &records, 1, options, answers);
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
            ? kafka_error_set(error, code, what, rd_kafka_event_error_string(answer))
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
    rd_kafka_queue_t *queue = rd_kafka_queue_new(of(base)->probe.rk);
    send_delete(of(base), &(struct broker_position){topic, partition, before}, 1, queue);
    enum status status = take_deleted(rd_kafka_queue_poll(queue, -1), error);
    rd_kafka_queue_destroy(queue);
    return status;
}

enum status kafka_purge(struct broker *base, const struct broker_position *positions, size_t count,
                        struct error *error)
{
    enum status status = STATUS_OK;
    for (rd_kafka_event_t *answer; (answer = rd_kafka_queue_poll(of(base)->purged, 0)) != NULL;) {
        if (take_deleted(answer, error) != STATUS_OK) {
            status = error->status;
        }
    }
    send_delete(of(base), positions, count, of(base)->purged);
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
        if (item->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
            char place[BROKER_TOPIC_SIZE + 128];
            (void)snprintf(place, sizeof place, "%s of %s [%d]", what, item->topic,
                           item->partition);
            return kafka_error_set(error, item->err, place, NULL);
        }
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

/*
 * rd_kafka_ListConsumerGroupOffsets is not used: while nobody coordinates the group, it follows a
 * null pointer, or fails an assertion (librdkafka 2.0.2; the null pointer still in 2.15).
 */
enum status kafka_committed_unstable(struct broker *base, const char *group,
                                     struct broker_offset *offsets, size_t count,
                                     int64_t timeout_ms, struct error *error)
{
    ensure(group != NULL && count > 0);
    struct kafka_shared *shared = NULL;
    enum status status = kafka_shared_get(of(base), group, &shared, error);
    if (status != STATUS_OK) {
        return status;
    }
    rd_kafka_topic_partition_list_t *list = kafka_offset_list(offsets, count);
    rd_kafka_resp_err_t code =
        rd_kafka_committed(shared->handle.rk, list, kafka_patience(of(base), timeout_ms, 2));
    bool refused = is_refused(shared);
    char what[256];
    (void)snprintf(what, sizeof what, "committed offsets of group %s", group);
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
        atomic_store(&shared->refused, false);
        status = kafka_offsets_read(offsets, count, list, what, error);
    } else {
        status = kafka_error_set(
            error, refused ? RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED : code, what, NULL);
    }
    rd_kafka_topic_partition_list_destroy(list);
    return status;
}
