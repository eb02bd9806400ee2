/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka request: one question of administration, a queue for its answer, and the answer.
 */
#ifndef LEAT_BROKER_KAFKA_REQUEST_H
#define LEAT_BROKER_KAFKA_REQUEST_H

#include "broker/kafka/shared.h"

struct kafka_request {
    rd_kafka_t *rk;
    struct kafka_shared *probe; /* NULL for a request through another handle. */
    rd_kafka_queue_t *queue;
    rd_kafka_AdminOptions_t *options;
    rd_kafka_event_t *answer; /* NULL before kafka_request_wait */
    int wait_ms;
};

/** The options alone, for a request whose answer goes elsewhere; destroy them. */
rd_kafka_AdminOptions_t *kafka_request_options(rd_kafka_t *rk, rd_kafka_admin_op_t op,
                                               int64_t timeout_ms);
/** The caller sends it with `rk`, `options` and `queue`, waits, and finishes it in any case.
 *  librdkafka copies the arguments of a request when it is sent. */
struct kafka_request kafka_request_begin(struct broker_kafka *broker, rd_kafka_admin_op_t op,
                                         int64_t timeout_ms);
/** The same for a request through another handle than the probe. */
struct kafka_request kafka_request_begin_on(const struct kafka_handle *handle,
                                            rd_kafka_admin_op_t op, int64_t timeout_ms);
/** The same without a timeout in librdkafka. The wait ends after
 * KAFKA_REQUEST_MS, but librdkafka keeps the request until that handle is closed. */
struct kafka_request kafka_request_begin_unexpiring(const struct kafka_handle *handle,
                                                    rd_kafka_admin_op_t op);
/** Waits for the answer or the time-out. Returns the error of the request as a whole. `what` names
 * it in the error. */
enum status kafka_request_wait(struct kafka_request *request, const char *what,
                               struct error *error);
void kafka_request_finish(struct kafka_request *request);

#endif
