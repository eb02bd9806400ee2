/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/setup/sink_order.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"

#include <stdlib.h>

enum { TIMEOUT_MS = 30000, POLL_MS = 100 };

/* A partition of a sink's topic, and the offset that the sink must reach. */
struct awaited {
    const char *group;
    struct broker_partition place;
    int64_t end;
};

struct sink_order {
    struct broker *broker;
    size_t count;
    struct awaited awaited[];
};

static bool is_written_by(const struct graph_topic *topic, uint32_t sub_topology)
{
    return topic->role == TOPIC_OUTLET && topic->sub_topology == sub_topology;
}

void sink_order_write(const struct graph *graph, uint32_t sub_topology,
                      char metadata[BROKER_METADATA_SIZE])
{
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        if (is_written_by(topic, sub_topology) && topic->placing != GRAPH_BY_KEY) {
            (void)metadata_add(metadata, METADATA_PLACING, graph->nodes[topic->node].name_hash, 1);
        }
    }
}

/* A task that was idle has not committed since the change, so one offset with the entry tells that
   the job has placed records by their source. */
static bool has_changed(const struct graph *graph, const struct graph_topic *topic,
                        const struct broker_group_offset *offsets, size_t count)
{
    bool was_by_source = false;
    for (size_t i = 0; i < count; i++) {
        bool is_read = graph_find_input(graph, offsets[i].topic) != GRAPH_NONE ||
                       config_is_stand_in(graph->config, offsets[i].topic);
        was_by_source |= is_read && metadata_find(offsets[i].metadata, METADATA_PLACING,
                                                  graph->nodes[topic->node].name_hash, 0) == 1;
    }
    return was_by_source != (topic->placing != GRAPH_BY_KEY);
}

static enum status is_written(struct broker *broker, const struct awaited *awaited, bool *written,
                              struct error *error)
{
    struct broker_offset offset = {awaited->place.topic, awaited->place.partition};
    TRY(broker_committed_unstable(broker, awaited->group, &offset, 1, TIMEOUT_MS, error));
    *written = offset.offset >= awaited->end;
    return STATUS_OK;
}

/* Adds the partitions of a sink's topic that have records which the sink has not written. */
static enum status add_unwritten(struct broker *broker, struct awaited awaited, int32_t count,
                                 struct sink_order **order, struct error *error)
{
    for (; awaited.place.partition < count; awaited.place.partition++) {
        int64_t start = 0;
        bool written = true;
        TRY(broker_log_range(broker, awaited.place.topic, awaited.place.partition, &start,
                             &awaited.end, error));
        TRY(start < awaited.end ? is_written(broker, &awaited, &written, error) : STATUS_OK);
        if (!written) {
            size_t known = *order == NULL ? 0 : (*order)->count;
            *order = memory_resize(*order, sizeof **order + (known + 1) * sizeof awaited);
            (*order)->broker = broker;
            (*order)->count = known + 1;
            (*order)->awaited[known] = awaited;
        }
    }
    return STATUS_OK;
}

enum status sink_order_survey(const struct graph *graph, const struct topic_facts *topics,
                              struct broker *broker, struct sink_order **order, struct error *error)
{
    AUTO(arena_finish) struct arena arena = {0};
    arena_init(&arena, 0);
    const struct broker_group_offset *offsets = NULL;
    size_t count = 0;
    bool has_offsets = false;
    free(*order);
    *order = NULL;
    for (uint32_t i = 0; i < graph->outlet_count; i++) {
        const struct graph_outlet *outlet = &graph->outlets[i];
        const struct graph_topic *topic = &graph->topics[outlet->topic];
        if (outlet->source != GRAPH_NONE || topics[outlet->topic].partition_count < 2) {
            continue;
        }
        TRY(has_offsets ? STATUS_OK
                        : broker_group_offsets(broker, graph->config->application, &arena, &offsets,
                                               &count, error));
        has_offsets = true;
        const struct awaited awaited = {graph_sink_config(graph, outlet)->group, {topic->name, 0}};
        TRY(has_changed(graph, topic, offsets, count)
                ? add_unwritten(broker, awaited, topics[outlet->topic].partition_count, order,
                                error)
                : STATUS_OK);
    }
    if (*order != NULL) {
        log_info("runtime",
                 "records are now placed in topic %s in another way, so the tasks start once its "
                 "sink has written the earlier ones",
                 (*order)->awaited->place.topic);
    }
    return STATUS_OK;
}

enum status sink_order_await(const struct sink_order *order, const atomic_int *stop,
                             struct error *error)
{
    for (size_t i = 0; order != NULL && i < order->count && atomic_load(stop) == 0;) {
        bool written = false;
        enum status status = is_written(order->broker, &order->awaited[i], &written, error);
        TRY(status == STATUS_RETRY ? STATUS_OK : status);
        if (written) {
            i++;
        } else {
            clock_sleep_ms(clock_system(), POLL_MS);
        }
    }
    return STATUS_OK;
}
