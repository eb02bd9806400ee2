/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/reader.h"

#include "base/clock.h"
#include "base/log.h"
#include "broker/kafka/error.h"

#include <string.h>

enum { BLOCKING_READ_MS = 1500 };

enum status kafka_reader_start(rd_kafka_topic_t *topic, int32_t partition, int64_t offset,
                               rd_kafka_queue_t *queue, struct error *error)
{
    ensure(offset >= 0);
    if (rd_kafka_consume_start_queue(topic, partition, offset, queue) == 0) {
        return STATUS_OK;
    }
    return kafka_status(error, rd_kafka_last_error(), NULL, "reading %s [%d]",
                        rd_kafka_topic_name(topic), partition);
}

void kafka_reader_stop(rd_kafka_topic_t *topic, int32_t partition)
{
    ensure(topic != NULL);
    if (rd_kafka_consume_stop(topic, partition) != 0) {
        log_warn("librdkafka", "reading does not stop topic=%s partition=%d error=\"%s\"",
                 rd_kafka_topic_name(topic), partition, rd_kafka_err2str(rd_kafka_last_error()));
    }
}

/* ---- The record that blocks the last stable offset ---- */

static enum status copy_header(const rd_kafka_message_t *record, const char *header, char *value,
                               size_t value_size)
{
    ensure(value_size > 0);
    rd_kafka_headers_t *headers = NULL;
    const void *data = NULL;
    size_t size = 0;
    if (rd_kafka_message_headers(record, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR ||
        rd_kafka_header_get_last(headers, header, &data, &size) != RD_KAFKA_RESP_ERR_NO_ERROR ||
        data == NULL || size >= value_size) {
        return STATUS_NOT_FOUND;
    }
    memcpy(value, data, size);
    value[size] = 0;
    return STATUS_OK;
}

/* Waits for the record at exactly `offset`. A later one, or none in time: nothing blocks. */
static enum status read_header(rd_kafka_queue_t *queue, int64_t offset, int timeout_ms,
                               const char *header, char *value, size_t value_size,
                               struct error *error)
{
    ensure(queue != NULL && header != NULL);
    int64_t end = clock_system_ms() + timeout_ms;
    for (;;) {
        int64_t rest = end - clock_system_ms();
        if (rest <= 0) {
            return error_set(error, STATUS_RETRY, ERROR_TIMED_OUT,
                             "the record that blocks the log at %lld was not read in time",
                             (long long)offset);
        }
        rd_kafka_message_t *record = rd_kafka_consume_queue(queue, kafka_timeout(rest));
        if (record == NULL) {
            continue;
        }
        enum status status = STATUS_NOT_FOUND;
        bool passing = false;
        if (record->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
            if (record->offset == offset) {
                status = copy_header(record, header, value, value_size);
            }
        } else if (record->err != RD_KAFKA_RESP_ERR__PARTITION_EOF) {
            status = kafka_status(error, record->err, rd_kafka_message_errstr(record),
                                  "reading what blocks a log");
            passing = status == STATUS_RETRY;
        }
        rd_kafka_message_destroy(record);
        if (!passing) {
            return status;
        }
    }
}

enum status kafka_blocking_header(struct broker *base, const char *topic, int32_t partition,
                                  const char *header, char *value, size_t value_size,
                                  struct error *error)
{
    ensure(value_size > 0);
    struct broker_kafka *broker = (struct broker_kafka *)base;
    const struct broker_partition one = {topic, partition};
    int timeout_ms = kafka_patience(broker, BLOCKING_READ_MS, KAFKA_CONNECT_TRIPS);
    /* A read_committed handle is told the last stable offset as the end of the log (KIP-98). */
    int64_t stable = 0;
    int64_t end = 0;
    TRY(kafka_list_offsets(broker, false, &one, 1, RD_KAFKA_OFFSET_END, timeout_ms, &stable,
                           error));
    TRY(kafka_log_ends(base, &one, 1, &end, error));
    if (stable >= end) {
        return STATUS_NOT_FOUND;
    }
    /* A handle of its own: two workers may ask about one partition at once. */
    AUTO(kafka_handle_close) struct kafka_handle handle = {0};
    TRY(kafka_handle_open(&handle, broker, (struct kafka_use){KAFKA_READER, true}, error));
    rd_kafka_topic_t *of = rd_kafka_topic_new(handle.rk, topic, NULL);
    ensure(of != NULL);
    rd_kafka_queue_t *queue = rd_kafka_queue_new(handle.rk);
    enum status status = kafka_reader_start(of, partition, stable, queue, error);
    if (status == STATUS_OK) {
        status = read_header(queue, stable, timeout_ms, header, value, value_size, error);
        kafka_reader_stop(of, partition);
    }
    rd_kafka_queue_destroy(queue);
    rd_kafka_topic_destroy(of);
    return status;
}
