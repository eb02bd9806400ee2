/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/plan/queries.h"

#include "base/bytes.h"
#include "base/try.h"

#include <string.h>

static bool is_table(const struct declared *declared, const struct config_input *input)
{
    for (uint32_t i = 0; i < declared->input_count && input->port != NULL; i++) {
        if (strcmp(declared->descriptor->inputs[i].name, input->port) == 0) {
            return (declared->inputs[i].flags & LEAT_PORT_TABLE) != 0;
        }
    }
    return false;
}

/* The stored keys are those of the node's tables, or of all its inputs if it has none. */
static const struct config_repartition *find_keys_by(const struct config_operator *node,
                                                     const struct declared *declared)
{
    bool tables = false;
    for (size_t i = 0; i < node->input_count; i++) {
        tables = tables || is_table(declared, &node->inputs[i]);
    }
    const struct config_repartition *found = NULL;
    for (size_t i = 0; i < node->input_count; i++) {
        const struct config_repartition *by = node->inputs[i].repartition;
        if (tables && !is_table(declared, &node->inputs[i])) {
            continue;
        }
        if (by == NULL || by->partition != CONFIG_PARTITION_KEY ||
            (found != NULL && found->partitioner != by->partitioner)) {
            return NULL;
        }
        found = by;
    }
    return found;
}

static enum status refuse_unknown(const struct config *config, size_t index, struct error *error)
{
    const struct config_feeds *names = &config->queries.nodes;
    AUTO_FREE const char **known = memory_allocate((config->operator_count + 1) * sizeof *known);
    for (size_t i = 0; i < config->operator_count; i++) {
        known[i] = config->operators[i].name;
    }
    return place_error(names->places[index], error,
                       "expected the name of a node in \"operators\", found \"%.100s\"%s",
                       names->names[index],
                       value_hint(names->names[index], known, config->operator_count).text);
}

static enum status check_node(const struct graph *graph, const struct declared *declared,
                              size_t index, struct error *error)
{
    const struct config_feeds *names = &graph->config->queries.nodes;
    const char *name = names->names[index];
    uint32_t found = graph_find(graph, name);
    if (found == GRAPH_NONE || graph->nodes[found].kind != GRAPH_OPERATOR) {
        return refuse_unknown(graph->config, index, error);
    }
    for (size_t i = 0; i < index; i++) {
        if (strcmp(names->names[i], name) == 0) {
            return place_error(names->places[index], error,
                               "expected each node once, found \"%s\" twice", name);
        }
    }
    const struct graph_node *node = &graph->nodes[found];
    const leat_operator *descriptor = declared[node->config_index].descriptor;
    if (node->readable || descriptor == NULL) { /* An unknown operator is an error already. */
        return STATUS_OK;
    }
    return place_error(names->places[index], error,
                       "expected a node whose state can be read, found \"%s\" with the operator "
                       "%s, which cannot be read; name one with aggregate, sql_keyed, "
                       "python_keyed, join_table without history, or a plugin that calls "
                       "leat_declare_reader",
                       name, descriptor->name);
}

enum status queries_plan(struct graph *graph, const struct declared *declared, struct error *error)
{
    const struct config *config = graph->config;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        struct graph_node *node = &graph->nodes[i];
        node->readable = node->kind == GRAPH_OPERATOR && node->has_store &&
                         !graph_is_part(graph, i) && declared[node->config_index].readable;
        if (node->readable) {
            node->keys_by =
                find_keys_by(&config->operators[node->config_index], &declared[node->config_index]);
        }
    }
    for (size_t i = 0; i < config->queries.nodes.count; i++) {
        TRY(error_collect(config->mistakes, check_node(graph, declared, i, error), error));
    }
    return STATUS_OK;
}
