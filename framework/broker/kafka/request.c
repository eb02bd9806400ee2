/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/request.h"

#include "broker/kafka/error.h"

enum { LONGEST_TIMEOUT_MS = 3600000 }; /* that librdkafka accepts */

rd_kafka_AdminOptions_t *kafka_request_options(rd_kafka_t *rk, rd_kafka_admin_op_t op,
                                               int64_t timeout_ms)
{
    char words[128];
    rd_kafka_AdminOptions_t *options = rd_kafka_AdminOptions_new(rk, op);
    rd_kafka_resp_err_t code = rd_kafka_AdminOptions_set_request_timeout(
        options, kafka_timeout(timeout_ms < 1 ? 1 : timeout_ms), words, sizeof words);
    ensure(code == RD_KAFKA_RESP_ERR_NO_ERROR);
    return options;
}

struct kafka_request kafka_request_begin_on(const struct kafka_handle *handle,
                                            rd_kafka_admin_op_t op, int64_t timeout_ms)
{
    return (struct kafka_request){.rk = handle->rk,
                                  .queue = rd_kafka_queue_new(handle->rk),
                                  .options = kafka_request_options(handle->rk, op, timeout_ms),
                                  .wait_ms = kafka_timeout(timeout_ms + KAFKA_LATE_MS)};
}

struct kafka_request kafka_request_begin(struct broker_kafka *broker, rd_kafka_admin_op_t op,
                                         int64_t timeout_ms)
{
    struct kafka_shared *probe = kafka_probe_get(broker);
    struct kafka_request request = kafka_request_begin_on(&probe->handle, op, timeout_ms);
    request.probe = probe;
    return request;
}

struct kafka_request kafka_request_begin_unexpiring(const struct kafka_handle *handle,
                                                    rd_kafka_admin_op_t op)
{
    return (struct kafka_request){.rk = handle->rk,
                                  .queue = rd_kafka_queue_new(handle->rk),
                                  .options =
                                      kafka_request_options(handle->rk, op, LONGEST_TIMEOUT_MS),
                                  .wait_ms = KAFKA_REQUEST_MS};
}

enum status kafka_request_wait(struct kafka_request *request, const char *what, struct error *error)
{
    request->answer = rd_kafka_queue_poll(request->queue, request->wait_ms);
    if (request->answer == NULL) {
        return kafka_status(error, RD_KAFKA_RESP_ERR__TIMED_OUT, NULL, "%s", what);
    }
    return kafka_status(error, rd_kafka_event_error(request->answer),
                        rd_kafka_event_error_string(request->answer), "%s", what);
}

void kafka_request_finish(struct kafka_request *request)
{
    ensure(request->queue != NULL && request->options != NULL);
    if (request->answer != NULL) {
        rd_kafka_event_destroy(request->answer);
    }
    rd_kafka_AdminOptions_destroy(request->options);
    rd_kafka_queue_destroy(request->queue);
    kafka_shared_release(&request->probe);
}
