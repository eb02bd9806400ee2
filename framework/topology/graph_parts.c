/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Graph parts: the sub-topologies: what hangs together without passing through a topic. Union-find
 * over the ends of the nodes; a repartition has two ends, the written one (its index) and the read
 * one (node_count + its index).
 */
#include "base/bytes.h"
#include "base/try.h"
#include "topology/graph_build.h"

#include <stdlib.h>
#include <string.h>

static uint32_t root_of(uint32_t *parents, uint32_t end)
{
    ensure(end < GRAPH_NONE);
    while (parents[end] != end) {
        parents[end] = parents[parents[end]];
        end = parents[end];
    }
    return end;
}

static uint32_t read_end(const struct graph *graph, uint32_t node)
{
    ensure(node < graph->node_count);
    return graph->nodes[node].kind == GRAPH_REPARTITION ? graph->node_count + node : node;
}

static bool is_read(const struct graph_node *node)
{
    return node->kind == GRAPH_SOURCE || node->kind == GRAPH_REPARTITION;
}

/* Whether the engine has nothing to do with the node: see graph_outlets.c. */
static bool is_outside(const struct graph *graph, uint32_t node)
{
    bool outside =
        graph->nodes[node].kind == GRAPH_SOURCE && graph->nodes[node].outputs[0].edge_count == 0;
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        outside =
            outside || (graph->outlets[i].node == node && graph->outlets[i].source != GRAPH_NONE);
    }
    return outside;
}

static uint32_t *join_ends(const struct graph *graph)
{
    uint32_t count = graph->node_count * 2;
    uint32_t *parents = memory_allocate(count * sizeof *parents);
    ensure(graph->node_count < GRAPH_NONE / 2);
    for (uint32_t i = 0; i < count; i++) {
        parents[i] = i;
    }
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *node = &graph->nodes[i];
        for (uint32_t j = 0; j < node->output_count; j++) {
            for (uint32_t k = 0; k < node->outputs[j].edge_count; k++) {
                uint32_t from = root_of(parents, read_end(graph, i));
                parents[root_of(parents, node->outputs[j].edges[k].node)] = from;
            }
        }
    }
    return parents;
}

static int compare_parts(const void *a, const void *b)
{
    return strcmp(((const struct graph_sub_topology *)a)->name,
                  ((const struct graph_sub_topology *)b)->name);
}

/* A broadcast of a keyed operator names no part, so that the state stays when one is added. */
static bool may_name_part(const struct graph *graph, uint32_t index)
{
    const struct graph_node *node = &graph->nodes[index];
    bool is_broadcast =
        node->kind == GRAPH_REPARTITION && graph_is_part(graph, index) &&
        graph->config->repartitions[node->config_index].partition == CONFIG_PARTITION_ALL;
    return is_read(node) && !is_outside(graph, index) && !is_broadcast;
}

/* One part for each source or repartition that sorts first among those of its root. */
static void name_parts(struct graph *graph, uint32_t *parents)
{
    const char **names = memory_allocate(graph->node_count * 2 * sizeof *names);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        if (may_name_part(graph, i)) {
            const char **name = &names[root_of(parents, read_end(graph, i))];
            if (*name == NULL || strcmp(graph->nodes[i].name, *name) < 0) {
                *name = graph->nodes[i].name;
            }
        }
    }
    for (uint32_t i = 0; i < graph->node_count * 2; i++) {
        graph->sub_topology_count += names[i] != NULL ? 1 : 0;
    }
    graph->sub_topologies =
        memory_allocate(graph->sub_topology_count * sizeof *graph->sub_topologies);
    uint32_t count = 0;
    for (uint32_t i = 0; i < graph->node_count * 2; i++) {
        if (names[i] != NULL) {
            graph->sub_topologies[count++].name = names[i];
        }
    }
    qsort(graph->sub_topologies, count, sizeof *graph->sub_topologies, compare_parts);
    free(names);
}

