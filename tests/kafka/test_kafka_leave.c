/* SPDX-License-Identifier: Apache-2.0 */
/* Closing a member of a group on a real Kafka, at each stage of a rebalance. */
#include "broker/kafka/consumer.h"
#include "kafka_cluster.h"

#include "base/arena.h"
#include "base/clock.h"
#include "base/log.h"

#include <criterion/criterion.h>
#include <stdatomic.h>
#include <string.h>

static struct error error;
static struct broker *broker;
static char topic[NAME_SIZE], group[NAME_SIZE];
static atomic_bool slowed;

/* Each of librdkafka's threads logs for itself. The caller of a close logs one line after it has
   asked the group to end, so its next request arrives while the main thread logs the ending. */
static void slow_down(void *opaque, const char *line)
{
    (void)opaque, (void)line;
    if (atomic_load(&slowed)) {
        clock_sleep_ms(clock_system(), 5);
    }
}

static void set_up(void)
{
    log_set_debug("librdkafka");
    log_set_sink(slow_down, NULL);
    struct broker_settings settings = cluster_settings();
    settings.session_timeout_ms = PATIENCE_MS;
    settings.consumer = &(struct broker_property){.name = "debug", .value = "cgrp,consumer"};
    settings.consumer_count = 1;
    broker = cluster_open_with(&settings);
    cluster_topic(broker, topic, 2, NULL, 0);
}

static void tear_down(void)
{
    broker_close(broker);
}

TestSuite(kafka_leave, .init = set_up, .fini = tear_down);

static struct consumer *first_member(const char *instance)
{
    cluster_name(group, "group");
    return cluster_member(broker, group, instance, topic);
}

static void await_unread_event(struct consumer *member)
{
    int64_t end = cluster_now_ms() + PATIENCE_MS;
    while (rd_kafka_queue_length(((struct kafka_consumer *)member)->queue) == 0) {
        cr_assert_lt(cluster_now_ms(), end, "the group says nothing");
        clock_sleep_ms(clock_system(), 1);
    }
}

/* A close that hangs ends the process, which fails the test. */
static void close_slowly(struct consumer *member)
{
    atomic_store(&slowed, true);
    consumer_close(member);
    atomic_store(&slowed, false);
}

static size_t members_left(void)
{
    const struct broker_member *members = NULL;
    size_t count = 0;
    struct arena arena;
    arena_init(&arena, 0);
    cr_assert_eq(EVENTUALLY(broker_group(broker, group, &arena, &members, &count, &error)),
                 STATUS_OK, "%s", error.text);
    arena_finish(&arena);
    return count;
}

static const char *const instances[] = {"a", NULL}; /* a static member, then a dynamic one */

static void assert_only_a_static_member_stays(const char *instance)
{
    int64_t end = cluster_now_ms() + PATIENCE_MS / 2; /* The session is twice as long. */
    while (members_left() != (instance == NULL ? 0 : 1)) {
        cr_assert_lt(cluster_now_ms(), end);
        clock_sleep_ms(clock_system(), 10);
    }
}

Test(kafka_leave, a_dynamic_member_leaves_and_a_static_one_stays)
{
    for (size_t i = 0; i < 2; i++) {
        struct consumer *member = first_member(instances[i]);
        struct consumer_event event = cluster_await(member, CONSUMER_ASSIGNED);
        cluster_take(member, &event, NULL);
        (void)cluster_await(member, CONSUMER_END);
        close_slowly(member);
        assert_only_a_static_member_stays(instances[i]);
    }
}

Test(kafka_leave, an_unread_assignment_does_not_hang_the_close)
{
    for (size_t i = 0; i < 2; i++) {
        struct consumer *member = first_member(instances[i]);
        await_unread_event(member);
        close_slowly(member);
        assert_only_a_static_member_stays(instances[i]);
    }
}

