/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Graph patterns: the topics of a source with a pattern come and go, and their partition counts
 * differ. So no state may lie in its tasks, and no internal topic may take its count from them.
 */
#include "base/wording.h"
#include "topology/graph_build.h"

static enum status check_node(const struct graph_build *build, const struct graph_node *source,
                              uint32_t index)
{
    const struct graph *graph = build->graph;
    const struct graph_node *node = &graph->nodes[index];
    const struct graph_node *owner = &graph->nodes[node->owner];
    if (node->kind == GRAPH_OPERATOR && node->sub_topology == source->sub_topology &&
        (node->has_store || node->has_timers)) {
        return place_error(owner->place, build->error,
                           "expected a repartition in front of it, since it keeps state and the "
                           "topics of the pattern of source \"%s\" may change; %s",
                           source->name,
                           node == owner ? wording_either("set \"by\" and \"partitions\" on it",
                                                          "write by and partitions in its WITH")
                                         : "feed it from a repartition with \"partitions\"");
    }
    bool is_internal =
        node->kind == GRAPH_REPARTITION || (node->kind == GRAPH_SINK && node->topic != GRAPH_NONE &&
                                            graph->topics[node->topic].role == TOPIC_OUTLET);
    if (is_internal && graph->topics[node->topic].partitions == 0 &&
        graph_reaches(graph, (uint32_t)(source - graph->nodes), index, GRAPH_ANYWHERE)) {
        return place_error(owner->place, build->error,
                           "expected %s, since the topics of the pattern of source \"%s\" may have "
                           "any number of them; found none",
                           wording_either("the key \"partitions\"",
                                          wording_setting_on(owner->name, "partitions", "8").text),
                           source->name);
    }
    return STATUS_OK;
}

enum status graph_check_patterns(const struct graph_build *build)
{
    const struct graph *graph = build->graph;
    enum status status = STATUS_OK;
    for (uint32_t s = 0; s < build->config->source_count; s++) {
        bool has_pattern = build->config->sources[s].pattern.text != NULL;
        for (uint32_t i = 0; has_pattern && i < graph->node_count && status == STATUS_OK; i++) {
            status = error_collect(build->config->mistakes, check_node(build, &graph->nodes[s], i),
                                   build->error);
        }
    }
    return status;
}

enum graph_pattern_feed graph_pattern_feed(const struct graph *graph, uint32_t node)
{
    enum graph_pattern_feed feed = GRAPH_NO_PATTERN;
    for (uint32_t s = 0; s < graph->config->source_count; s++) {
        if (graph->config->sources[s].pattern.text == NULL ||
            !graph_reaches(graph, s, node, GRAPH_ANYWHERE)) {
            continue;
        }
        const struct graph_output *output = &graph->nodes[s].outputs[0];
        for (uint32_t e = 0; e < output->edge_count; e++) {
            if (output->edges[e].node == node) {
                return GRAPH_PATTERN_DIRECT;
            }
        }
        feed = GRAPH_PATTERN_UPSTREAM;
    }
    return feed;
}
