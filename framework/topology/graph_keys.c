/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rule on key formats. A topic is partitioned by the bytes of its keys, while a store sees the
 * decoded keys. So topics that feed one store must write equal keys as equal bytes.
 */
#include "base/wording.h"
#include "topology/graph_build.h"

static enum format_type key_format(const struct graph *graph, const struct graph_topic *topic)
{
    const struct graph_node *node = &graph->nodes[topic->node];
    return node->kind == GRAPH_SOURCE
               ? graph->config->sources[node->config_index].formats.key.options.type
               : FORMAT_RAW;
}

static bool feeds(const struct graph *graph, const struct graph_topic *topic, uint32_t node)
{
    return topic->partition != CONFIG_PARTITION_ALL &&
           graph_reaches(graph, topic->node, node, GRAPH_IN_TASK);
}

static enum status refuse(const struct graph *graph, uint32_t node, const struct graph_topic *topic,
                          const struct graph_topic *other, struct error *error)
{
    const struct graph_node *source = &graph->nodes[topic->node];
    return place_error(
        source->place, error,
        "expected equal keys to lie in equal partitions of the topics that feed the state of "
        "%.70s, found the key_format %s in %.80s and %s in %.80s%s; put a repartition after source "
        "\"%.60s\"",
        wording_name(graph->nodes[node].name).text, format_name(key_format(graph, topic)),
        topic->name, format_name(key_format(graph, other)), other->name,
        key_format(graph, topic) == key_format(graph, other) ? ", whose bytes may differ" : "",
        source->name);
}

static enum status check_node(const struct graph *graph, uint32_t node, struct error *error)
{
    const struct graph_sub_topology *sub = &graph->sub_topologies[graph->nodes[node].sub_topology];
    const struct graph_topic *first = NULL;
    for (uint32_t i = 0; i < sub->input_count; i++) {
        const struct graph_topic *topic = &graph->topics[sub->inputs[i]];
        if (!feeds(graph, topic, node)) {
            continue;
        }
        if (first == NULL) {
            first = topic;
            continue;
        }
        enum format_type type = key_format(graph, topic);
        if (!format_has(type, FORMAT_CANONICAL)) {
            return refuse(graph, node, topic, first, error);
        }
        if (type != key_format(graph, first)) {
            return key_format(graph, first) == FORMAT_RAW
                       ? refuse(graph, node, topic, first, error)
                       : refuse(graph, node, first, topic, error);
        }
    }
    return STATUS_OK;
}

enum status graph_check_key_formats(const struct graph_build *build)
{
    const struct graph *graph = build->graph;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        if (graph->nodes[i].has_store && check_node(graph, i, build->error) != STATUS_OK) {
            return error_collect(build->config->mistakes, STATUS_BAD_CONFIG, build->error);
        }
    }
    return STATUS_OK;
}