/* The part of every root, by the node that gave it its name. */
static uint32_t *number_parts(const struct graph *graph, uint32_t *parents)
{
    uint32_t *numbers = memory_allocate(graph->node_count * 2 * sizeof *numbers);
    for (uint32_t i = 0; i < graph->node_count * 2; i++) {
        numbers[i] = GRAPH_NONE;
    }
    for (uint32_t i = 0; i < graph->sub_topology_count; i++) {
        uint32_t node = graph_find(graph, graph->sub_topologies[i].name);
        ensure(node != GRAPH_NONE);
        numbers[root_of(parents, read_end(graph, node))] = i;
    }
    return numbers;
}

/* ---- Topics ---- */

bool graph_is_input(const struct graph_topic *topic)
{
    return topic->role == TOPIC_SOURCE || topic->role == TOPIC_REPARTITION;
}

uint32_t graph_find_input(const struct graph *graph, const char *topic)
{
    ensure(topic != NULL);
    for (uint32_t i = 0; i < graph->topic_count; i++) {
        if (graph_is_input(&graph->topics[i]) && strcmp(graph->topics[i].name, topic) == 0) {
            return i;
        }
    }
    return GRAPH_NONE;
}

static struct graph_topic *add_topic(struct graph *graph, enum topic_role role, const char *name,
                                     uint32_t node)
{
    ensure(name != NULL);
    if (node != GRAPH_NONE && graph->nodes[node].topic == GRAPH_NONE) {
        graph->nodes[node].topic = graph->topic_count;
    }
    graph->topics = memory_resize(graph->topics, (graph->topic_count + 1) * sizeof *graph->topics);
    struct graph_topic *topic = &graph->topics[graph->topic_count++];
    *topic = (struct graph_topic){.name = name, .role = role, .node = node};
    return topic;
}

/* Those of `by` come where their node stands, since their partition count follows from all that is
   above that node. */
static void add_repartitions(struct graph *graph, enum config_partition partition)
{
    const struct config *config = graph->config;
    uint32_t first = (uint32_t)(config->source_count + config->operator_count);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        for (uint32_t r = 0; r < config->repartition_count; r++) {
            const struct config_repartition *given = &config->repartitions[r];
            if (graph->nodes[first + r].owner == graph->order[i] && given->partition == partition) {
                struct graph_topic *topic =
                    add_topic(graph, TOPIC_REPARTITION, given->topic, first + r);
                topic->partitions = given->partitions;
                topic->partition = partition;
                topic->partitioner = given->partitioner;
                topic->takes_partials =
                    given->owner != NULL && given->owner->inputs->combine != NULL;
            }
        }
    }
}

static void add_sources(struct graph *graph, enum topic_role role)
{
    ensure(role == TOPIC_SOURCE || role == TOPIC_OUTSIDE);
    for (uint32_t i = 0; i < graph->node_count && graph->nodes[i].kind == GRAPH_SOURCE; i++) {
        const struct config_source *source = &graph->config->sources[i];
        bool outside = graph->nodes[i].sub_topology == GRAPH_NONE;
        for (size_t j = 0; j < source->topic_count && outside == (role == TOPIC_OUTSIDE); j++) {
            (void)add_topic(graph, role, source->topics[j], i);
        }
    }
}

/* What each sink plugin reads. */
static void point_outlets(struct graph *graph)
{
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        struct graph_outlet *outlet = &graph->outlets[i];
        bool own = outlet->source == GRAPH_NONE;
        const struct graph_node *node = &graph->nodes[own ? outlet->node : outlet->source];
        outlet->topic = node->topic;
        outlet->topic_count =
            own ? 1 : (uint32_t)graph->config->sources[node->config_index].topic_count;
        ensure(outlet->topic < graph->topic_count);
    }
}

