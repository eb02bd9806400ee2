/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/graph.h"

#include "base/bytes.h"
#include "base/value.h"
#include "base/wording.h"
#include "topology/graph_build.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const kind_names[] = {"source", "operator", "repartition", "sink"};

uint32_t graph_find(const struct graph *graph, const char *name)
{
    ensure(name != NULL);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        if (strcmp(graph->nodes[i].name, name) == 0) {
            return i;
        }
    }
    return GRAPH_NONE;
}

static void add_node(struct graph *graph, enum graph_kind kind, const char *name,
                     const struct place *place, size_t index)
{
    ensure(name != NULL && index < UINT32_MAX);
    graph->nodes[graph->node_count] = (struct graph_node){.kind = kind,
                                                          .name = name,
                                                          .place = place,
                                                          .owner = graph->node_count,
                                                          .config_index = (uint32_t)index,
                                                          .sub_topology = GRAPH_NONE,
                                                          .topic = GRAPH_NONE};
    graph->node_count++;
}

static uint32_t operator_node(const struct config *config, const struct config_operator *node)
{
    return (uint32_t)(config->source_count + (size_t)(node - config->operators));
}

static uint32_t repartition_node(const struct config *config, const struct config_repartition *node)
{
    return (uint32_t)(config->source_count + config->operator_count +
                      (size_t)(node - config->repartitions));
}

static void set_owner(const struct config *config, struct graph_node *node)
{
    const struct config_operator *owner =
        node->kind == GRAPH_OPERATOR      ? config->operators[node->config_index].owner
        : node->kind == GRAPH_REPARTITION ? config->repartitions[node->config_index].owner
                                          : NULL;
    if (owner != NULL) {
        node->owner = operator_node(config, owner);
    }
}

/* A sink has no output; sources and repartitions have one without a name. */
static void add_outputs(struct graph_node *node, const struct graph_operator *described)
{
    ensure((node->kind == GRAPH_OPERATOR) == (described != NULL));
    if (node->kind == GRAPH_SINK) {
        return;
    }
    node->output_count =
        described != NULL && described->output_count > 0 ? described->output_count : 1;
    node->outputs = memory_allocate(node->output_count * sizeof *node->outputs);
    for (uint32_t i = 0; described != NULL && i < described->output_count; i++) {
        node->outputs[i].name = described->outputs[i];
    }
}

static int compare_names(const void *a, const void *b)
{
    ensure(a != NULL && b != NULL);
    return strcmp(((const struct graph_name *)a)->name, ((const struct graph_name *)b)->name);
}

static void add_nodes(struct graph_build *build)
{
    const struct config *config = build->config;
    struct graph *graph = build->graph;
    size_t size = config->source_count + config->operator_count + config->repartition_count +
                  config->sink_count;
    graph->nodes = memory_allocate(size * sizeof *graph->nodes);
    for (size_t i = 0; i < config->source_count; i++) {
        add_node(graph, GRAPH_SOURCE, config->sources[i].name, config->sources[i].place, i);
        graph->nodes[graph->node_count - 1].reduces = config->sources[i].field_count > 0;
    }
    for (size_t i = 0; i < config->operator_count; i++) {
        add_node(graph, GRAPH_OPERATOR, config->operators[i].name, config->operators[i].place, i);
    }
    for (size_t i = 0; i < config->repartition_count; i++) {
        add_node(graph, GRAPH_REPARTITION, config->repartitions[i].name,
                 config->repartitions[i].place, i);
    }
    for (size_t i = 0; i < config->sink_count; i++) {
        add_node(graph, GRAPH_SINK, config->sinks[i].name, config->sinks[i].place, i);
    }
    ensure(graph->node_count == size);
    build->names = memory_allocate(size * sizeof *build->names);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        struct graph_node *node = &graph->nodes[i];
        add_outputs(node,
                    node->kind == GRAPH_OPERATOR ? &build->operators[node->config_index] : NULL);
        set_owner(config, node);
        if (!graph_is_part(graph, i)) {
            build->names[build->name_count++] = (struct graph_name){node->name, i};
        }
    }
    qsort(build->names, build->name_count, sizeof *build->names, compare_names);
}

