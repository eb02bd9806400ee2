/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stops a commit if a source topic of a stateful task has gained partitions, since keys would then
 * move away from their state. Each commit requests the partition counts when it begins (growth_ask)
 * and compares them just before it completes (growth_check), so the request overlaps its other
 * work.
 */
#include "engine/change/growth.h"

#include "base/wording.h"
#include "record/topic_name.h"

#include <inttypes.h>
#include <stdlib.h>

enum { WAIT_MS = 100 };

/* A topic whose partitions are counted. */
struct checked_topic {
    uint32_t topic; /* This is GRAPH_NONE if a record has chosen it. */
    int32_t chosen_count;
    bool is_for_time; /* It is a source, and no stateful task of the transaction reads it. */
};

struct growth {
    struct environment *env;
    size_t count; /* This many topics are checked, each with an element in the three arrays. */
    struct checked_topic *topics;
    const char **names;
    int32_t *counts;
    bool *is_written; /* By index of graph->topics: the transaction has written to this output. */
    bool *is_timed;   /* Likewise: the hand-over has passed on the time of this source. */
    const int32_t *timed_counts;
    const struct route **routes; /* By their number, those that it has written to; else NULL. */
    size_t route_limit;
    bool pending; /* The producer has sent the request. */
};

enum status growth_refuse(const struct graph *graph, const struct graph_topic *topic, int32_t from,
                          int32_t to, struct error *error)
{
    const char *source = graph->nodes[topic->node].name;
    if (topic->role != TOPIC_SOURCE) {
        return error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                         "internal topic %s has grown from %" PRId32 " to %" PRId32
                         " partitions: its keys would move away from their state. If an import has "
                         "done that, start again with its file. Otherwise run under another %s",
                         topic->name, from, to, wording_key("application"));
    }
    if (wording_is_sql()) {
        return error_set(
            error, STATUS_FATAL, ERROR_MISMATCH,
            "topic %s has grown from %" PRId32 " to %" PRId32
            " partitions; nothing was processed since. To compute all rows again, empty the "
            "outputs and write SET application with a new name. To keep the state, go on with the "
            "file of topology compile, which then says what to change",
            topic->name, from, to);
    }
    const char *cluster = graph->config->sources[graph->nodes[topic->node].config_index].cluster;
    AUTO_FREE char *cluster_key =
        cluster == NULL ? memory_text("") : memory_format(", \"cluster\": \"%s\"", cluster);
    return error_set(
        error, STATUS_FATAL, ERROR_MISMATCH,
        "topic %s has grown from %" PRId32 " to %" PRId32 " partitions; nothing was processed "
        "since. To go on: rename the source, and give its name and old count to a repartition with "
        "the writer's \"partitioner\": \"sources\": {\"%s_in\": {\"topic\": \"%s\"%s, \"start\": "
        "\"earliest\"}}, \"repartitions\": {\"%s\": {\"from\": \"%s_in\", \"partitions\": %" PRId32
        "}} (docs/operate/changing-a-job.md)",
        topic->name, from, to, source, leat_topic_bare(topic->name), cluster_key, source, source,
        from);
}

enum status growth_find(const struct environment *env, const struct graph_sub_topology *sub,
                        struct error *error)
{
    for (uint32_t i = 0; i < sub->input_count; i++) {
        const struct graph_topic *topic = &env->graph->topics[sub->inputs[i]];
        int32_t known = env->options.topics[sub->inputs[i]].partition_count;
        struct broker_topic found = {0};
        enum status status = broker_topic_get(env->broker, topic->name, &found, error);
        TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
        if (found.partition_count > known) {
            return growth_refuse(env->graph, topic, known, found.partition_count, error);
        }
    }
    return STATUS_OK;
}

enum status growth_explain(const struct environment *env, struct error *error)
{
    struct error growth = {0};
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < env->graph->sub_topology_count && status == STATUS_OK; i++) {
        if (env->graph->sub_topologies[i].stateful) {
            status = growth_find(env, &env->graph->sub_topologies[i], &growth);
        }
    }
    if (status != STATUS_OK && growth.code == ERROR_MISMATCH) {
        *error = growth;
    }
    return status;
}