static void add_topics(struct graph *graph)
{
    const struct config *config = graph->config;
    add_sources(graph, TOPIC_SOURCE);
    add_repartitions(graph, CONFIG_PARTITION_KEY);
    add_repartitions(graph, CONFIG_PARTITION_ALL);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *node = &graph->nodes[i];
        if (node->kind == GRAPH_SINK && node->sub_topology != GRAPH_NONE) {
            const struct config_sink *sink = &config->sinks[node->config_index];
            enum topic_role role = sink->use != NULL            ? TOPIC_OUTLET
                                   : sink->pattern.text != NULL ? TOPIC_CHOSEN
                                                                : TOPIC_SINK;
            struct graph_topic *topic = add_topic(graph, role, sink->topic, i);
            topic->partition = sink->partition;
            topic->partitioner = sink->partitioner;
            topic->partitions = sink->partitions;
        }
    }
    add_sources(graph, TOPIC_OUTSIDE);
    point_outlets(graph);
}

/* Sources come before repartitions among the nodes, so they do among the inputs. */
static void add_inputs(struct graph *graph)
{
    for (uint32_t i = 0; i < graph->node_count; i++) {
        for (uint32_t t = graph->nodes[i].topic; t < graph->topic_count; t++) {
            struct graph_topic *topic = &graph->topics[t];
            if (topic->node != i || !graph_is_input(topic)) {
                break;
            }
            struct graph_sub_topology *part = &graph->sub_topologies[topic->sub_topology];
            part->inputs =
                memory_resize(part->inputs, (part->input_count + 1) * sizeof *part->inputs);
            topic->position = part->input_count;
            part->inputs[part->input_count++] = t;
        }
    }
}

static void add_members(const struct graph_build *build)
{
    struct graph *graph = build->graph;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        uint32_t index = graph->order[i];
        struct graph_node *node = &graph->nodes[index];
        if (node->kind == GRAPH_SOURCE || node->sub_topology == GRAPH_NONE) {
            continue;
        }
        ensure(node->sub_topology < graph->sub_topology_count);
        struct graph_sub_topology *part = &graph->sub_topologies[node->sub_topology];
        part->nodes = memory_resize(part->nodes, (part->node_count + 1) * sizeof *part->nodes);
        part->nodes[part->node_count++] = index;
        if (node->kind == GRAPH_OPERATOR) {
            const struct graph_operator *described = &build->operators[node->config_index];
            node->has_store = described->store_count > 0;
            node->has_timers = described->timers;
            part->stateful = part->stateful || node->has_store || node->has_timers;
        }
    }
}

/* What feeds an input that wants to be read first, also through operators, is read first. */
static void mark_first(const struct graph_build *build)
{
    struct graph *graph = build->graph;
    bool *first = memory_allocate(graph->node_count * sizeof *first);
    for (uint32_t i = graph->node_count; i > 0; i--) {
        uint32_t index = graph->order[i - 1];
        const struct graph_node *node = &graph->nodes[index];
        for (uint32_t o = 0; o < node->output_count; o++) {
            for (uint32_t e = 0; e < node->outputs[o].edge_count; e++) {
                struct graph_edge *edge = &node->outputs[o].edges[e];
                const struct graph_node *reader = &graph->nodes[edge->node];
                const struct graph_operator *described =
                    reader->kind == GRAPH_OPERATOR ? &build->operators[reader->config_index] : NULL;
                edge->first =
                    described != NULL && described->first != NULL && described->first[edge->input];
                first[index] |= edge->first || (described != NULL && first[edge->node]);
            }
        }
    }
    for (uint32_t i = 0; i < graph->topic_count; i++) {
        struct graph_topic *topic = &graph->topics[i];
        topic->first = graph_is_input(topic) && first[topic->node];
    }
    free(first);
}

