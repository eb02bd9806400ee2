/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Over an open transaction the coordinator answers the first InitProducerId with
 * CONCURRENT_TRANSACTIONS while it aborts, and librdkafka sleeps 500 ms before it asks again. A new
 * handle asks at once and finds the abort done: 50 ms instead.
 *
 * A handle is replaced only during that sleep. At any other time its request may be under way, and
 * would fence the new handle if it arrived second.
 */
#include "broker/kafka/fence.h"

#include "base/clock.h"
#include "base/log.h"
#include "broker/kafka/error.h"

enum {
    FIRST_SLICE_MS = 40,
    ASLEEP_MS = 300, /* A handle that is younger cannot have come to the end of that sleep. */
    TAKE_OVER_MS = 1000,
    FIRST_WARNING_MS = 5000,
    WARN_AGAIN_MS = 30000
};

/* `aborting`: the coordinator has fenced the last owner and is ending its transaction. */
static enum status await_epoch(struct kafka_handle *handle, int slice_ms, const char *what,
                               bool *aborting, struct error *error)
{
    rd_kafka_error_t *answer = rd_kafka_init_transactions(handle->rk, slice_ms);
    *aborting = rd_kafka_error_code(answer) == RD_KAFKA_RESP_ERR_CONCURRENT_TRANSACTIONS;
    return kafka_error_take(error, answer, what);
}

enum status kafka_fence(struct kafka_handle *handle, struct broker_kafka *broker,
                        struct kafka_use use, const atomic_bool *stop, struct error *error)
{
    ensure(use.transactional_id != NULL && handle->rk == NULL);
    AUTO_FREE char *what = memory_format("fencing transactional.id %s", use.transactional_id);
    int64_t begin = clock_monotonic_ms(clock_system());
    int64_t opened_ms = 0; /* since `begin` */
    int64_t warn_ms = FIRST_WARNING_MS;
    for (int slice_ms = FIRST_SLICE_MS;;) {
        TRY(handle->rk == NULL ? kafka_handle_open(handle, broker, use, error) : STATUS_OK);
        bool aborting = false;
        enum status status = await_epoch(handle, slice_ms, what, &aborting, error);
        if (status == STATUS_OK) {
            return STATUS_OK;
        }
        if (status != STATUS_RETRY || atomic_load(stop)) {
            kafka_handle_close(handle);
            return status != STATUS_RETRY
                       ? status
                       : error_set(error, STATUS_RETRY, ERROR_STOPPED, "fencing was given up");
        }
        int64_t waited_ms = clock_monotonic_ms(clock_system()) - begin;
        if (waited_ms >= warn_ms) {
            warn_ms = waited_ms + WARN_AGAIN_MS;
            log_warn("broker",
                     "%s. If the brokers are up, there may be fewer of them than their "
                     "transaction.state.log.replication.factor or transaction.state.log.min.isr",
                     error->text);
        }
        if (aborting && waited_ms - opened_ms < ASLEEP_MS) {
            kafka_handle_close(handle);
            opened_ms = waited_ms;
            slice_ms *= 2; /* A slow abort gets three new handles at most. */
        }
    }
}

enum status kafka_take_over(struct broker *base, const char *id, struct error *error)
{
    ensure(id != NULL);
    struct broker_kafka *broker = (struct broker_kafka *)base;
    AUTO(kafka_handle_close) struct kafka_handle handle = {0};
    TRY(kafka_handle_open(&handle, broker,
                          (struct kafka_use){KAFKA_PRODUCER, .transactional_id = id}, error));
    int64_t end = clock_monotonic_ms(clock_system()) +
                  kafka_patience(broker, TAKE_OVER_MS, KAFKA_CONNECT_TRIPS);
    for (;;) {
        bool aborting = false;
        enum status status = await_epoch(&handle, FIRST_SLICE_MS, id, &aborting, error);
        if (aborting || status != STATUS_RETRY || clock_monotonic_ms(clock_system()) >= end) {
            return aborting ? STATUS_OK : status;
        }
    }
}