enum status growth_check_failure(const struct environment *env, const struct task *task,
                                 struct error *error)
{
    const struct short_topic topic = task->short_topic;
    int32_t count = 0;
    struct error why;
    enum status status = topic.name == NULL
                             ? STATUS_NOT_FOUND
                             : broker_partition_count(env->broker, topic.name, &count, &why);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        *error = why;
        return status;
    }
    return count <= topic.partition_count || status == STATUS_NOT_FOUND
               ? STATUS_OK
               : error_set(error, STATUS_REOPEN, ERROR_OTHER,
                           "topic %s has grown from %" PRId32 " to %" PRId32 " partitions",
                           topic.name, topic.partition_count, count);
}

bool growth_feeds_repartition(const struct graph *graph, uint32_t topic, uint32_t repartition)
{
    return topic != GRAPH_NONE && topic != repartition &&
           graph->topics[repartition].role == TOPIC_REPARTITION &&
           graph_reaches(graph, graph->topics[topic].node, graph->topics[repartition].node,
                         GRAPH_ANYWHERE);
}

static void make_room(struct growth *growth)
{
    size_t most = growth->env->graph->topic_count + growth->route_limit;
    growth->topics = memory_resize(growth->topics, most * sizeof *growth->topics);
    growth->names =
        (const char **)memory_resize((void *)growth->names, most * sizeof *growth->names);
    growth->counts = memory_resize(growth->counts, most * sizeof *growth->counts);
}

struct growth *growth_create(struct environment *env)
{
    struct growth *growth = memory_allocate(sizeof *growth);
    growth->env = env;
    growth->is_written = memory_allocate(env->graph->topic_count * sizeof *growth->is_written);
    growth->is_timed = memory_allocate(env->graph->topic_count * sizeof *growth->is_timed);
    make_room(growth);
    return growth;
}

void growth_destroy(struct growth *growth)
{
    free(growth->topics);
    free((void *)growth->names);
    free(growth->counts);
    free(growth->is_written);
    free(growth->is_timed);
    free((void *)growth->routes);
    free(growth);
}

/* Returns whether a task of the sub-topology takes part in the open transaction. */
static bool is_in_transaction(const struct assignment *assignment, uint32_t sub_topology)
{
    FOR_EACH_TASK (assigned, assignment) {
        if (assigned->in_transaction && assigned->task->sub_index == sub_topology) {
            return true;
        }
    }
    return false;
}

void growth_note_output(struct growth *growth, uint32_t topic)
{
    growth->is_written[topic] = true;
}

void growth_note_time(struct growth *growth, uint32_t sub_topology, const int32_t *counts)
{
    const struct graph *graph = growth->env->graph;
    const struct graph_sub_topology *sub = &graph->sub_topologies[sub_topology];
    growth->timed_counts = counts;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        for (uint32_t i = 0; graph->topics[t].role == TOPIC_SOURCE && i < sub->input_count; i++) {
            growth->is_timed[t] |= growth_feeds_repartition(graph, t, sub->inputs[i]);
        }
    }
}

void growth_note_route(struct growth *growth, const struct route *route)
{
    if (route->number >= growth->route_limit) {
        size_t limit = 2 * (size_t)route->number + 1;
        growth->routes = (const struct route **)memory_resize((void *)growth->routes,
                                                              limit * sizeof(struct route *));
        while (growth->route_limit < limit) {
            growth->routes[growth->route_limit++] = NULL;
        }
        make_room(growth);
    }
    growth->routes[route->number] = route;
}

void growth_forget_routes(struct growth *growth)
{
    for (size_t i = 0; i < growth->route_limit; i++) {
        growth->routes[i] = NULL;
    }
}