/* One feed: what it says, and who is fed. */
struct feed {
    const char *name;
    const struct place *place;
    uint32_t reader, input;
};

/* The nearest is one that may feed the node. */
static enum status unknown_feed(const struct graph_build *build, const struct feed *feed,
                                const char *name)
{
    const struct graph *graph = build->graph;
    const char **candidates = memory_allocate(graph->node_count * sizeof *candidates);
    size_t count = 0;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        if (graph->nodes[i].kind != GRAPH_SINK && !graph_is_part(graph, i) &&
            i != graph->nodes[feed->reader].owner) {
            candidates[count++] = graph->nodes[i].name;
        }
    }
    struct value_hint hint = value_hint(name, candidates, count);
    free(candidates);
    ensure(feed->reader < graph->node_count);
    return place_error(feed->place, build->error,
                       "expected the name of a source, operator or repartition, found \"%.100s\"%s",
                       name, hint.text);
}

static bool is_unknown(const struct graph_build *build, const struct graph_node *node)
{
    ensure(node->kind != GRAPH_OPERATOR || build->operators != NULL);
    return node->kind == GRAPH_OPERATOR && build->operators[node->config_index].output_count == 0;
}

/* The number of `port` among the `names`, which an error calls `what`. */
static enum status find_port(const struct graph_build *build, const struct place *place,
                             const char *port, const char *what, const char *const *names,
                             uint32_t count, uint32_t *index)
{
    char listed[256] = "";
    size_t used = 0;
    ensure(count > 0);
    for (*index = 0; *index < count; ++*index) {
        if (strcmp(names[*index], port) == 0) {
            return STATUS_OK;
        }
        if (used < sizeof listed) {
            used += (size_t)snprintf(listed + used, sizeof listed - used, "%s%s",
                                     *index == 0 ? "" : ", ", names[*index]);
        }
    }
    return place_error(place, build->error, "expected an %s (%s), found \"%.60s\"%s", what, listed,
                       port, value_hint(port, names, count).text);
}

/* Output `port` of `node`; NULL = its first. */
static enum status find_output(const struct graph_build *build, const struct feed *feed,
                               const struct graph_node *node, const char *port, uint32_t *output)
{
    *output = 0;
    if (port == NULL || is_unknown(build, node)) {
        return STATUS_OK;
    }
    if (node->kind != GRAPH_OPERATOR) {
        return place_error(feed->place, build->error,
                           "expected \"%s\" alone, for a %s has no ports, found \"%s.%.60s\"",
                           node->name, kind_names[node->kind], node->name, port);
    }
    ensure(build->operators != NULL);
    char what[160];
    (void)snprintf(what, sizeof what, "output of \"%s\"", node->name);
    const struct graph_operator *described = &build->operators[node->config_index];
    ensure(described->output_count == node->output_count);
    return find_port(build, feed->place, port, what, described->outputs, described->output_count,
                     output);
}

static void append_edge(struct graph_output *output, struct graph_edge edge)
{
    output->edges = memory_resize(output->edges, (output->edge_count + 1) * sizeof *output->edges);
    output->edges[output->edge_count++] = edge;
}

static void link_part(const struct graph_build *build, uint32_t from, struct graph_edge to)
{
    append_edge(&build->graph->nodes[from].outputs[0], to);
    build->graph->nodes[from].outputs[0].inner = true;
}

/* Readers of the first output of a node with `having` or `select` read the part after it. */
static struct graph_output *read_output(const struct graph_build *build,
                                        const struct graph_node *node, uint32_t index)
{
    ensure(index < node->output_count);
    const struct config *config = build->config;
    if (node->kind == GRAPH_OPERATOR && index == 0 && config->operators[node->config_index].after) {
        node = &build->graph
                    ->nodes[operator_node(config, config->operators[node->config_index].after)];
    }
    return &node->outputs[index];
}

static enum status add_edge(const struct graph_build *build, const struct feed *feed,
                            const struct graph_node *node, uint32_t output_index)
{
    struct graph_output *output = read_output(build, node, output_index);
    for (uint32_t i = output->edge_count; i > 0 && output->edges[i - 1].node == feed->reader; i--) {
        if (output->edges[i - 1].input == feed->input && !is_unknown(build, node)) {
            return place_error(feed->place, build->error,
                               "expected every input once, found \"%s\" again", feed->name);
        }
    }
    append_edge(output, (struct graph_edge){feed->reader, feed->input});
    return STATUS_OK;
}

