/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/positions.h"

#include "admin/topics.h"
#include "base/clock.h"
#include "engine/offset_metadata.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ASK_MS = 5000, AGAIN_MS = 100, LOOK_MS = 10000 };

/* ---- Topics ---- */

/* Who reads a topic. */
struct reader {
    const char *node, *group;
};

static void add(struct positions *positions, const struct graph_topic *topic,
                const struct reader *reader, int32_t partition)
{
    positions->items =
        memory_resize(positions->items, (positions->count + 1) * sizeof *positions->items);
    positions->items[positions->count++] = (struct position){.topic = topic,
                                                             .node = reader->node,
                                                             .group = reader->group,
                                                             .partition = partition,
                                                             .committed = BROKER_NO_OFFSET,
                                                             .lag = -1,
                                                             .oldest_ms = -1};
}

static enum status find_topic(struct positions *positions, const struct graph_topic *topic,
                              const struct reader *reader, struct error *error)
{
    struct broker_topic found;
    enum status status = broker_topic_get(positions->broker, topic->name, &found, error);
    if (status == STATUS_NOT_FOUND &&
        (topic->role == TOPIC_SOURCE || topic->role == TOPIC_OUTSIDE)) {
        return topic_missing(positions->broker, positions->config, topic->name, error);
    }
    if (status == STATUS_NOT_FOUND) {
        add(positions, topic, reader, -1);
        return STATUS_OK;
    }
    for (int32_t p = 0; status == STATUS_OK && p < found.partition_count; p++) {
        add(positions, topic, reader, p);
    }
    return status;
}

static enum status find_topics(struct positions *positions, struct error *error)
{
    const struct graph *graph = positions->program->graph;
    enum status status = STATUS_OK;
    positions->count = 0;
    for (uint32_t t = 0; t < graph->topic_count && status == STATUS_OK; t++) {
        const struct graph_topic *topic = &graph->topics[t];
        if (graph_is_input(topic)) {
            const struct reader tasks = {graph->nodes[topic->node].name,
                                         positions->config->application};
            status = find_topic(positions, topic, &tasks, error);
        }
    }
    for (uint32_t i = 0; i < graph->outlet_count && positions->outlets; i++) {
        const struct graph_outlet *outlet = &graph->outlets[i];
        const struct config_sink *sink =
            &positions->config->sinks[graph->nodes[outlet->node].config_index];
        for (uint32_t t = 0; t < outlet->topic_count && status == STATUS_OK; t++) {
            status = find_topic(positions, &graph->topics[outlet->topic + t],
                                &(struct reader){sink->name, sink->group}, error);
        }
    }
    return status;
}

/* ---- Offsets ---- */

/* Metadata begin with <application>/<instance>/<worker>, or end with the instance: an outlet's. */
static const char *instance_of(struct positions *positions, const char *metadata)
{
    static const char mark[] = " instance=";
    const char *name = strstr(metadata, mark);
    struct offset_metadata owner;
    if (name != NULL) {
        name += sizeof mark - 1;
        return arena_copy(&positions->arena, name, strlen(name) + 1);
    }
    metadata_read(&owner, metadata, positions->config->application);
    if (!owner.known) {
        return NULL;
    }
    char instance[BROKER_METADATA_SIZE];
    metadata_instance(&owner, instance);
    return arena_copy(&positions->arena, instance, strlen(instance) + 1);
}

/* Where the items end that have the group of this one. */
static size_t end_of_group(const struct positions *positions, size_t first)
{
    size_t end = first + 1;
    while (end < positions->count &&
           strcmp(positions->items[end].group, positions->items[first].group) == 0) {
        end++;
    }
    return end;
}

