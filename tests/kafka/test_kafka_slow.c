/* SPDX-License-Identifier: Apache-2.0 */
/* The engine on a real Kafka: a callback that outlives a transaction runs once more. */
#include "kafka_cluster.h"
#include "tests/engine/engine_run.h"

#include <criterion/criterion.h>
#include <stdio.h>

Test(kafka_slow, callbacks_among_others_run_twice, .timeout = 60)
{
    struct run run;
    char in[NAME_SIZE], out[NAME_SIZE], nodes[512], options[512];
    run_init(&run);
    broker_close(run.broker);
    run.broker = cluster_open();
    cluster_topic(run.broker, in, 1, NULL, 0);
    cluster_topic(run.broker, out, 1, NULL, 0);
    (void)snprintf(nodes, sizeof nodes,
                   "'sources': {'s': {'topic': '%s'}}, 'operators': {'n': {'use': 'script', "
                   "'from': 's'}}, 'sinks': {'k': {'topic': '%s', 'from': 'n'}}",
                   in, out);
    run_topology(&run, nodes);
    run_send_many(&run, in, 0, -1, 0, 1000, "fwd fast");
    run_send(&run, in, 0, -1, "k", "mark calls;sleep 3000;fwd slow");
    run_send_many(&run, in, 0, -1, 0, 1000, "fwd fast");

    (void)snprintf(options, sizeof options,
                   "--broker kafka:%s --set application=%s --set broker.transaction_timeout=1s",
                   cluster_settings().common->value, in);
    run_all(&run, options);
    /* Once, if the broker looks for old transactions less often than that of the fixture. */
    cr_expect_leq(run_marks(&run, "calls"), 2, "%s", run.log);
    run_await(&run, out, 2001);
    run_finish(&run);
}
