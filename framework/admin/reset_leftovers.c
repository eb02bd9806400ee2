/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/reset_leftovers.h"

#include "engine/change/shape.h"
#include "state/directory.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

struct group_offsets {
    const struct broker_group_offset *items;
    size_t count;
};

static bool has_topic(const struct graph *graph, const char *name)
{
    bool has = false;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        has |= strcmp(graph->topics[t].name, name) == 0;
    }
    return has;
}

static bool names_task(const struct graph *graph, const struct broker_group_offset *offset,
                       const char *sub_topology)
{
    struct offset_metadata metadata;
    metadata_read(&metadata, offset->metadata, graph->config->application);
    return metadata.has_task && metadata.task_hash == shape_name_hash(sub_topology);
}

static bool is_own_repartition(const struct graph *graph, const char *topic)
{
    size_t size = strlen(graph->config->application);
    const char *suffix = strncmp(topic, graph->config->application, size) == 0 && topic[size] == '-'
                             ? strchr(topic + size + 1, '-')
                             : NULL;
    return suffix != NULL && strcmp(suffix, "-repartition") == 0;
}

static void add_sub_topology(struct reset_leftovers *leftovers, const struct graph *graph,
                             struct group_offsets offsets, const char *name)
{
    AUTO_FREE char *changelog = memory_format("%s-%s-changelog", graph->config->application, name);
    bool loses_offset = false;
    for (size_t i = 0; i < offsets.count; i++) {
        const char *topic = offsets.items[i].topic;
        if (!names_task(graph, &offsets.items[i], name)) {
            continue;
        }
        if (graph_find_input(graph, topic) != GRAPH_NONE) {
            loses_offset = true;
        } else if (!is_own_repartition(graph, topic)) {
            return; /* This offset of a source goes on naming the state. */
        }
    }
    if (!loses_offset || has_topic(graph, changelog)) {
        return;
    }
    text_list_add(&leftovers->sub_topologies, memory_text(name));
    struct text_list *topics = &leftovers->topics;
    for (size_t i = 0; i < offsets.count; i++) {
        const char *topic = offsets.items[i].topic;
        if (names_task(graph, &offsets.items[i], name) && is_own_repartition(graph, topic) &&
            !has_topic(graph, topic) &&
            !texts_have((const char *const *)topics->items, topics->count, topic)) {
            text_list_add(topics, memory_text(topic));
        }
    }
    text_list_add(topics, memory_text(changelog));
}

enum status reset_leftovers_find(struct reset_leftovers *leftovers, const struct admin *admin,
                                 struct error *error)
{
    const struct graph *graph = admin->program->graph;
    struct group_offsets offsets = {0};
    const char **names = NULL;
    size_t count = 0;
    AUTO(arena_finish) struct arena arena = {0};
    arena_init(&arena, 0);
    TRY(broker_group_offsets(admin->broker, graph->config->application, &arena, &offsets.items,
                             &offsets.count, error));
    TRY(admin_list_topics(admin, "-changelog", &arena, &names, &count, error));
    for (size_t i = 0; i < count; i++) {
        add_sub_topology(leftovers, graph, offsets, names[i]);
    }
    return STATUS_OK;
}

static enum status delete_stores(const struct admin *admin, const char *sub_topology,
                                 struct error *error)
{
    const struct config *config = admin->program->config;
    AUTO_FREE char *changelog = memory_format("%s-%s-changelog", config->application, sub_topology);
    int32_t count = 0;
    TRY(admin_count_partitions(admin, changelog, &count, error));
    for (int32_t p = 0; p < count; p++) {
        AUTO_FREE char *path =
            memory_format("%s/%s/%s/%s-%" PRId32, config->state.directory, config->application,
                          config->instance, sub_topology, p);
        struct directory *directory = NULL;
        if (access(path, F_OK) == 0) {
            TRY(directory_lock(path, &directory, NULL, error));
            enum status status = directory_remove_tree(directory, error);
            directory_unlock(directory);
            TRY(status);
        }
    }
    return STATUS_OK;
}

enum status reset_leftovers_delete(const struct reset_leftovers *leftovers,
                                   const struct admin *admin, struct error *error)
{
    for (size_t i = 0; i < leftovers->sub_topologies.count; i++) {
        TRY_PATIENTLY(admin, delete_stores(admin, leftovers->sub_topologies.items[i], error));
    }
    for (size_t i = 0; i < leftovers->topics.count; i++) {
        TRY_PATIENTLY(admin, admin_delete_topic(admin, leftovers->topics.items[i], error));
    }
    return STATUS_OK;
}

void reset_leftovers_finish(struct reset_leftovers *leftovers)
{
    text_list_finish(&leftovers->sub_topologies);
    text_list_finish(&leftovers->topics);
}
