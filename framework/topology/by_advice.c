/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/by_advice.h"

#include "base/try.h"
#include "base/wording.h"

#include <string.h>

/* These flags tell what the feeds of a node or an input have. */
enum { BROADCAST = 1, PARTITIONED = 2, ANY_KEY = 4 };

static uint8_t sent_by(const struct graph *graph, const struct graph_node *node, uint8_t received)
{
    bool broadcasts = node->kind == GRAPH_REPARTITION
                          ? graph->topics[node->topic].partition == CONFIG_PARTITION_ALL
                          : received == BROADCAST;
    return broadcasts ? BROADCAST : PARTITIONED;
}

static unsigned feeds_of(const struct graph *graph, uint32_t to, uint32_t input)
{
    AUTO_FREE uint8_t *received = memory_allocate(graph->node_count);
    unsigned feeds = 0;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *node = &graph->nodes[graph->order[i]];
        uint8_t sent = sent_by(graph, node, received[graph->order[i]]);
        for (uint32_t o = 0; o < node->output_count; o++) {
            for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
                const struct graph_edge *edge = &node->outputs[o].edges[e];
                received[edge->node] |= sent;
                if (edge->node == to && edge->input == input) {
                    feeds |= sent | (edge->any_key ? ANY_KEY : 0U);
                }
            }
        }
    }
    return feeds;
}

bool by_advice_is_broadcast(const struct graph *graph, uint32_t node, uint32_t input)
{
    return (feeds_of(graph, node, input) & (BROADCAST | PARTITIONED)) == BROADCAST;
}

static uint32_t find_port(const leat_port *ports, uint32_t count, const char *name)
{
    uint32_t port = 0;
    while (name != NULL && port + 1 < count && strcmp(ports[port].name, name) != 0) {
        port++;
    }
    return port;
}

static bool is_looked_up(unsigned feeds, uint32_t port_count)
{
    return feeds == (PARTITIONED | ANY_KEY) && port_count > 1;
}

static bool takes_by(const struct config_input *input, unsigned feeds, uint32_t port_count)
{
    return !is_looked_up(feeds, port_count) && (feeds & BROADCAST) == 0 &&
           input->repartition == NULL;
}

uint64_t by_advice_inputs(const struct graph *graph, uint32_t node, const leat_port *ports,
                          uint32_t port_count)
{
    const struct config_operator *given =
        &graph->config->operators[graph->nodes[node].config_index];
    uint64_t inputs = 0;
    for (size_t i = 0; i < given->input_count && i < GRAPH_TIME_PORTS; i++) {
        unsigned feeds = feeds_of(graph, node, find_port(ports, port_count, given->inputs[i].port));
        inputs |= takes_by(&given->inputs[i], feeds, port_count) ? UINT64_C(1) << i : 0;
    }
    return inputs;
}

void by_advice_append(const struct graph *graph, uint32_t node, const leat_port *ports,
                      uint32_t port_count, struct buffer *text)
{
    const struct config_operator *given =
        &graph->config->operators[graph->nodes[node].config_index];
    AUTO(buffer_finish) struct buffer items = {0};
    AUTO(buffer_finish) struct buffer tables = {0};
    for (size_t i = 0; i < given->input_count; i++) {
        uint32_t port = find_port(ports, port_count, given->inputs[i].port);
        unsigned feeds = feeds_of(graph, node, port);
        if (is_looked_up(feeds, port_count)) {
            buffer_format(&tables, ", and send \"%s\" through a repartition with %s",
                          ports[port].name, wording_setting("partition", "all").text);
        } else if (takes_by(&given->inputs[i], feeds, port_count)) {
            buffer_format(&items, wording_either("%s\"%s\": \"key\"", "%sby.\"%s\" = 'key'"),
                          items.size > 0 ? ", " : "", ports[port].name);
        }
    }
    if (items.size == 0) {
        buffer_format(text, "a repartition for each feed directly before %s",
                      wording_name(given->name).text);
    } else if (port_count == 1) {
        buffer_append_text(text, wording_setting_on(given->name, "by", "key").text);
    } else if (wording_is_sql()) {
        buffer_format(text, "%s in the WITH of %s", buffer_text(&items),
                      wording_name(given->name).text);
    } else {
        buffer_format(text, "\"by\": {%s%s} on \"%s\"", buffer_text(&items),
                      given->by.count > 0 ? ", ..." : "", given->name);
    }
    buffer_append_text(text, buffer_text(&tables));
}