Test(kafka_leave, an_unread_revocation_does_not_hang_the_close)
{
    for (size_t i = 0; i < 2; i++) {
        struct consumer *member = first_member(instances[i]);
        (void)cluster_await(member, CONSUMER_ASSIGNED);
        struct consumer *second = cluster_member(broker, group, "b", topic);
        await_unread_event(member);
        close_slowly(member);
        close_slowly(second); /* It is still joining. */
    }
}

Test(kafka_leave, an_unanswered_loss_does_not_hang_the_close)
{
    for (size_t i = 0; i < 2; i++) {
        struct broker_settings settings = cluster_settings();
        settings.session_timeout_ms = settings.callback_timeout_ms = 2000;
        struct broker *hasty = cluster_open_with(&settings);
        cluster_name(group, "group");
        struct consumer *member = cluster_member(hasty, group, instances[i], topic);
        (void)cluster_await(member, CONSUMER_ASSIGNED);
        await_unread_event(member); /* It has not polled in time. */
        (void)cluster_await(member, CONSUMER_LOST);
        consumer_close(member);
        broker_close(hasty);
    }
}

static atomic_bool missed;

/* A consumer is not told of a deletion, so only librdkafka's log shows that it has seen one. */
static void note_deletion(void *opaque, const char *line)
{
    (void)opaque;
    if (strstr(line, "partition count changed from 2 to 0") != NULL) {
        atomic_store(&missed, true);
    }
}

static void delete_topic_under(struct consumer *consumer)
{
    atomic_store(&missed, false);
    (void)cluster_await(consumer, CONSUMER_END);
    cr_assert_eq(broker_topic_delete(broker, topic, &error), STATUS_OK, "%s", error.text);
    int64_t end = cluster_now_ms() + PATIENCE_MS;
    while (!atomic_load(&missed)) {
        cr_assert_lt(cluster_now_ms(), end, "the topic is not missed");
        clock_sleep_ms(clock_system(), 10);
    }
}

Test(kafka_leave, a_deleted_topic_does_not_hang_the_close)
{
    log_set_sink(note_deletion, NULL);
    for (size_t i = 0; i < 2; i++) {
        struct consumer *member = first_member(instances[i]);
        struct consumer_event event = cluster_await(member, CONSUMER_ASSIGNED);
        cluster_take(member, &event, NULL);
        delete_topic_under(member);
        consumer_close(member);
        cluster_topic(broker, topic, 2, NULL, 0);
    }
    struct consumer *reader = cluster_reader(broker, topic, 0, 0, false);
    delete_topic_under(reader);
    consumer_close(reader);
}

static void read_and_lose_topic(struct consumer *member)
{
    struct consumer_event event = cluster_await(member, CONSUMER_ASSIGNED);
    cluster_take(member, &event, NULL);
    delete_topic_under(member);
    int64_t end = cluster_now_ms() + PATIENCE_MS;
    while (consumer_poll(member, 10, &event, &error) != STATUS_OK ||
           (event.kind != CONSUMER_REVOKED && event.kind != CONSUMER_LOST)) {
        cr_assert_lt(cluster_now_ms(), end, "the partitions are not taken back");
    }
    cr_assert_eq(consumer_unassign(member, &error), STATUS_OK, "%s", error.text);
}

/* librdkafka gives the partitions of the second topic queues of their own. */
Test(kafka_leave, a_topic_that_is_deleted_twice_does_not_hang_the_close)
{
    log_set_sink(note_deletion, NULL);
    struct broker_settings settings = cluster_settings();
    settings.consumer =
        &(struct broker_property){.name = "topic.metadata.refresh.interval.ms", .value = "100"};
    settings.consumer_count = 1;
    broker_close(broker);
    broker = cluster_open_with(&settings);
    struct consumer *member = first_member(NULL);
    read_and_lose_topic(member);
    int64_t end = cluster_now_ms() + PATIENCE_MS;
    while (broker_topic_create(broker, topic, 2, -1, NULL, 0, &error) != STATUS_OK) {
        cr_assert_lt(cluster_now_ms(), end, "%s", error.text);
        clock_sleep_ms(clock_system(), 10);
    }
    read_and_lose_topic(member);
    consumer_close(member);
}
