/* SPDX-License-Identifier: Apache-2.0 */
/* Event time on a real Kafka, whose logs have markers. */
#include "kafka_cluster.h"
#include "tests/engine/engine_run.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>

static struct run run;

static void clean_up(void)
{
    run_finish(&run);
}

/* Keeps the worker busy with partition 0, until it has committed partition 1 that far. */
static void await_quiet(const char *topic, struct producer *busy, int64_t offset)
{
    struct error ignored; /* it is asked again */
    struct broker_offset quiet = {topic, 1, BROKER_NO_OFFSET, ""};
    int64_t until_ms = cluster_now_ms() + 60000;
    while (quiet.offset < offset) {
        cr_assert_lt(cluster_now_ms(), until_ms, "it stays at offset %d", (int)quiet.offset);
        cluster_send(busy, topic, 0, "fwd x", 0);
        (void)producer_flush(busy, 1000, &ignored);
        (void)broker_committed_unstable(run.broker, topic, &quiet, 1, 1000, &ignored);
        run_pause(50);
    }
}

/* Else the partition is never at rest, and time stands behind the repartition. */
Test(kafka_time, a_busy_worker_commits_a_quiet_partition_behind_what_was_aborted, .timeout = 200,
     .fini = clean_up)
{
    struct error error;
    char in[NAME_SIZE], out[NAME_SIZE], nodes[512], options[512];
    run_init(&run);
    broker_close(run.broker);
    run.broker = cluster_open();
    cluster_topic(run.broker, in, 2, NULL, 0);
    cluster_topic(run.broker, out, 1, NULL, 0);
    (void)snprintf(nodes, sizeof nodes,
                   "'sources': {'s': {'topic': '%s'}}, 'repartitions': {'by': {'from': 's'}}, "
                   "'operators': {'n': {'use': 'script', 'from': 'by'}}, "
                   "'sinks': {'k': {'topic': '%s', 'from': 'n'}}",
                   in, out);
    run_topology(&run, nodes);
    (void)snprintf(options, sizeof options, "--broker kafka:%s --set application=%s",
                   cluster_settings().common->value, in);
    struct producer *busy = cluster_producer(run.broker, NULL);
    struct producer *aborting = cluster_producer(run.broker, out);
    run_start(&run, options);
    await_quiet(in, busy, 0);

    cr_assert_eq(producer_begin(aborting, &error), STATUS_OK, "%s", error.text);
    cluster_send(aborting, in, 1, "fwd never", 0);
    cr_assert_eq(producer_flush(aborting, 30000, &error), STATUS_OK, "%s", error.text);
    cr_assert_eq(producer_abort(aborting, 30000, &error), STATUS_OK, "%s", error.text);
    await_quiet(in, busy, 2);

    cr_assert_eq(run_signal(&run, SIGTERM), 0, "%s", run.log);
    producer_close(aborting);
    producer_close(busy);
}
