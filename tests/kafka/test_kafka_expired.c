/* SPDX-License-Identifier: Apache-2.0 */
/* A group whose offsets Kafka has deleted, as it does when nobody uses them for a week. */
#include "kafka_cluster.h"
#include "tests/engine/engine_run.h"

#include <criterion/criterion.h>
#include <librdkafka/rdkafka.h>
#include <stdio.h>

static struct run run;
static char in[NAME_SIZE], out[NAME_SIZE], options[512];

static int run_with(const char *more)
{
    char all[600];
    (void)snprintf(all, sizeof all, "%s %s", options, more);
    return run_to_end(&run, all);
}

static rd_kafka_t *open_client(void)
{
    char text[256];
    rd_kafka_conf_t *settings = rd_kafka_conf_new();
    cr_assert_eq(rd_kafka_conf_set(settings, "bootstrap.servers", cluster_settings().common->value,
                                   text, sizeof text),
                 RD_KAFKA_CONF_OK);
    cr_assert_eq(rd_kafka_conf_set(settings, "group.id", in, text, sizeof text), RD_KAFKA_CONF_OK);
    rd_kafka_t *client = rd_kafka_new(RD_KAFKA_CONSUMER, settings, text, sizeof text);
    cr_assert_not_null(client, "%s", text);
    return client;
}

static void delete_offsets(void)
{
    rd_kafka_t *client = open_client();
    rd_kafka_queue_t *answers = rd_kafka_queue_new(client);
    rd_kafka_DeleteGroup_t *group = rd_kafka_DeleteGroup_new(in);
    rd_kafka_DeleteGroups(client, &group, 1, NULL, answers);
    rd_kafka_event_t *answer = rd_kafka_queue_poll(answers, PATIENCE_MS);
    cr_assert_not_null(answer);
    size_t count = 0;
    const rd_kafka_group_result_t **results =
        rd_kafka_DeleteGroups_result_groups(rd_kafka_event_DeleteGroups_result(answer), &count);
    cr_assert_eq(count, 1);
    cr_assert_null(rd_kafka_group_result_error(results[0]));
    rd_kafka_event_destroy(answer);
    rd_kafka_DeleteGroup_destroy(group);
    rd_kafka_queue_destroy(answers);
    rd_kafka_destroy(client);
}

static void set_offset(int64_t offset)
{
    rd_kafka_t *client = open_client();
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, in, 0)->offset = offset;
    cr_assert_eq(rd_kafka_commit(client, list, 0), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_topic_partition_list_destroy(list);
    rd_kafka_destroy(client);
}

Test(kafka_expired, offsets_do_not_make_it_count_twice, .timeout = 300)
{
    char nodes[512];
    run_init(&run);
    broker_close(run.broker);
    run.broker = cluster_open();
    cluster_topic(run.broker, in, 1, NULL, 0);
    cluster_topic(run.broker, out, 1, NULL, 0);
    (void)snprintf(nodes, sizeof nodes,
                   "'sources': {'s': {'topic': '%s'}}, 'operators': {'p': {'use': 'pure', 'from': "
                   "'s', 'params': {'do': 'pass 0'}}, 'n': {'use': 'script', 'from': 'r'}},"
                   "'repartitions': {'r': {'from': 'p', 'partitions': 1}},"
                   "'sinks': {'k': {'topic': '%s', 'from': 'n'}}",
                   in, out);
    run_topology(&run, nodes);
    (void)snprintf(options, sizeof options,
                   "--broker kafka:%s --set application=%s --set broker.membership=dynamic",
                   cluster_settings().common->value, in);
    run_send(&run, in, 0, -1, "k", "put a x 1;fwd one");
    cr_assert_eq(run_with(""), 0, "%s", run.log);
    delete_offsets();
    run_send(&run, in, 0, -1, "k", "get a x");
    cr_assert_eq(run_with(""), 1, "%s", run.log);
    run_expect_log(&run, "has lost its offsets of topic");
    cr_assert_eq(run_with("--continue-from state"), 1, "%s", run.log);
    set_offset(1);
    cr_assert_eq(run_with("--continue-from offsets"), 0, "%s", run.log);
    cluster_settle(run.broker, out, 0);
    run_expect(&run, out, "k=one\nk=x=1\n");
    run_finish(&run);
}