static const struct graph_name *find_name(const struct graph_build *build, const char *name)
{
    struct graph_name wanted = {.name = name};
    ensure(build->names != NULL);
    return bsearch(&wanted, build->names, build->name_count, sizeof wanted, compare_names);
}

static enum status resolve_feed(const struct graph_build *build, const struct feed *feed)
{
    /* Whole first: a name with a dot is refused where it stands, not where it is used. */
    const struct graph_name *found = find_name(build, feed->name);
    const char *dot = found == NULL ? strchr(feed->name, '.') : NULL;
    if (found == NULL) {
        size_t size = dot == NULL ? strlen(feed->name) : (size_t)(dot - feed->name);
        char name[128];
        if (size == 0 || size >= sizeof name || (dot != NULL && dot[1] == 0)) {
            return place_error(feed->place, build->error,
                               "expected the name of a node or \"node.port\", found \"%.100s\"",
                               feed->name);
        }
        memcpy(name, feed->name, size);
        name[size] = 0;
        found = find_name(build, name);
        if (found == NULL) {
            return unknown_feed(build, feed, name);
        }
    }
    const struct graph_node *node = &build->graph->nodes[found->node];
    if (node->kind == GRAPH_SINK) {
        return place_error(
            feed->place, build->error,
            "expected a source, operator or repartition, found the sink \"%s\", which "
            "feeds nobody; name what feeds it instead",
            node->name);
    }
    uint32_t output;
    enum status status = find_output(build, feed, node, dot == NULL ? NULL : dot + 1, &output);
    return status != STATUS_OK ? status : add_edge(build, feed, node, output);
}

static enum status resolve_feeds(const struct graph_build *build, const struct config_feeds *from,
                                 uint32_t reader, uint32_t input)
{
    enum status status = STATUS_OK;
    ensure(reader < build->graph->node_count);
    for (size_t i = 0; i < from->count && status == STATUS_OK; i++) {
        const struct feed feed = {from->names[i], from->places[i], reader, input};
        status = error_collect(build->config->mistakes, resolve_feed(build, &feed), build->error);
    }
    return status;
}

/* Links the parts in front of an input, and returns where its feeds enter. */
static struct graph_edge link_parts(const struct graph_build *build,
                                    const struct config_input *input, struct graph_edge entry)
{
    const struct config *config = build->config;
    const uint32_t parts[] = {
        input->repartition == NULL ? GRAPH_NONE : repartition_node(config, input->repartition),
        input->combine == NULL ? GRAPH_NONE : operator_node(config, input->combine),
        input->rows == NULL ? GRAPH_NONE : operator_node(config, input->rows),
        input->before == NULL ? GRAPH_NONE : operator_node(config, input->before)};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        if (parts[i] != GRAPH_NONE) {
            link_part(build, parts[i], entry);
            entry = (struct graph_edge){.node = parts[i]};
        }
    }
    return entry;
}

static enum status resolve_operator(const struct graph_build *build, uint32_t reader)
{
    ensure(build->operators != NULL);
    uint32_t index = build->graph->nodes[reader].config_index;
    const struct config_operator *reading = &build->config->operators[index];
    const struct graph_operator *described = &build->operators[index];
    enum status status = STATUS_OK;
    ensure(reading->input_count > 0 || reading->owner != NULL || build->config->mistakes != NULL);
    if (reading->after != NULL) {
        link_part(build, reader,
                  (struct graph_edge){.node = operator_node(build->config, reading->after)});
    }
    for (size_t i = 0; i < reading->input_count && status == STATUS_OK; i++) {
        const struct config_input *input = &reading->inputs[i];
        uint32_t port = described->input_count == 0 ? (uint32_t)i : 0;
        if (described->input_count > 0 && input->port != NULL) {
            status = find_port(build, input->from.place, input->port, "input of the operator",
                               described->inputs, described->input_count, &port);
        }
        if (status == STATUS_OK) {
            struct graph_edge entry = link_parts(build, input, (struct graph_edge){reader, port});
            status = resolve_feeds(build, &input->from, entry.node, entry.input);
        }
        status = error_collect(build->config->mistakes, status, build->error);
    }
    return status;
}

