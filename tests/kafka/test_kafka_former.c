/* SPDX-License-Identifier: Apache-2.0 */
/* Removing the static members that a process has left in the middle of a rebalance. */
#include "kafka_cluster.h"

#include "base/arena.h"
#include "base/clock.h"
#include "engine/change/former_members.h"

#include <criterion/criterion.h>

static struct error error;
static struct broker *broker;
static char topic[NAME_SIZE], group[NAME_SIZE];

static void set_up(void)
{
    struct broker_settings settings = cluster_settings();
    settings.session_timeout_ms = PATIENCE_MS;
    broker = cluster_open_with(&settings);
    cluster_topic(broker, topic, 2, NULL, 0);
}

static void tear_down(void)
{
    broker_close(broker);
}

TestSuite(kafka_former, .init = set_up, .fini = tear_down);

static size_t count_members(void)
{
    const struct broker_member *members = NULL;
    size_t count = 0;
    AUTO(arena_finish) struct arena arena;
    arena_init(&arena, 0);
    cr_assert_eq(EVENTUALLY(broker_group(broker, group, &arena, &members, &count, &error)),
                 STATUS_OK, "%s", error.text);
    return count;
}

/* The group waits for member a to join again, and holds the request of member b. */
static void abandon_rebalance(void)
{
    cluster_name(group, "group");
    struct consumer *a = cluster_member(broker, group, "a", topic);
    (void)cluster_await(a, CONSUMER_ASSIGNED);
    consumer_close(a);
    struct consumer *b = cluster_member(broker, group, "b", topic);
    int64_t end = cluster_now_ms() + PATIENCE_MS;
    while (count_members() < 2) {
        cr_assert_lt(cluster_now_ms(), end, "member b does not join");
        clock_sleep_ms(clock_system(), 10);
    }
    consumer_close(b);
}

static const struct broker_ops *real_ops;

/* The previous member has its assignment by the time that the next one joins. */
static enum status open_late(struct broker *self, const struct consumer_options *options,
                             struct consumer **consumer, struct error *failure)
{
    clock_sleep_ms(clock_system(), 500);
    return real_ops->consumer_open(self, options, consumer, failure);
}

/* The removal never runs out of time, so it ends only when each member has joined. */
static int64_t read_stopped_clock(struct clock *clock)
{
    (void)clock;
    static int64_t end_ms;
    end_ms = end_ms == 0 ? cluster_now_ms() + PATIENCE_MS / 2 : end_ms;
    cr_assert_lt(cluster_now_ms(), end_ms, "a member does not get its assignment");
    return 0;
}

/* Member b changes the protocol that the group prefers, so its return starts another rebalance. */
Test(kafka_former, a_rebalance_during_the_removal_leaves_no_member_behind)
{
    abandon_rebalance();
    real_ops = broker->ops;
    struct broker_ops ops = *real_ops;
    ops.consumer_open = open_late;
    broker->ops = &ops;
    struct clock clock = *clock_system();
    clock.monotonic_us = read_stopped_clock;
    const struct broker_member members[] = {{.instance = "a"}, {.instance = "b"}};
    const char *topics[] = {topic};
    const struct consumer_options options = {
        .group = group, .topics = topics, .topic_count = 1, .offers_roundrobin = true};
    former_members_evict(broker, &clock, options, members, 2);
    broker->ops = real_ops;
    cr_assert_eq(count_members(), 0);
}
