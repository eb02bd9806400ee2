/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/replicas.h"

#include <criterion/criterion.h>
#include <limits.h>

/* The broker leaves this many questions unanswered, and then names a partition. */
static int unanswered;

static enum status check_replicas(struct broker *broker, const char *topic, bool written,
                                  struct error *error)
{
    (void)broker;
    (void)written;
    return unanswered-- > 0 ? error_set(error, STATUS_RETRY, ERROR_NO_BROKER, "no answer")
                            : error_set(error, STATUS_FATAL, ERROR_NO_BROKER, "%s is down", topic);
}

static const struct broker_ops ops = {.check_replicas = check_replicas};
static struct broker broker = {.ops = &ops};
static struct graph_topic topic = {.name = "in", .role = TOPIC_SOURCE};
static const struct graph graph = {.topics = &topic, .topic_count = 1};

Test(replicas, a_late_answer_is_awaited)
{
    struct error error = {0};
    unanswered = 2;
    cr_assert_eq(replicas_await_check(&broker, &graph, INT_MAX, &error), STATUS_FATAL);
    cr_assert_str_eq(error.text, "in is down");
}

Test(replicas, no_answer_does_not_pass_for_a_good_one)
{
    struct error error = {0};
    unanswered = INT_MAX;
    cr_assert_eq(replicas_await_check(&broker, &graph, 1, &error), STATUS_RETRY);
    cr_assert_str_eq(error.text, "no answer");
}

Test(replicas, a_running_job_asks_once_and_keeps_its_own_error)
{
    struct error error = {.text = "its own"};
    unanswered = 1;
    cr_assert_eq(replicas_check(&broker, &graph, &error), STATUS_OK);
    cr_assert_str_eq(error.text, "its own");
}
