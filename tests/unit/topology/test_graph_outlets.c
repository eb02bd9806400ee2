/* SPDX-License-Identifier: Apache-2.0 */
/* Which topics the sinks with outlets read: those of their source, or one of their own between. */
#include "topology/graph.h"

#include "tests/unit/support/config_case.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct config *config;
static struct graph *graph;

static void clean_up(void)
{
    graph_destroy(graph);
    config_destroy(config);
}
TestSuite(graph_outlets, .fini = clean_up);

/* The sections of a file, in JSON with ' for ". All operators have one input and one output. */
static enum status build(const char *nodes, struct error *error)
{
    static const struct graph_operator shapes[8];
    char text[1000];
    (void)snprintf(text, sizeof text, "{ 'application': 'app', %s }", nodes);
    for (char *at = text; *at != 0; at++) {
        *at = *at == '\'' ? '"' : *at;
    }
    config = config_good(text, NULL);
    return graph_build(config, shapes, &graph, error);
}

static void must_build(const char *nodes)
{
    struct error error = {0};
    cr_assert_eq(build(nodes, &error), STATUS_OK, "%s", error.text);
}

/* The outlet reads these topics, with that role, and `source` is the node that they come from. */
static void expect_read(size_t outlet, const char *source, enum topic_role role,
                        const char *const *topics)
{
    const struct graph_outlet *found = &graph->outlets[outlet];
    size_t count = 0;
    for (; topics[count] != NULL; count++) {
        cr_assert_lt(count, found->topic_count);
        cr_assert_str_eq(graph->topics[found->topic + count].name, topics[count]);
        cr_assert_eq(graph->topics[found->topic + count].role, role);
    }
    cr_assert_eq(count, found->topic_count);
    cr_assert_eq(found->source == GRAPH_NONE, source == NULL);
    cr_assert(source == NULL || found->source == graph_find(graph, source));
}
#define TOPICS(...) ((const char *const[]){__VA_ARGS__, NULL})

Test(graph_outlets, one_that_a_source_alone_feeds_reads_its_topics_and_no_task_is_left)
{
    must_build("'sources': {'in': {'topics': ['a', 'b']}}, 'sinks': {'out': {'use': 'x', 'from': "
               "'in'}}");
    cr_assert_eq(graph->outlet_count, 1);
    cr_assert_eq(graph->sub_topology_count, 0);
    expect_read(0, "in", TOPIC_OUTSIDE, TOPICS("a", "b"));
    cr_assert_eq(graph->nodes[graph_find(graph, "in")].sub_topology, GRAPH_NONE);
    cr_assert_eq(graph->nodes[graph_find(graph, "out")].sub_topology, GRAPH_NONE);
    cr_assert_eq(graph_find_input(graph, "a"), GRAPH_NONE);
}

Test(graph_outlets, one_behind_an_operator_has_a_topic_of_its_own_between)
{
    must_build("'sources': {'in': {'topic': 'a'}}, 'operators': {'o': {'use': 'y', 'from': 'in'}}, "
               "'sinks': {'out': {'use': 'x', 'from': 'o', 'partitions': 5}}");
    cr_assert_eq(graph->sub_topology_count, 1);
    expect_read(0, NULL, TOPIC_OUTLET, TOPICS("app-out-repartition"));
    cr_assert_eq(graph->topics[graph->outlets[0].topic].partitions, 5);
    cr_assert_eq(graph->nodes[graph_find(graph, "out")].sub_topology, 0);
    cr_assert_eq(graph_find_input(graph, "app-out-repartition"), GRAPH_NONE); /* no task reads it */
}

Test(graph_outlets, a_source_may_feed_an_operator_and_an_outlet)
{
    must_build(
        "'sources': {'in': {'topic': 'a'}}, 'operators': {'o': {'use': 'y', 'from': 'in'}}, "
        "'sinks': {'out': {'use': 'x', 'from': 'in'}, 'other': {'topic': 'b', 'from': 'o'}}");
    expect_read(0, "in", TOPIC_SOURCE, TOPICS("a"));
    const struct graph_node *source = &graph->nodes[graph_find(graph, "in")];
    cr_assert_eq(source->sub_topology, 0);
    cr_assert_eq(source->outputs[0].edge_count, 1); /* the operator alone */
    cr_assert_eq(source->outputs[0].edges[0].node, graph_find(graph, "o"));
    cr_assert_neq(graph_find_input(graph, "a"), GRAPH_NONE);
}

Test(graph_outlets, one_that_two_nodes_feed_has_a_topic_of_its_own_between)
{
    must_build("'sources': {'one': {'topic': 'a'}, 'two': {'topic': 'b'}}, "
               "'sinks': {'out': {'use': 'x', 'from': ['one', 'two']}}");
    cr_assert_eq(graph->sub_topology_count, 1);
    expect_read(0, NULL, TOPIC_OUTLET, TOPICS("app-out-repartition"));
}

Test(graph_outlets, several_may_read_one_source_each_by_itself)
{
    must_build("'sources': {'in': {'topic': 'a'}}, "
               "'sinks': {'z': {'use': 'x', 'from': 'in'}, 'y': {'use': 'x', 'from': 'in'}}");
    cr_assert_eq(graph->outlet_count, 2);
    expect_read(0, "in", TOPIC_OUTSIDE, TOPICS("a"));
    expect_read(1, "in", TOPIC_OUTSIDE, TOPICS("a"));
    cr_assert_str_eq(graph->nodes[graph->outlets[0].node].name, "z"); /* in file order */
    cr_assert_str_eq(config->sinks[0].group, "app/z");
    cr_assert_str_eq(config->sinks[1].group, "app/y");
}

Test(graph_outlets, one_behind_a_repartition_has_a_topic_of_its_own_between)
{
    must_build("'sources': {'in': {'topic': 'a'}}, 'repartitions': {'r': {'from': 'in'}}, "
               "'sinks': {'out': {'use': 'x', 'from': 'r'}}");
    cr_assert_eq(graph->sub_topology_count, 2);
    expect_read(0, NULL, TOPIC_OUTLET, TOPICS("app-out-repartition"));
}

Test(graph_outlets, a_sink_feeds_nobody_whatever_writes_it)
{
    struct error error = {0};
    cr_assert_eq(build("'sources': {'in': {'topic': 'a'}}, 'sinks': {'out': {'use': 'x', 'from': "
                       "'in'}, 'b': {'topic': 'b', 'from': 'out'}}",
                       &error),
                 STATUS_BAD_CONFIG);
    cr_assert_not_null(strstr(error.text, "$.sinks.b.from: "), "%s", error.text);
}