void growth_ask(struct growth *growth, const struct assignment *assignment,
                struct producer *producer)
{
    const struct graph *graph = growth->env->graph;
    growth->count = 0;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        uint32_t sub = graph->topics[t].sub_topology;
        bool is_written = graph->topics[t].role == TOPIC_SINK && growth->is_written[t];
        growth->is_written[t] = false;
        if (is_written ||
            (graph->topics[t].role == TOPIC_SOURCE && graph->sub_topologies[sub].stateful &&
             is_in_transaction(assignment, sub))) {
            growth->topics[growth->count] = (struct checked_topic){t};
            growth->names[growth->count++] = graph->topics[t].name;
        } else if (growth->is_timed[t]) {
            growth->topics[growth->count] = (struct checked_topic){t, .is_for_time = true};
            growth->names[growth->count++] = graph->topics[t].name;
        }
        growth->is_timed[t] = false;
    }
    for (size_t i = 0; i < growth->route_limit; i++) {
        const struct route *route = growth->routes[i];
        if (route != NULL) {
            growth->topics[growth->count] =
                (struct checked_topic){GRAPH_NONE, route->partition_count};
            growth->names[growth->count++] = route->name;
        }
    }
    growth_forget_routes(growth);
    growth->pending =
        growth->count > 0 && producer_ask_counts(producer, growth->names, growth->count);
}

/* Waits for the partition counts that the producer has requested, up to the transaction timeout. */
static enum status await_counts(struct growth *growth, struct producer *producer,
                                struct error *error)
{
    struct environment *env = growth->env;
    int64_t deadline_us = env->now_us + env->config->broker.transaction_timeout_ms * 1000;
    do {
        enum status status = producer_counts(producer, growth->counts, WAIT_MS, error);
        if (status != STATUS_RETRY) {
            return status;
        }
        env_tick(env);
    } while (env->now_us <= deadline_us && env_stop(env) < 2);
    return error->status = STATUS_ABORT;
}

static bool is_source(const struct growth *growth, size_t index)
{
    uint32_t topic = growth->topics[index].topic;
    return topic != GRAPH_NONE && growth->env->graph->topics[topic].role == TOPIC_SOURCE;
}

/* Fetches the partition counts from the broker, for a producer that has not requested them. */
static enum status get_counts(struct growth *growth, struct error *error)
{
    for (size_t i = 0; i < growth->count; i++) {
        enum status status = broker_partition_count(growth->env->broker, growth->names[i],
                                                    &growth->counts[i], error);
        TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    }
    return STATUS_OK;
}

static enum status check_time(const struct growth *growth, size_t index, struct error *error)
{
    int32_t known = growth->timed_counts[growth->topics[index].topic];
    return growth->counts[index] <= known
               ? STATUS_OK
               : error_set(error, STATUS_ABORT, ERROR_OTHER,
                           "topic %s has grown from %" PRId32 " to %" PRId32
                           " partitions, so event time waits for the new ones",
                           growth->names[index], known, growth->counts[index]);
}

enum status growth_check(struct growth *growth, struct producer *producer,
                         const int32_t *written_counts, struct error *error)
{
    const struct environment *env = growth->env;
    TRY(growth->pending ? await_counts(growth, producer, error) : get_counts(growth, error));
    for (size_t i = 0; i < growth->count; i++) {
        uint32_t topic = growth->topics[i].topic;
        if (growth->topics[i].is_for_time) {
            TRY(check_time(growth, i, error));
            continue;
        }
        int32_t known = topic == GRAPH_NONE    ? growth->topics[i].chosen_count
                        : is_source(growth, i) ? env->options.topics[topic].partition_count
                                               : written_counts[topic];
        if (growth->counts[i] > known) {
            return !is_source(growth, i)
                       ? error_set(error, STATUS_REOPEN, ERROR_OTHER,
                                   "topic %s has grown from %" PRId32 " to %" PRId32
                                   " partitions, so keys move to other partitions from now on",
                                   growth->names[i], known, growth->counts[i])
                       : growth_refuse(env->graph, &env->graph->topics[topic], known,
                                       growth->counts[i], error);
        }
    }
    return STATUS_OK;
}