/* Of one group. */
static enum status find_offsets(struct positions *positions, size_t first, size_t end,
                                struct error *error)
{
    struct broker_offset *offsets = memory_allocate((end - first) * sizeof *offsets);
    struct broker_partition *partitions = memory_allocate((end - first) * sizeof *partitions);
    int64_t *ends = memory_allocate((end - first) * sizeof *ends);
    size_t count = 0;
    for (size_t i = first; i < end; i++) {
        const struct position *position = &positions->items[i];
        if (position->partition >= 0) {
            const char *topic = position->topic->name;
            partitions[count] = (struct broker_partition){topic, position->partition};
            offsets[count++] =
                (struct broker_offset){topic, position->partition, BROKER_NO_OFFSET, ""};
        }
    }
    enum status status = STATUS_OK;
    if (count > 0) { /* else its topic is not made yet */
        status = broker_committed_unstable(positions->broker, positions->items[first].group,
                                           offsets, count, ASK_MS, error);
    }
    status = status == STATUS_OK && count > 0
                 ? broker_stable_ends(positions->broker, partitions, count, ends, error)
                 : status;
    for (size_t i = first, at = 0; i < end && status == STATUS_OK; i++) {
        struct position *position = &positions->items[i];
        if (position->partition >= 0) {
            position->committed = offsets[at].offset;
            position->end = ends[at];
            position->lag = position->committed < 0 ? -1
                            : position->committed < position->end
                                ? position->end - position->committed
                                : 0;
            position->owner = instance_of(positions, offsets[at].metadata);
            at += 1;
        }
    }
    free(offsets);
    free(partitions);
    free(ends);
    return status;
}

/* ---- Members ---- */

/* The instance id of a worker is <instance>-<worker>. A dynamic member has none: the offsets of its
   partitions name it. */
static const char *name_of(struct positions *positions, const struct broker_member *member)
{
    const char *dash = strrchr(member->instance, '-');
    if (dash != NULL) {
        char *name = arena_copy(&positions->arena, member->instance, strlen(member->instance) + 1);
        name[dash - member->instance] = 0;
        return name;
    }
    return member->instance[0] == 0 ? NULL : member->instance;
}

static const struct broker_member *reader_of(const struct broker_member *members, size_t count,
                                             const struct position *position)
{
    for (size_t m = 0; m < count; m++) {
        const struct broker_member *member = &members[m];
        for (size_t p = 0; p < member->partition_count; p++) {
            if (member->partitions[p].partition == position->partition &&
                strcmp(member->partitions[p].topic, position->topic->name) == 0) {
                return member;
            }
        }
    }
    return NULL;
}

enum status positions_members(struct positions *positions, struct error *error)
{
    const char *application = positions->config->application;
    enum status status = broker_group(positions->broker, application, &positions->arena,
                                      &positions->members, &positions->member_count, error);
    const struct broker_member *members = positions->members;
    size_t count = positions->member_count;
    for (size_t i = 0; i < positions->count && status == STATUS_OK; i++) {
        struct position *position = &positions->items[i];
        if (strcmp(position->group, i == 0 ? application : positions->items[i - 1].group) != 0) {
            status = broker_group(positions->broker, position->group, &positions->arena, &members,
                                  &count, error);
        }
        const struct broker_member *reader =
            status == STATUS_OK ? reader_of(members, count, position) : NULL;
        const char *name = reader == NULL ? NULL : name_of(positions, reader);
        position->instance = reader == NULL ? NULL : name != NULL ? name : position->owner;
    }
    return status;
}

static void add_name(struct buffer *names, const char *name, const char **known, size_t *count)
{
    for (size_t i = 0; i < *count; i++) {
        if (strcmp(known[i], name) == 0) {
            return;
        }
    }
    buffer_format(names, "%s%s", *count == 0 ? "" : ", ", name);
    known[(*count)++] = name;
}

void positions_names(struct positions *positions, struct buffer *names)
{
    const char **known =
        memory_allocate((positions->count + positions->member_count + 1) * sizeof *known);
    size_t count = 0;
    for (size_t i = 0; i < positions->count; i++) {
        if (positions->items[i].instance != NULL) {
            add_name(names, positions->items[i].instance, known, &count);
        }
    }
    for (size_t i = 0; i < positions->member_count; i++) { /* some read nothing */
        const char *name = name_of(positions, &positions->members[i]);
        if (name != NULL) {
            add_name(names, name, known, &count);
        }
    }
    if (count == 0) { /* none has committed anything yet */
        buffer_format(names, "%zu without a name", positions->member_count);
    }
    free(known);
}

/* ---- The first unread record ---- */