/* A changelog belongs to the framework alone, and has as many partitions as its inputs. */
static enum status add_changelog(const struct graph_build *build, uint32_t index)
{
    struct graph *graph = build->graph;
    struct graph_sub_topology *part = &graph->sub_topologies[index];
    part->changelog = memory_format("%s-%s-changelog", graph->config->application, part->name);
    for (uint32_t i = 0; i < graph->topic_count; i++) {
        if (strcmp(graph->topics[i].name, part->changelog) == 0) {
            return place_error(i == graph->dead_letter ? graph->config->dead_letter_place
                                                       : graph->nodes[graph->topics[i].node].place,
                               build->error,
                               "expected a topic of others, found \"%s\", a changelog of this "
                               "application",
                               part->changelog);
        }
    }
    part->changelog_topic = graph->topic_count;
    struct graph_topic *topic = add_topic(graph, TOPIC_CHANGELOG, part->changelog, GRAPH_NONE);
    topic->sub_topology = index;
    for (uint32_t i = 0; i < part->input_count; i++) {
        int32_t partitions = graph->topics[part->inputs[i]].partitions;
        topic->partitions = partitions > topic->partitions ? partitions : topic->partitions;
    }
    return STATUS_OK;
}

enum status graph_divide(const struct graph_build *build)
{
    struct graph *graph = build->graph;
    ensure(graph->sub_topologies == NULL && graph->topics == NULL);
    uint32_t *parents = join_ends(graph);
    name_parts(graph, parents);
    uint32_t *numbers = number_parts(graph, parents);
    for (uint32_t i = 0; i < graph->node_count; i++) {
        graph->nodes[i].sub_topology = numbers[root_of(parents, i)];
        ensure(graph->nodes[i].sub_topology < graph->sub_topology_count || is_outside(graph, i));
    }
    add_topics(graph);
    for (uint32_t i = 0; i < graph->topic_count; i++) {
        struct graph_topic *topic = &graph->topics[i];
        topic->sub_topology = numbers[root_of(parents, read_end(graph, topic->node))];
    }
    free(numbers);
    free(parents);
    graph->dead_letter = GRAPH_NONE;
    if (graph->config->dead_letter != NULL) {
        graph->dead_letter = graph->topic_count;
        add_topic(graph, TOPIC_DEAD_LETTER, graph->config->dead_letter, GRAPH_NONE)->sub_topology =
            GRAPH_NONE;
    }
    add_inputs(graph);
    add_members(build);
    mark_first(build);
    graph_plan_time(graph);
    graph_find_groupings(graph);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < graph->sub_topology_count && status == STATUS_OK; i++) {
        status = graph->sub_topologies[i].stateful ? add_changelog(build, i) : STATUS_OK;
    }
    return status;
}

bool graph_sets_partitions(const struct graph *graph, const struct graph_topic *other,
                           const struct graph_topic *topic)
{
    if (topic->role != TOPIC_REPARTITION || !graph_is_part(graph, topic->node) ||
        !graph_is_input(other) || other->partition == CONFIG_PARTITION_ALL) {
        return false;
    }
    uint32_t owner = graph->nodes[topic->node].owner;
    return graph->nodes[other->node].owner != owner &&
           graph_reaches(graph, other->node, owner, GRAPH_IN_TASK);
}

/* A sub-topology may read what it writes, so each is visited once. */
static bool feeds_state(const struct graph *graph, uint32_t sub_topology, bool *visited)
{
    if (visited[sub_topology]) {
        return false;
    }
    visited[sub_topology] = true;
    for (uint32_t i = 0; i < graph->topic_count; i++) {
        const struct graph_topic *topic = &graph->topics[i];
        if (topic->role == TOPIC_REPARTITION &&
            graph->nodes[topic->node].sub_topology == sub_topology &&
            (graph->sub_topologies[topic->sub_topology].stateful ||
             feeds_state(graph, topic->sub_topology, visited))) {
            return true;
        }
    }
    return false;
}

bool graph_feeds_state(const struct graph *graph, uint32_t sub_topology)
{
    ensure(sub_topology < graph->sub_topology_count);
    AUTO_FREE bool *visited = memory_allocate(graph->sub_topology_count * sizeof *visited);
    return feeds_state(graph, sub_topology, visited);
}
