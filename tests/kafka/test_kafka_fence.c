/* SPDX-License-Identifier: Apache-2.0 */
/* An InitProducerId that reaches a real Kafka late must not fence the producer that sent it. */
#include "kafka_cluster.h"

#include "base/clock.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { INIT_PRODUCER_ID = 22, LATE_MS = 1000 };

static struct error error;

/* The request that is kept from the broker. */
static struct {
    atomic_int countdown; /* The InitProducerId that takes it from 1 to 0 is held. */
    atomic_bool taken;
    int socket;
    unsigned char bytes[1024];
    size_t size;
} held;

/* This takes the place of the C library's function for librdkafka, which sends a request a call.
   It sees no request under TLS, so these tests need a broker without. */
__attribute__((visibility("default"))) ssize_t sendmsg(int fd, const struct msghdr *message,
                                                       int flags)
{
    const unsigned char *header = message->msg_iov[0].iov_base;
    bool fences =
        message->msg_iov[0].iov_len >= 6 && header[4] == 0 && header[5] == INIT_PRODUCER_ID;
    if (!fences || atomic_fetch_sub(&held.countdown, 1) != 1) {
        return syscall(SYS_sendmsg, fd, message, flags);
    }
    for (size_t i = 0; i < message->msg_iovlen; i++) {
        const struct iovec *part = &message->msg_iov[i];
        ensure(held.size + part->iov_len <= sizeof held.bytes);
        memcpy(held.bytes + held.size, part->iov_base, part->iov_len);
        held.size += part->iov_len;
    }
    held.socket = dup(fd); /* A broker reads what was sent before its client went away. */
    atomic_store(&held.taken, true);
    return (ssize_t)held.size;
}

/* Opens a producer whose InitProducerId of that number, counted from 1, arrives late. */
static struct producer *open_late(struct broker *broker, const char *id, int number)
{
    atomic_store(&held.countdown, number);
    struct producer *producer = NULL;
    cr_assert_eq(producer_open(broker, id, &producer, &error), STATUS_OK, "%s", error.text);
    for (int64_t end = cluster_now_ms() + PATIENCE_MS; !atomic_load(&held.taken);) {
        cr_assert_lt(cluster_now_ms(), end, "InitProducerId number %d was never sent", number);
        clock_sleep_ms(clock_system(), 1);
    }
    bool overtaken = producer_ready(producer, LATE_MS, &error) == STATUS_OK;
    cr_assert_eq(write(held.socket, held.bytes, held.size), (ssize_t)held.size);
    if (overtaken) { /* Nobody else waits for the answer. */
        cr_assert_eq(poll(&(struct pollfd){held.socket, POLLIN}, 1, PATIENCE_MS), 1);
    }
    cr_assert_eq(close(held.socket), 0);
    cr_assert_eq(producer_ready(producer, PATIENCE_MS, &error), STATUS_OK, "%s", error.text);
    return producer;
}

static void assert_writes(struct producer *producer, const char *topic)
{
    cr_assert_eq(producer_begin(producer, &error), STATUS_OK, "%s", error.text);
    cluster_send(producer, topic, 0, "v", 0);
    cluster_commit(producer);
    producer_close(producer);
}

Test(kafka_fence, a_late_first_request_does_not_fence_its_own_producer)
{
    struct broker *broker = cluster_open();
    char topic[NAME_SIZE], id[NAME_SIZE];
    cluster_topic(broker, topic, 1, NULL, 0);
    cluster_name(id, "id");
    producer_close(cluster_producer(broker, id)); /* A new coordinator would refuse the request. */
    assert_writes(open_late(broker, id, 1), topic);
    broker_close(broker);
}

/* The first request is answered with CONCURRENT_TRANSACTIONS, so there is a second. */
Test(kafka_fence, nor_does_a_late_second_request_over_an_open_transaction)
{
    struct broker *broker = cluster_open();
    char topic[NAME_SIZE], id[NAME_SIZE];
    cluster_topic(broker, topic, 1, NULL, 0);
    cluster_name(id, "id");
    struct producer *killed = cluster_producer(broker, id);
    cr_assert_eq(producer_begin(killed, &error), STATUS_OK, "%s", error.text);
    cluster_send(killed, topic, 0, "lost", 0);
    cr_assert_eq(producer_flush(killed, PATIENCE_MS, &error), STATUS_OK, "%s", error.text);
    producer_close(killed);
    assert_writes(open_late(broker, id, 2), topic);
    broker_close(broker);
}