/* Items that are looked at by one consumer. */
struct look {
    size_t first, end;
    bool all;
    size_t left; /* so many have not answered */
};

static enum status look_begin(const struct positions *positions, struct look *look,
                              struct consumer *consumer, struct error *error)
{
    struct consumer_assignment *asked = memory_allocate((look->end - look->first) * sizeof *asked);
    for (size_t i = look->first; i < look->end; i++) {
        const struct position *position = &positions->items[i];
        if (position->partition >= 0 && (look->all || position->lag > 0)) {
            asked[look->left++] = (struct consumer_assignment){
                .topic = position->topic->name,
                .partition = position->partition,
                .slot = (uint32_t)i,
                .offset = position->committed < 0 ? position->end : position->committed};
        }
    }
    enum status status = consumer_assign(consumer, asked, look->left, error);
    free(asked);
    return status;
}

/* True: the partition has answered. */
static bool look_take(struct positions *positions, struct consumer *consumer,
                      struct consumer_event *event)
{
    if (event->kind != CONSUMER_RECORD && event->kind != CONSUMER_END &&
        event->kind != CONSUMER_OFFSET_LOST) {
        return false;
    }
    struct position *position = &positions->items[event->slot];
    struct error ignored; /* then more of it comes than is needed */
    bool first = !position->looked;
    position->looked = true;
    if (event->kind == CONSUMER_RECORD) {
        position->oldest_ms = first ? event->record.timestamp_ms : position->oldest_ms;
        consumer_release(consumer, &event->record);
    } else if (first && event->kind == CONSUMER_END && position->lag > 0) {
        position->lag = 0;
    }
    if (first) {
        (void)consumer_pause(consumer, event->slot, true, &ignored);
    }
    return first;
}

static enum status look_at(struct positions *positions, struct look *look, struct error *error)
{
    const struct consumer_options plain = {.group = NULL};
    struct consumer *consumer = NULL;
    int64_t until_ms = clock_monotonic_ms(clock_system()) + LOOK_MS;
    enum status status = consumer_open(positions->broker, &plain, &consumer, error);
    status = status == STATUS_OK ? look_begin(positions, look, consumer, error) : status;
    while (status == STATUS_OK && look->left > 0 && clock_monotonic_ms(clock_system()) < until_ms) {
        struct consumer_event event = {.kind = CONSUMER_NOTHING};
        status = consumer_poll(consumer, AGAIN_MS, &event, error);
        if (status == STATUS_OK && look_take(positions, consumer, &event)) {
            look->left -= 1;
        }
        status = status == STATUS_RETRY ? STATUS_OK : status;
    }
    consumer_close(consumer);
    return status;
}

/* A consumer has a partition once, but several groups may read it. */
enum status positions_look(struct positions *positions, bool all, struct error *error)
{
    enum status status = STATUS_OK;
    for (size_t first = 0, end; first < positions->count && status == STATUS_OK; first = end) {
        end = end_of_group(positions, first);
        status = look_at(positions, &(struct look){.first = first, .end = end, .all = all}, error);
    }
    return status;
}

/* ---- All of it ---- */

static enum status ask(struct positions *positions, struct error *error)
{
    enum status status = find_topics(positions, error);
    for (size_t first = 0, end; first < positions->count && status == STATUS_OK; first = end) {
        end = end_of_group(positions, first);
        status = find_offsets(positions, first, end, error);
    }
    return status == STATUS_OK ? positions_members(positions, error) : status;
}

enum status positions_open(const struct program *program, struct broker *broker, bool outlets,
                           struct positions *positions, struct error *error)
{
    *positions = (struct positions){
        .config = program->config, .program = program, .broker = broker, .outlets = outlets};
    arena_init(&positions->arena, 0);
    int64_t until_ms = clock_monotonic_ms(clock_system()) + LOOK_MS;
    enum status status = ask(positions, error);
    while (status == STATUS_RETRY && clock_monotonic_ms(clock_system()) < until_ms) {
        clock_sleep_ms(clock_system(), AGAIN_MS); /* a coordinator that has just begun */
        status = ask(positions, error);
    }
    return status;
}

void positions_close(struct positions *positions)
{
    arena_finish(&positions->arena);
    free(positions->items);
}