static enum status resolve_all(const struct graph_build *build)
{
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < build->graph->node_count && status == STATUS_OK; i++) {
        const struct graph_node *node = &build->graph->nodes[i];
        ensure(node->name != NULL);
        if (node->kind == GRAPH_OPERATOR) {
            status = resolve_operator(build, i);
        } else if (node->kind == GRAPH_REPARTITION) {
            status =
                resolve_feeds(build, &build->config->repartitions[node->config_index].from, i, 0);
        } else if (node->kind == GRAPH_SINK) {
            status = resolve_feeds(build, &build->config->sinks[node->config_index].from, i, 0);
        }
    }
    return status;
}

/* Somebody must write something, and what is read must be read for somebody. */
static enum status check_use(const struct graph_build *build)
{
    const struct config *config = build->config;
    bool useful = config->sink_count > 0;
    ensure(config->operator_count == 0 || build->operators != NULL);
    for (size_t i = 0; i < config->operator_count && !useful; i++) {
        useful = build->operators[i].store_count > 0 || build->operators[i].timers;
    }
    if (!useful) {
        return place_error(&(struct place){config->file, 1, "$"}, build->error,
                           "expected a sink or an operator with a store or timers, found neither: "
                           "there is nothing to do");
    }
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < build->graph->node_count && status == STATUS_OK; i++) {
        const struct graph_node *node = &build->graph->nodes[i];
        bool read = node->kind == GRAPH_SOURCE || node->kind == GRAPH_REPARTITION;
        ensure(!read || node->output_count == 1);
        if (read && node->outputs[0].edge_count == 0) {
            status = place_error(
                node->place, build->error,
                wording_either(
                    "expected somebody who reads it, found nobody; name \"%s\" in a \"from\" or "
                    "remove it",
                    "nothing reads %s; name it in the FROM of a view or sink, or remove it"),
                node->name);
            status = error_collect(config->mistakes, status, build->error);
        }
    }
    return status;
}

enum status graph_build(const struct config *config, const struct graph_operator *operators,
                        struct graph **graph, struct error *error)
{
    ensure(config != NULL && (operators != NULL || config->operator_count == 0));
    struct graph *made = memory_allocate(sizeof *made);
    struct graph_build build = {
        .config = config, .operators = operators, .graph = made, .error = error};
    made->config = config;
    add_nodes(&build);
    enum status status = resolve_all(&build);
    if (status == STATUS_OK) {
        status = error_collect(config->mistakes, graph_sort(&build), error);
    }
    /* Any error so far may be why nobody reads a node. */
    if (status == STATUS_OK && error_count(config->mistakes) == 0) {
        status = check_use(&build);
    }
    if (status == STATUS_OK && error_count(config->mistakes) == 0) {
        graph_take_outlets(&build);
        status = graph_divide(&build);
    }
    if (status == STATUS_OK && error_count(config->mistakes) == 0) {
        status = graph_check_key_formats(&build);
    }
    if (status == STATUS_OK && error_count(config->mistakes) == 0) {
        status = graph_check_patterns(&build);
    }
    free(build.names);
    if (status != STATUS_OK || error_count(config->mistakes) > 0) {
        graph_destroy(made);
        made = NULL;
    }
    *graph = made;
    return status;
}

void graph_destroy(struct graph *graph)
{
    if (graph == NULL) {
        return;
    }
    ensure(graph->nodes != NULL);
    graph_free_time(graph);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        for (uint32_t j = 0; j < graph->nodes[i].output_count; j++) {
            free(graph->nodes[i].outputs[j].edges);
        }
        free(graph->nodes[i].outputs);
        free(graph->nodes[i].signature.older);
        free(graph->nodes[i].signature.former);
    }
    for (uint32_t i = 0; i < graph->sub_topology_count; i++) {
        free(graph->sub_topologies[i].changelog);
        free(graph->sub_topologies[i].nodes);
        free(graph->sub_topologies[i].inputs);
    }
    free(graph->sub_topologies);
    free(graph->outlets);
    free(graph->topics);
    free(graph->order);
    free(graph->nodes);
    free(graph);
}
